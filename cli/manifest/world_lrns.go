package manifest

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// The planner compares references by their IDs. Only the server knows whether the rest of an LRN is right.

// comparedReferences returns the references that a plan may find unchanged without sending them.
func (d Document) comparedReferences() (refs []string) {
	switch spec := d.Spec.(type) {
	case *VM:
		return slices.Concat([]string{spec.Image, spec.Flavor, spec.Zone, spec.PlacementGroup}, spec.Networks, spec.SecurityGroups)
	case *IndependentVolume:
		return []string{spec.Zone, spec.Key}
	case *Resource:
		for _, f := range spec.declared() {
			if f.Ref != "" || f.Names != "" {
				mapReferences(spec.Fields[f.Name], func(ref string) string {
					refs = append(refs, ref)
					return ref
				})
			}
		}
	}
	return refs
}

// readLRNs finds the LRNs that have the ID of an existing resource, but another service or region.
func (w *World) readLRNs(ctx context.Context, docs []Document) error {
	w.isElsewhere = map[string]bool{}
	for _, d := range docs {
		p := w.projects[d.Meta.Project]
		if !d.InProject() || p == nil || p.err != nil {
			continue
		}
		for _, ref := range d.comparedReferences() {
			l, err := hcp.ParseLRN(ref)
			_, isChecked := w.isElsewhere[ref]
			if err != nil || isChecked || l.Service == hcp.ServiceCompute && l.Region == "" {
				continue
			}
			err = lookUp(ctx, p.resources.project, l.Kind(), ref)
			w.isElsewhere[ref] = false
			if hcp.IsCode(err, hcp.CodeNotFound) { // It may also be gone, or hidden from the caller.
				err = lookUp(ctx, p.resources.project, l.Kind(), l.ID)
				w.isElsewhere[ref] = err == nil
			}
			if passing(ctx, err) {
				return err
			}
		}
	}
	return nil
}

// lookUp fails unless the server resolves a reference. The graph has every type but images and flavors.
func lookUp(ctx context.Context, p *client.Project, lrnType, ref string) (err error) {
	switch lrnType {
	case "image":
		_, err = p.GetImage(ctx, ref)
	case "flavor":
		_, err = p.GetFlavor(ctx, ref)
	default:
		_, err = p.Graph(ctx, client.GraphQuery{From: ref, Direction: "out", PageSize: 1})
	}
	return err
}

func (w *World) checkLRNs(d Document) error {
	for _, ref := range d.comparedReferences() {
		if w.isElsewhere[ref] {
			return hcp.Errorf(hcp.CodeNotFound, "not_found", "%s refers to %s, which has the wrong service, region or project", d, ref).
				WithHint("correct the LRN, or use the ID " + idIn(ref))
		}
	}
	return nil
}
