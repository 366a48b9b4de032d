package jobs

import (
	"cmp"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// The values of target_kind other than the names of the registered kinds.
const (
	TargetVMs = "vm"
	targetAll = "all"
)

// TargetParam is the query parameter that selects one VM or resource.
func TargetParam() rest.Param {
	return rest.Param{Name: "target", Type: "string", Doc: "ID or LRN of a VM or of a resource of a kind that GET /v1/kinds lists"}
}

// jobTargetParams are the parameters by which a list of jobs includes those of the registered kinds.
func jobTargetParams(kinds kind.Registry) []rest.Param {
	names := []string{TargetVMs, targetAll}
	for _, k := range kinds {
		names = append(names, k.Name)
	}
	return []rest.Param{{Name: "kind", Type: "string", Enum: rest.Words(jobKinds(kinds))}, TargetParam(),
		{Name: "target_kind", Type: "string", Enum: names, Doc: "The kind of resource that the jobs change. Defaults to vm, unless target or kind is given"}}
}

// jobKinds lists the kinds of jobs of VMs and of the registered kinds.
func jobKinds(kinds kind.Registry) []hcp.JobKind {
	all := hcp.JobKinds()
	for _, k := range kinds {
		all = append(all, k.JobKinds()...)
	}
	return all
}

// selectJobTargets limits f to the jobs of VMs, which is all that earlier clients expect, unless the query asks for
// others. It returns the fields that a filter expression may then test.
func selectJobTargets(c *rest.Call, f *persistence.JobFilter) (fields []filter.Field, err error) {
	if f.VM, err = TargetOr(c, f.VM); err != nil {
		return nil, err
	}
	f.TargetKind = c.Query.Get("target_kind")
	if f.VM == "" && f.Kind == "" {
		f.TargetKind = cmp.Or(f.TargetKind, TargetVMs)
	}
	if f.TargetKind == targetAll {
		f.TargetKind = ""
	}
	fields = persistence.JobFields()
	if f.TargetKind != TargetVMs {
		kinds := c.Server.Kinds
		if c.Route.Scope != hcp.ScopeOps {
			kinds = kinds.OfProjects()
		}
		fields[slices.IndexFunc(fields, func(f filter.Field) bool { return f.Name == "kind" })].Words = rest.Words(jobKinds(kinds))
	}
	return fields, nil
}

// TargetOr returns the ID in the parameter target, or else vm. The target need not exist: jobs and events outlive it.
func TargetOr(c *rest.Call, vm hcp.VMID) (hcp.VMID, error) {
	id := c.Query.Get("target")
	if id == "" {
		return vm, nil
	}
	if vm != "" {
		return "", rest.BadQuery("target", "not_allowed", "target and vm cannot be combined")
	}
	lrn, notLRN := hcp.ParseLRN(id)
	if notLRN == nil {
		id = lrn.ID
	}
	if _, isResource := c.Server.Kinds.OfID(id); !isResource && !hcp.IsID(hcp.KindVM, id) {
		return "", rest.BadQuery("target", "malformed",
			"target must be the ID or LRN of a VM or of a resource of a registered kind; names are not accepted")
	}
	if notLRN != nil {
		return hcp.VMID(id), nil
	}
	id, err := c.FilterID(lrn)
	return hcp.VMID(id), err
}

// TargetOf returns the VM or the resource that recorded an event, as the store's event filter sees it.
func TargetOf(e hcp.Event) hcp.VMID {
	if e.VM == "" && e.Seq > 0 {
		if lrn, err := hcp.ParseLRN(e.Subject); err == nil {
			return hcp.VMID(lrn.ID)
		}
	}
	return e.VM
}
