package command

import (
	"context"
	"slices"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// canonicalRef returns the id of an LRN, and any other reference in the Unicode form that the server stores.
func canonicalRef(ref string) string {
	if l, err := hcp.ParseLRN(ref); err == nil {
		return l.ID
	}
	return norm.NFC.String(ref)
}

// RefersTo reports whether a name, id or LRN means the resource with this id and name.
func RefersTo[ID ~string](ref string, id ID, name string) bool {
	ref = canonicalRef(ref)
	return ref == string(id) || ref == name
}

// distinctVMs is distinct for VMs.
func (a *App) distinctVMs(ctx context.Context, refs []string) []string {
	return Distinct(refs, hcp.KindVM, func(ref string) (string, error) {
		vm, err := a.GetVM(ctx, ref)
		return string(vm.ID), err
	})
}

// Distinct drops each name whose resource is also given by id or LRN, so that a command acts on it once.
// It makes requests only for a list that has both forms. A failed lookup is left for the command to report.
func Distinct(refs []string, kind hcp.IDKind, lookup func(name string) (id string, err error)) []string {
	isID := func(ref string) bool { return hcp.IsID(kind, canonicalRef(ref)) }
	if !slices.ContainsFunc(refs, isID) {
		return refs
	}
	ids := map[string]bool{}
	for _, ref := range refs {
		ids[canonicalRef(ref)] = isID(ref)
	}
	return slices.DeleteFunc(refs, func(ref string) bool {
		if isID(ref) {
			return false
		}
		id, err := lookup(ref)
		return err == nil && ids[id]
	})
}

func (a *App) GetVM(ctx context.Context, name string) (hcp.VMView, error) {
	p, err := a.ProjectFor(name)
	if err != nil {
		return hcp.VMView{}, err
	}
	v, err := p.GetVM(ctx, name)
	if err != nil {
		return v, a.About("vm", name, "get").Failed(err)
	}
	return v, nil
}
