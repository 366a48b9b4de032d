package manifest

import (
	"context"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/namedref"
)

// comingVolume stands for the ID of a volume that the plan creates.
const comingVolume = "(new)"

// loadCandidates reads what the fields of a kind that have v1.KindField.Names can name.
func (in *inventory) loadCandidates(ctx context.Context, k v1.Kind) error {
	for _, f := range k.Fields {
		if _, isLoaded := in.candidates[f.Names]; f.Names == "" || isLoaded {
			continue
		}
		switch all, err := namedref.List(ctx, in.project, f.Names); {
		case err == nil:
			in.candidates[f.Names] = all
		case !hcp.IsCode(err, hcp.CodeForbidden):
			return err
		}
	}
	return nil
}

// readCandidates is loadCandidates for a document. It adds a volume that the document names and another one creates.
func (w *World) readCandidates(ctx context.Context, d Document, docs []Document) error {
	spec, p := d.Spec.(*Resource), w.projects[d.Meta.Project]
	in := p.resources
	for _, f := range spec.declared() {
		if f.Names == "" {
			continue
		}
		if err := in.loadCandidates(ctx, spec.Kind); err != nil {
			return err
		}
		coming := namedref.Candidate{ID: comingVolume, Name: spec.Fields[f.Name].(string)}
		creates := func(other Document) bool {
			return other.Meta.Project == d.Meta.Project && p.createsVolume(other, coming.Name)
		}
		coming.IsIndependent = slices.ContainsFunc(docs, func(d Document) bool { return d.Kind == kindIndependentVolume && creates(d) })
		all, isLoaded := in.candidates[f.Names]
		if isLoaded && f.Names == namedref.Volume && !slices.Contains(all, coming) && slices.ContainsFunc(docs, creates) {
			in.candidates[f.Names] = append(all, coming)
		}
	}
	return nil
}

// createsVolume reports whether a document declares a volume that does not exist yet.
func (s *projectState) createsVolume(d Document, name string) bool {
	var vm string
	switch spec := d.Spec.(type) {
	case *IndependentVolume:
		_, exists := s.volumes.named(name)
		return d.Meta.Name == name && !exists
	case *VM:
		if slices.ContainsFunc(spec.Volumes, func(v VMVolume) bool { return v.Name == name }) {
			vm = d.Meta.Name
		}
	case *Volume:
		if d.Meta.Name == name {
			vm = spec.VM
		}
	}
	return vm != "" && !slices.ContainsFunc(s.vms[vm].Volumes, func(v hcp.VolumeView) bool { return v.Name == name })
}

// resolvedID returns the ID that the text of a field was resolved to, or "" if only the text can be compared.
func (in *inventory) resolvedID(r v1.Resource, f v1.KindField) string {
	if _, isLoaded := in.candidates[f.Names]; !isLoaded {
		return ""
	}
	id, _ := r.Fields[f.IDField].(string)
	return id
}

// isComingVolume reports whether a field names a volume that the plan creates.
func (in *inventory) isComingVolume(spec *Resource, f v1.KindField) bool {
	ref, _ := spec.Fields[f.Name].(string)
	return in != nil && ref != "" && in.candidates[f.Names].Resolve(ref, "") == comingVolume
}

func (c *resourceChange) namesComingVolume(f v1.KindField) bool {
	return c.inventory.isComingVolume(c.spec, f)
}

// disambiguated prepares a body when it is sent, because the plan may have created a volume by then.
func (c *resourceChange) disambiguated(ctx context.Context, body map[string]any) map[string]any {
	if c.inventory == nil { // The same plan creates the project.
		return body
	}
	return namedref.Disambiguate(ctx, c.inventory.project, c.spec.Kind, body)
}
