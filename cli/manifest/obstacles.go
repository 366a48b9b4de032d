package manifest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Obstacles returns, for each change, the refusal of its dry run if the real request would get it too. The server
// judges a delete by the present state, in which the earlier changes of the plan have not been made.
func (r Registry) Obstacles(ctx context.Context, at Clients, changes []Change, refusals []error) []error {
	obstacles := slices.Clone(refusals)
	for i, c := range changes {
		if c.Verb == Delete && refusals[i] != nil {
			obstacles[i] = deleteCheck{registry: r.orDefault(), at: at, change: c, earlier: changes[:i]}.obstacle(ctx, refusals[i])
		}
	}
	return obstacles
}

// deleteCheck decides whether the changes before a delete remove the cause of its refusal.
type deleteCheck struct {
	registry Registry
	at       Clients
	change   Change
	earlier  []Change
}

// dependent is an entry of the detail "dependents" of an in_use error.
type dependent struct{ Kind, ID, Name, Project string }

func (d deleteCheck) obstacle(ctx context.Context, refusal error) error {
	e := hcp.AsError(refusal)
	switch {
	case e.Code == hcp.CodeNotFound: // Another client was faster.
		return nil
	case e.Code != hcp.CodeConflict, strings.HasSuffix(e.Reason, "_not_empty"), e.Reason == "frozen", e.Reason == "deletion_protected":
		return refusal // No change of a plan removes data or protection from what it deletes.
	case e.Reason == "in_use":
		return d.remainingUse(ctx, refusal)
	case d.change.Busy != "", slices.ContainsFunc(d.earlier, d.isUser):
		return nil
	}
	return refusal
}

// isUser reports whether an earlier change is about a resource that refers to the target.
func (d deleteCheck) isUser(c Change) bool {
	key := d.change.Document.key()
	return c.Verb != Keep && (slices.Contains(c.uses, key) || c.Needs(d.change))
}

// remainingUse refuses the delete if it knows a dependent that stays. The server lists only a few dependents, and only
// those that the caller may read, so any other is left to the real request.
func (d deleteCheck) remainingUse(ctx context.Context, refusal error) error {
	if !slices.ContainsFunc(d.earlier, func(c Change) bool { return c.Verb != Keep || c.Busy != "" }) && d.change.Busy == "" {
		return refusal
	}
	for _, user := range dependentsIn(refusal) {
		i := slices.IndexFunc(d.earlier, func(c Change) bool { return c.isAbout(user.ID) })
		switch {
		case i >= 0 && d.earlier[i].goesToBin != nil && *d.earlier[i].goesToBin:
			return hcp.Errorf(hcp.CodeConflict, "in_use", "%s is in use by VM %s, which would keep it in the recycle bin",
				d.change.Title(), user.Name).WithHint("first run hcpctl vm delete " + user.ID + " --now")
		case i >= 0 && d.isReleasedBy(d.earlier[i]):
		case user.Kind == vmKind().Name && slices.ContainsFunc(d.earlier, d.removesUsingDisk):
		case i >= 0 || d.staysByItself(ctx, user):
			return hcp.Errorf(hcp.CodeConflict, "in_use", "%s is in use by %s %s, which this plan keeps", d.change.Title(), user.Kind, user.Name).
				WithHint("delete " + user.ID + " first, or change it to refer to another resource")
		}
	}
	return nil
}

func dependentsIn(refusal error) (all []dependent) {
	encoded, err := json.Marshal(hcp.AsError(refusal).Details["dependents"])
	if err != nil || json.Unmarshal(encoded, &all) != nil {
		return nil
	}
	return all
}

// isAbout reports whether the change is that of the resource itself, and not of its volume or attachment.
func (c Change) isAbout(id string) bool {
	if c.Kind == "VM" {
		return string(c.VM) == id
	}
	return c.Kind != kindVolumeAttachment && (c.Target == id || c.stored.ID == id)
}

// isReleasedBy reports whether a dependent no longer refers to the target after its own change.
func (d deleteCheck) isReleasedBy(c Change) bool {
	changes := func(name string) bool {
		return slices.ContainsFunc(c.Fields, func(f Field) bool { return f.Name == name })
	}
	switch {
	case c.Busy != "" || c.Verb != Keep && c.Verb != Update:
		return true // A create replaces one that has failed, and an impossible change is reported by itself.
	case c.Kind == "VM":
		return d.change.Kind == "SecurityGroup" && changes("security_groups")
	}
	for name, value := range c.stored.Fields {
		if strings.Contains(fmt.Sprint(value), d.change.Target) && changes(name) {
			return true
		}
	}
	return false
}

// removesUsingDisk reports whether a change takes a disk from a VM, through which that VM may use the target.
func (d deleteCheck) removesUsingDisk(c Change) bool {
	isDisk := c.Verb == Delete && (c.Kind == "Volume" || c.Kind == kindVolumeAttachment)
	return isDisk && (d.change.Kind == kindKey || d.change.Target == c.Target)
}

// staysByItself reports whether a dependent without a change of its own is known to outlast the plan. A part goes with
// its owner, and HCP removes some resources with their last user.
func (d deleteCheck) staysByItself(ctx context.Context, user dependent) bool {
	if user.Kind == "project" || user.Kind == "network" || user.Project != "" && d.at.Project == nil {
		return true
	}
	if user.Kind == vmKind().Name {
		vm, err := d.at.In(user.Project).GetVM(ctx, user.ID)
		isLeaving := vm.Lifecycle == hcp.LifecycleDeleting || hcp.JobKind(vm.Activity) == hcp.JobDelete
		return err == nil && vm.Parent == "" && !isLeaving
	}
	if hcp.IsID(hcp.KindVolume, user.ID) { // The registry lacks it, because it has its own routes.
		return d.keepsVolume(ctx, user)
	}
	i := d.registry.index(user.Kind)
	if i < 0 || user.Project == "" && d.at.Ops == nil {
		return false
	}
	found, _, err := d.at.In(user.Project).Resources(d.registry[i]).Get(ctx, user.ID)
	return err == nil && found.Parent == "" && found.State != hcp.ResourceDeleting && !isReserved(d.registry[i], found.Labels)
}

// keepsVolume is staysByItself for an independent volume. One that has a job may use the target only until that ends.
func (d deleteCheck) keepsVolume(ctx context.Context, user dependent) bool {
	isRecreated := func(c Change) bool {
		return c.Kind == kindIndependentVolume && c.Verb == Create && c.Name == user.Name && c.Project == d.change.Project
	}
	volume, err := d.at.In(user.Project).GetVolume(ctx, user.ID)
	return err == nil && volume.Activity == "" && !slices.ContainsFunc(d.earlier, isRecreated)
}
