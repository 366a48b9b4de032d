package resources

import (
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
)

// The kinds with KeepsDeleted hold what no configuration can create again, so a plan says when it gives that up.

func (k registeredKind) lossWarnings(have object.Values) []string {
	if !k.KeepsDeleted {
		return nil
	}
	return []string{fmt.Sprintf("This plan deletes the %s. Whatever needs it stops working, and a new one cannot take its place. "+
		"Until its waiting period ends, hcpctl %s undelete %s brings it back.", k.Noun, k.Name, have.String("id"))}
}

// warnOfDeleted covers a resource that was deleted outside Terraform. It is best-effort, because a role need not allow it.
func (k registeredKind) warnOfDeleted(ctx context.Context, s *session.Session, p *object.Plan) {
	if !k.KeepsDeleted {
		return
	}
	all := client.All(func(token string) (v1.Page[v1.DeletedResource], error) {
		return k.client(s, p.New).Deleted(ctx, 0, token)
	})
	for deleted, err := range all {
		if err == nil && deleted.Name == p.New.String("name") {
			p.Warnings = append(p.Warnings, fmt.Sprintf("A %s of this name has been deleted, and this plan creates a different one. "+
				"To get the old one back instead, run hcpctl %s undelete %s, and import it unless it is in the state.", k.Noun, k.Name, deleted.ID))
			return
		}
	}
}
