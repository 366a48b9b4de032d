package netsync

import (
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Reader reads what objects are derived from.
type Reader struct{ Store persistence.Store }

// Load returns a resource, and whether it should exist at the providers. A resource that is gone is zero.
func Load[S, T any](ctx context.Context, r Reader, id string) (o kind.Object[S, T], isWanted bool, err error) {
	st, err := persistence.ResourcesOf(r.Store).LoadResource(ctx, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return o, false, nil
	}
	if err == nil {
		o, err = kind.Decode[S, T](st.Resource)
	}
	return o, err == nil && r.isWanted(st), err
}

// Decode is Load for a resource from a list.
func Decode[S, T any](ctx context.Context, r Reader, one resource.Resource) (o kind.Object[S, T], isWanted bool, err error) {
	if one.State == hcp.ResourceCreating { // Only its own row shows a rollback.
		return Load[S, T](ctx, r, one.ID)
	}
	o, err = kind.Decode[S, T](one)
	return o, r.isWanted(persistence.ResourceState{Resource: one}), err
}

// Referring returns the resources of a kind that refer to target and should exist, in the order of their IDs.
func Referring[S, T any](ctx context.Context, r Reader, project hcp.ProjectID,
	target, kindName string,
) (found []kind.Object[S, T], err error) {
	all, err := r.referrers(ctx, project, target)
	if err != nil {
		return nil, err
	}
	for _, one := range all {
		if one.Kind != kindName {
			continue
		}
		o, isWanted, err := Decode[S, T](ctx, r, one)
		if err != nil {
			return nil, err
		}
		if isWanted {
			found = append(found, o)
		}
	}
	return found, nil
}

// All returns the resources of a kind that should exist in a project and among its parts, in the order of their IDs.
// Its cost does not depend on the project's other resources or VMs.
func All[S, T any](ctx context.Context, r Reader, project hcp.ProjectID, kindName string) (found []kind.Object[S, T], err error) {
	all, err := r.ofKindWithParts(ctx, project, kindName)
	if err != nil {
		return nil, err
	}
	for _, one := range all {
		o, isWanted, err := Decode[S, T](ctx, r, one)
		if err != nil {
			return nil, err
		}
		if isWanted {
			found = append(found, o)
		}
	}
	return found, nil
}

// ofKindWithParts reads a list only once if the reader has a cache.
func (r Reader) ofKindWithParts(ctx context.Context, project hcp.ProjectID, kindName string) ([]resource.Resource, error) {
	c, isCache := r.Store.(cache)
	key := string(project.Tenant()) + "/" + kindName
	if all, isRead := c.lists[key]; isRead {
		return all, nil
	}
	all, err := withParts(project, resourcePosition, func(in hcp.ProjectID, p persistence.Page) ([]resource.Resource, error) {
		return persistence.ResourcesOf(r.Store).ListResources(ctx, persistence.ResourceFilter{Project: in, Kind: kindName, Page: p})
	})
	if isCache && err == nil {
		c.lists[key] = all
	}
	return all, err
}

// ResourcesOfKind returns a project's resources of a kind.
func (r Reader) ResourcesOfKind(ctx context.Context, project hcp.ProjectID, kindName string) ([]resource.Resource, error) {
	return allPages(resourcePosition, func(p persistence.Page) ([]resource.Resource, error) {
		return persistence.ResourcesOf(r.Store).ListResources(ctx, persistence.ResourceFilter{Project: project, Kind: kindName, Page: p})
	})
}

// referrers returns the resources that refer to target, in the order of their IDs.
func (r Reader) referrers(ctx context.Context, project hcp.ProjectID, target string) ([]resource.Resource, error) {
	graph, err := persistence.GraphOf(r.Store)
	if err != nil {
		return nil, err
	}
	all, err := withParts(project, resourcePosition, func(in hcp.ProjectID, p persistence.Page) ([]resource.Resource, error) {
		return graph.ReferringResources(ctx, in, target, p)
	})
	return slices.CompactFunc(all, func(a, b resource.Resource) bool { return a.ID == b.ID }), err
}

// IDsOfKind returns the IDs of a project's resources of a kind.
func (r Reader) IDsOfKind(ctx context.Context, project hcp.ProjectID, kindName string) (ids []string, err error) {
	all, err := r.ResourcesOfKind(ctx, project, kindName)
	for _, one := range all {
		ids = append(ids, one.ID)
	}
	return ids, err
}

// ReferringVMs returns the VMs that refer to target.
func (r Reader) ReferringVMs(ctx context.Context, project hcp.ProjectID, target string) ([]hcp.Known, error) {
	graph, err := persistence.GraphOf(r.Store)
	if err != nil {
		return nil, err
	}
	return withParts(project, vmPosition, func(in hcp.ProjectID, p persistence.Page) ([]hcp.Known, error) {
		return graph.ReferringVMs(ctx, in, target, p)
	})
}

// withParts returns all pages of a tenant's project and of its system project, because each may refer to the other.
func withParts[T any](project hcp.ProjectID, position func(T) persistence.Position,
	list func(hcp.ProjectID, persistence.Page) ([]T, error),
) (all []T, err error) {
	for _, in := range slices.Compact([]hcp.ProjectID{project.Tenant(), project.System()}) {
		rows, err := allPages(position, func(p persistence.Page) ([]T, error) { return list(in, p) })
		if err != nil {
			return nil, err
		}
		all = append(all, rows...)
	}
	slices.SortStableFunc(all, func(a, b T) int { return strings.Compare(position(a).ID, position(b).ID) })
	return all, nil
}

// VM returns a VM, which is zero if it is gone.
func (r Reader) VM(ctx context.Context, id string) (hcp.Known, error) {
	known, err := r.Store.GetVM(ctx, "", id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return hcp.Known{}, nil
	}
	return known, err
}

// VMs returns all VMs that match a filter.
func (r Reader) VMs(ctx context.Context, f persistence.VMFilter) ([]hcp.Known, error) {
	return allPages(vmPosition, func(p persistence.Page) ([]hcp.Known, error) {
		f.Page = p
		return r.Store.ListVMs(ctx, f)
	})
}

// Jobs returns all jobs that match a filter.
func (r Reader) Jobs(ctx context.Context, f persistence.JobFilter) ([]hcp.Job, error) {
	return allPages(jobPosition, func(p persistence.Page) ([]hcp.Job, error) {
		f.Page = p
		return r.Store.ListJobs(ctx, f)
	})
}

func allPages[T any](position func(T) persistence.Position, list func(persistence.Page) ([]T, error)) (all []T, err error) {
	for page := (persistence.Page{Limit: persistence.MaxLimit}); ; {
		rows, err := list(page)
		if all = append(all, rows...); err != nil || len(rows) < page.Limit {
			return all, err
		}
		page.After = new(position(rows[len(rows)-1]))
	}
}

func resourcePosition(r resource.Resource) persistence.Position {
	return persistence.Position{CreatedAt: r.CreatedAt, ID: r.ID}
}

func vmPosition(k hcp.Known) persistence.Position {
	return persistence.Position{CreatedAt: k.VM.CreatedAt, ID: string(k.VM.ID)}
}

func jobPosition(j hcp.Job) persistence.Position {
	return persistence.Position{CreatedAt: j.CreatedAt, ID: string(j.ID)}
}
