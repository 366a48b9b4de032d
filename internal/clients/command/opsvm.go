package command

import (
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// mostNamesakes bounds how many VMs of one name are read.
const mostNamesakes = 1000

// isVMName reports whether a reference is neither an ID nor an LRN, which are all that the operator routes accept.
func isVMName(ref string) bool {
	_, err := hcp.ParseLRN(ref)
	return err != nil && !hcp.IsID(hcp.KindVM, ref)
}

// OpsVM returns the ID or LRN of the VM that an operator refers to.
func (a *App) OpsVM(ctx context.Context, o *client.Ops, ref string) (string, error) {
	if !isVMName(ref) {
		return ref, nil
	}
	v, err := a.opsVMNamed(ctx, o, ref)
	if err != nil {
		return "", a.About("vm", ref, "").Failed(err)
	}
	return string(v.ID), nil
}

// opsVMNamed finds a VM by name in the selected project, or in all projects if none is selected.
func (a *App) opsVMNamed(ctx context.Context, o *client.Ops, name string) (v1.OpsVM, error) {
	t, err := a.SignedIn()
	if err != nil {
		return v1.OpsVM{}, err
	}
	if name == "" { // An empty filter would match every VM.
		return v1.OpsVM{}, hcp.NotFound("VM")
	}
	all, err := Collect(o.AllVMs(ctx, client.ListVMs{Project: t.Project, Name: name}), mostNamesakes)
	if err != nil {
		return v1.OpsVM{}, err
	}
	// A VM that is binned or being deleted has given up its name, which another VM of the project may have taken.
	isLeaving := func(v v1.OpsVM) bool {
		return v.Lifecycle == hcp.LifecycleBinned || v.Lifecycle == hcp.LifecycleDeleting
	}
	found := slices.DeleteFunc(slices.Clone(all), func(v v1.OpsVM) bool {
		return isLeaving(v) && slices.ContainsFunc(all, func(other v1.OpsVM) bool { return other.Project == v.Project && !isLeaving(other) })
	})
	switch len(found) {
	case 0:
		return v1.OpsVM{}, hcp.NotFound("VM")
	case 1:
		return found[0], nil
	}
	var candidates []string
	for _, v := range found {
		candidates = append(candidates, fmt.Sprintf("%s in project %s", v.ID, a.NameOf(string(v.Project))))
	}
	return v1.OpsVM{}, failure.Usage("ambiguous", "there are %d VMs named %s: %s; pass --project, or use the VM's ID", len(found), name,
		ShownNames(candidates)).
		WithTry(a.CommandLine("vm", "list", "--name", name))
}

// OpsVMToChange is OpsVM for a command that changes the VM. It also returns a sentence for the confirmation prompt
// that identifies a VM found by name, and it refuses an ID that is not in the project given with --project.
func (a *App) OpsVMToChange(ctx context.Context, o *client.Ops, ref string) (id, identity string, err error) {
	var v v1.OpsVM
	switch {
	case isVMName(ref):
		v, err = a.opsVMNamed(ctx, o, ref)
	case a.Global.Project == "":
		return ref, "", nil
	default:
		var inProject []v1.OpsVM
		if v, err = o.GetVM(ctx, ref); err == nil {
			inProject, err = Collect(o.AllVMs(ctx, client.ListVMs{Project: a.Global.Project, Name: v.Name}), mostNamesakes)
		}
		// A deleted VM is in no list. It is passed on, so that a repeated request gets its stored response.
		if err == nil && v.DeletedAt == nil && !slices.ContainsFunc(inProject, func(other v1.OpsVM) bool { return other.ID == v.ID }) {
			return "", "", failure.Usage("other_project", "VM %s is not in project %s; nothing was done", ref, a.Global.Project)
		}
	}
	if err != nil {
		return "", "", a.About("vm", ref, "").Failed(err)
	}
	return string(v.ID), fmt.Sprintf("It is %s in project %s. ", v.ID, a.NameOf(string(v.Project))), nil
}

// VMFilter returns the value of a --vm flag in the form that the caller's routes accept.
func (a *App) VMFilter(ctx context.Context, ref string) (string, error) {
	if isOps, err := a.IsOps(); err != nil || !isOps || ref == "" {
		return ref, err
	}
	o, err := a.Ops()
	if err != nil {
		return "", err
	}
	return a.OpsVM(ctx, o, ref)
}

// VMGetter returns a function that reads a VM with the caller's routes. Its errors are the client's own.
func (a *App) VMGetter(ref string) (GetFunc[hcp.VMView], error) {
	if isOps, _ := a.IsOps(); !isOps { // ProjectFor reports the error.
		p, err := a.ProjectFor(ref)
		return func(ctx context.Context, ref string) (hcp.VMView, error) { return p.GetVM(ctx, ref) }, err
	}
	o, err := a.Ops()
	return func(ctx context.Context, ref string) (hcp.VMView, error) {
		if isVMName(ref) {
			v, err := a.opsVMNamed(ctx, o, ref)
			return v.VMView, err
		}
		v, err := o.GetVM(ctx, ref)
		if err == nil && v.Lifecycle == hcp.LifecycleDeleted { // Only operators can still read a deleted VM.
			err = hcp.NotFound("VM")
		}
		return v.VMView, err
	}, err
}
