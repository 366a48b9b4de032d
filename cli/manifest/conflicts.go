package manifest

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// ResolveConflicts lets a change take what another change of the plan gives up, such as the name of a DNS record that is
// pruned, or the VM of a floating IP that moves. The server names that resource in the detail "holder" of its refusal.
func ResolveConflicts(ctx context.Context, at Clients, changes []Change) []Change {
	for i := 0; i < len(changes); i++ {
		c := changes[i]
		mayGiveWay := func(other Change) bool {
			return other.Kind == c.Kind && other.Document.identity() != c.Document.identity() &&
				(other.Verb == Delete || other.Verb == Update && len(other.uses) > 0)
		}
		if _, isRegistered := c.Document.Spec.(*Resource); !isRegistered || c.Judge == nil || !slices.ContainsFunc(changes, mayGiveWay) {
			continue
		}
		if c.Verb == Delete {
			continue
		}
		err := c.Judge(ctx, at)
		if !hcp.IsCode(err, hcp.CodeConflict) {
			continue
		}
		details := hcp.AsError(err).Details
		field, _ := details["field"].(string)
		j := slices.IndexFunc(changes, func(other Change) bool { return mayGiveWay(other) && other.stored.ID == details["holder"] })
		if j < 0 {
			continue
		}
		switch holder := changes[j]; {
		case holder.Verb == Delete:
			changes[i].Judge, changes[i].needs = nil, append(slices.Clip(c.needs), holder.Document.key())
			if j > i {
				changes = slices.Insert(slices.Delete(changes, j, j+1), i, holder)
			}
		case slices.ContainsFunc(holder.Fields, func(f Field) bool { return f.Name == field }):
			changes[i].Judge, changes[i].Steps = nil, slices.Insert(slices.Clip(c.Steps), 0, holder.release(field))
		}
	}
	return deletesLast(changes)
}

// deletesLast postpones each delete that makes way for another change, and all that needs it, until the rest of the plan
// has succeeded.
func deletesLast(changes []Change) []Change {
	var first, last []Change
	for _, c := range changes {
		if c.Verb == Delete || c.Verb != Keep && slices.ContainsFunc(last, c.Needs) {
			last = append(last, c)
		} else {
			first = append(first, c)
		}
	}
	if !slices.ContainsFunc(last, func(c Change) bool { return c.Verb != Delete }) {
		return changes
	}
	return append(first, last...)
}

// release returns the step that clears a field of the change's resource, unless the change has already been made.
func (c Change) release(field string) Step {
	return Step{Verb: "update", Send: func(ctx context.Context, at Clients) (client.Accepted, error) {
		resources := at.In(c.Project).Resources(c.Document.Spec.(*Resource).Kind)
		now, _, err := resources.Get(ctx, c.stored.ID)
		if err != nil || now.Fields[field] != c.stored.Fields[field] {
			return client.Accepted{}, err
		}
		return acceptedOf(resources.Update(ctx, now.ID, map[string]any{field: ""}, client.IfGeneration(now.Generation)))
	}}
}
