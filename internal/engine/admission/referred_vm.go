package admission

import (
	"cmp"
	"context"
	"slices"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// referredVM returns the ID of the VM that a field of a resource names. The resource can keep the ID of a VM that has
// been deleted since, so that a request can repeat the stored value.
func (s *Service) referredVM(ctx context.Context, r resource.Request, current resource.Resource, ref string) (string, error) {
	ref, err := catalog.Ref(ctx, s.Store, r.Project, norm.NFC.String(ref), KindVM)
	if err != nil || hcp.IsID(hcp.KindVM, ref) && slices.ContainsFunc(current.Edges, func(e resource.Edge) bool { return e.Target == ref }) {
		return ref, err
	}
	k, err := s.Store.GetVM(ctx, r.Project, ref)
	if owner := r.Call.Parent.Owner(); owner != "" && hcp.IsCode(err, hcp.CodeNotFound) { // A visible part may refer to a hidden one.
		if hidden, err := s.Store.GetVM(ctx, r.Project.System(), ref); err != nil || hidden.VM.Parent == owner {
			return liveVM(r, hidden, err)
		}
	}
	return liveVM(r, k, err)
}

func liveVM(r resource.Request, k hcp.Known, err error) (string, error) {
	if hcp.IsCode(err, hcp.CodeNotFound) || err == nil && !k.VM.HoldsName() {
		return "", hcp.NotFound("VM")
	}
	if r.Call.Parent.IsWorker() { // It takes no VM from a tenant.
		return string(k.VM.ID), err
	}
	return string(k.VM.ID), cmp.Or(err, r.Call.CheckPart("VM", k.VM.Project, k.VM.Parent))
}
