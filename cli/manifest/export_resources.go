package manifest

import (
	"context"
	"reflect"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/failedjob"
)

// exportResources returns the resources of the registered kinds in a project or in the operators' scope. It skips the
// kinds that the server does not have, and names those that the caller may not read.
func (r Registry) exportResources(ctx context.Context, in *inventory, isPinned bool) (docs []Document, forbidden []string, err error) {
	for _, k := range r.ofScope(in.project.Name() == "") {
		if err := in.list(ctx, k); err != nil {
			return nil, nil, err
		}
		if hcp.IsCode(in.of(k).err, hcp.CodeForbidden) {
			forbidden = append(forbidden, k.Type)
		}
		for _, stored := range in.of(k).listed {
			if verb := failedjob.Verb(stored); stored.Parent != "" || stored.State == hcp.ResourceDeleting || verb == "create" || verb == "delete" {
				continue
			}
			if isReserved(k, stored.Labels) {
				continue
			}
			spec := &Resource{Kind: k, Fields: map[string]any{}, registry: r}
			if err := in.listScoped(ctx, spec); err != nil {
				return nil, nil, err
			}
			if err := in.load(ctx, spec.references(stored.Fields)); err != nil { // VMs and operators' kinds have not been listed.
				return nil, nil, err
			}
			if err := in.loadCandidates(ctx, k); err != nil {
				return nil, nil, err
			}
			for _, f := range spec.settable() {
				if !isPinned {
					f.AssignedIn = ""
				}
				if value := in.stored(stored, f); !f.Secret && (f.Required || !reflect.DeepEqual(value, typed(f, nil))) {
					spec.Fields[f.Name] = in.withNames(spec, f, value)
				}
			}
			d := documentOf(k.Type, stored.ID, stored.Name, in.project.Name(), spec)
			if len(stored.Labels) > 0 {
				d.Meta.Labels = stored.Labels
			}
			if len(k.CopyOf) > 0 {
				d.Meta.ID = stored.ID
			} else if field := in.lostReference(k, stored); field != "" {
				d.Warning = d.String() + " is exported without " + field + ", because that VM was deleted"
			} else if i := slices.IndexFunc(spec.settable(), func(f v1.KindField) bool { return f.Secret }); i >= 0 {
				d.Warning = d.String() + " is exported without " + spec.settable()[i].Name + ", because HCP does not return secrets"
			} else if k.KeepsDeleted {
				d.Warning = d.String() + " is exported without its content, so an apply elsewhere creates a different " + k.Noun
			}
			docs = append(docs, d)
		}
	}
	return docs, forbidden, nil
}

// lostReference returns the name of a field whose only VM has been deleted, or "".
func (in *inventory) lostReference(k v1.Kind, r v1.Resource) string {
	for _, f := range k.Fields {
		if f.Ref != "" && f.Type == v1.FieldString && storedValue(r, f) != "" && in.stored(r, f) == "" {
			return f.Name
		}
	}
	return ""
}
