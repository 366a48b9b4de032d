package command

import (
	"context"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

// Refs returns a ResourceRef that tells the items apart: a name that several of them have is qualified as PARENT/NAME.
func (k Kind) Refs(ctx context.Context, items []v1.Resource) func(v1.Resource) string {
	scope, _ := k.NameScope()
	count, isShared := map[string]int{}, false
	for _, r := range items {
		count[r.Name]++
		isShared = isShared || count[r.Name] > 1
	}
	parents := map[any]string{}
	if parentKind, isKnown := k.App.Kind(scope.Ref); isKnown && isShared {
		all, _ := parentKind.List(ctx, client.ListResources{}, 0) // Without them, the items go by their IDs.
		for _, parent := range all {
			parents[parent.ID] = parent.Name
		}
	}
	return func(r v1.Resource) string {
		switch ref := ResourceRef(r); {
		case count[ref] < 2:
			return ref
		case parents[r.Fields[scope.Name]] == "":
			return r.ID
		}
		return parents[r.Fields[scope.Name]] + "/" + r.Name
	}
}
