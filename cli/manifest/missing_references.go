package manifest

import (
	"context"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// The server cannot validate a change that refers to something that the same plan creates. Its other references are
// checked here, so that a misspelled one does not stop the plan halfway.

// missing returns the error of the first reference whose target neither exists nor is created by the plan.
func (w *World) missing(in *inventory, c Change, refs []reference) error {
	for _, r := range refs {
		known := in.of(r.kind)
		_, isRead := known.byRef[idIn(r.ref)]
		if known.err == nil && (isRead || known.isListed) && in.find(r) == nil && !w.isComing(r.key(c.Project)) {
			return hcp.Errorf(hcp.CodeNotFound, "not_found", "%s refers to %s %s, which does not exist", c.Title(), r.kind.Type, r.ref).
				WithHint("correct the name, or add a document for that resource")
		}
	}
	return nil
}

// changedReferences returns the references that the change sends to the server.
func (c *resourceChange) changedReferences() []reference {
	sent := map[string]any{}
	for _, f := range c.Fields {
		if value, isDeclared := c.spec.Fields[f.Name]; isDeclared {
			sent[f.Name] = value
		}
	}
	return c.spec.references(sent)
}

// checkPendingVM checks the references of a new VM that has no dry run of its own.
func (w *World) checkPendingVM(p *projectState, c Change, want *VM) Change {
	if p.resources == nil { // The same plan creates the project.
		return c
	}
	if err := w.missing(p.resources, c, referencesTo(groupKind(), want.SecurityGroups)); err != nil {
		return c.refuse(err)
	}
	isPending := func(network string) bool {
		return w.isComing(thing(subnetKind().Type, c.Project, network), thing("Network", "", network))
	}
	if len(want.Networks) == 0 || slices.ContainsFunc(want.Networks, isPending) || w.isComing(thing("Zone", "", want.Zone)) {
		return c
	}
	// A network is a subnet or belongs to a zone, so only the server knows whether it exists.
	in := v1.CreateVM{Name: c.Name, Image: want.Image, Flavor: want.Flavor, Zone: want.Zone, Networks: want.Networks}
	c.Judge = func(ctx context.Context, at Clients) error {
		_, err := at.Project(c.Project).DryRunVM(ctx, in)
		isOfNetwork := func(f hcp.FieldError) bool { return strings.HasPrefix(f.Pointer, "/networks") }
		if err != nil && slices.ContainsFunc(hcp.AsError(err).Fields, isOfNetwork) {
			return err
		}
		return nil
	}
	return c
}
