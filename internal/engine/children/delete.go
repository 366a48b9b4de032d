package children

import (
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Delete deletes those of the resource's owned children and parts that are meant, one at a time. It removes none before it
// has checked all.
func (j Job) Delete(ctx context.Context, isMeant func(id string) bool) ([]hcp.Child, error) {
	all := j.Job.Children
	left, err := persistence.ResourcesOf(j.Store).OwnedChildren(ctx, string(j.Job.VM))
	if err != nil {
		return all, err
	}
	left = slices.DeleteFunc(left, func(id string) bool { return !isMeant(id) })
	isDeleting := func(c hcp.Child) bool { return c.Step == j.Intent.Step && c.Slot == c.Resource }
	if !slices.ContainsFunc(all, isDeleting) {
		if _, err := CheckDeletable(ctx, j.Store, j.Kinds, left); err != nil {
			return all, err
		}
	}
	for len(left) > 0 {
		id, err := j.firstToDelete(ctx, left)
		if i := slices.IndexFunc(j.Parts, func(p resource.Part) bool { return p.ID == id }); err == nil && i >= 0 {
			err = j.Reclaim(ctx, j.Parts[i])
		}
		if err != nil {
			return all, err
		}
		status, err := j.Follow(ctx, kind.Child{Slot: id, Kind: kindOf(j.Kinds, id), Verb: resource.Delete, Target: id},
			fmt.Sprint(id, " ", j.Intent.Attempt)) // A new attempt needs a new job.
		if err != nil {
			return all, err
		}
		all = With(all, status.Child)
		switch isGone := status.Job == "" && status.Fault != nil && status.Fault.Code == hcp.CodeNotFound; {
		case !status.State.Final():
			return all, kind.Pending{}
		case status.State != hcp.JobSucceeded && !isGone:
			return all, Failure{Child: status}
		}
		left = slices.DeleteFunc(left, func(other string) bool { return other == id })
	}
	return all, nil
}

func kindOf(kinds kind.Registry, id string) string {
	if k, isRegistered := kinds.OfID(id); isRegistered {
		return k.Name
	}
	return kind.VM
}

// firstToDelete returns the newest VM, because nothing holds a VM and it may hold the others. Without one, it returns the
// newest resource that nothing refers to.
func (j Job) firstToDelete(ctx context.Context, newestFirst []string) (string, error) {
	if i := slices.IndexFunc(newestFirst, func(id string) bool { return kindOf(j.Kinds, id) == kind.VM }); i >= 0 {
		return newestFirst[i], nil
	}
	for _, id := range newestFirst {
		if users, err := usersOf(ctx, j.Store, id); len(users) == 0 || err != nil {
			return id, err
		}
	}
	return newestFirst[0], nil // Its delete says what uses it.
}

func usersOf(ctx context.Context, store persistence.Store, id string) ([]persistence.Dependent, error) {
	graph, err := persistence.GraphOf(store)
	if err != nil {
		return nil, err
	}
	return graph.Dependents(ctx, persistence.Reference{Kind: persistence.RecordResource, ID: id}, persistence.MaxLimit)
}

// CheckDeletable refuses to delete resources and VMs together if one of them, or of what they own, is protected or is in
// use by anything else. It returns the resources among all of these.
func CheckDeletable(ctx context.Context, store persistence.Store, kinds kind.Registry, ids []string) ([]resource.Resource, error) {
	var resources []resource.Resource
	family := slices.Clone(ids)
	for i := 0; i < len(family); i++ {
		r, err := unprotected(ctx, store, kinds, family[i])
		if err != nil {
			return nil, err
		}
		if r.ID == "" {
			continue
		}
		owned, err := persistence.ResourcesOf(store).OwnedChildren(ctx, r.ID)
		if err != nil {
			return nil, err
		}
		resources, family = append(resources, r), append(family, owned...)
	}
	for _, r := range resources {
		users, err := usersOf(ctx, store, r.ID)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(users, func(d persistence.Dependent) bool { return !slices.Contains(family, d.ID) }) {
			k, _ := kinds.Named(r.Kind)
			return nil, hcp.Errorf(hcp.CodeConflict, "in_use", "its %s %s is in use by another resource", k.Noun, r.Name).
				WithHint("delete that resource, or change it to refer to another; the graph of "+r.ID+" shows it").WithDetail("part", r.ID)
		}
	}
	return resources, nil
}

// unprotected refuses an ID whose VM or resource has deletion protection. The resource is zero for a VM, or if it is gone.
func unprotected(ctx context.Context, store persistence.Store, kinds kind.Registry, id string) (r resource.Resource, err error) {
	noun, name, isProtected := "VM", "", false
	if k, isRegistered := kinds.OfID(id); isRegistered {
		var st persistence.ResourceState
		st, err = persistence.ResourcesOf(store).LoadResource(ctx, id)
		r = st.Resource
		noun, name, isProtected = k.Noun, r.Name, k.CheckUnprotected(r) != nil
	} else {
		var known hcp.Known
		known, err = store.GetVM(ctx, "", id)
		name, isProtected = known.VM.Name, known.VM.DeletionProtection
	}
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return resource.Resource{}, nil
	case isProtected:
		return r, hcp.Errorf(hcp.CodeConflict, "deletion_protected", "its %s %s has deletion protection enabled", noun, name).
			WithHint("update the resource that owns it, so that it is no longer protected").WithDetail("part", id)
	}
	return r, err
}
