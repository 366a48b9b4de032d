package manifest

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// PruneResources plans the deletes of the resources of registered kinds that have all the labels and that no
// document declares or refers to. A kind is covered only in the projects that have a document of it, so a release
// that registers a new kind never widens an existing prune. w must have been read for docs.
func (w *World) PruneResources(ctx context.Context, labels map[string]string, docs []Document) ([]Change, error) {
	if len(labels) == 0 {
		return nil, hcp.Errorf(hcp.CodeInvalidRequest, "no_selector", "prune requires at least one label")
	}
	kept, covered := w.mentioned(docs), map[string]bool{}
	var changes []Change
	for _, d := range docs {
		spec, ok := d.Spec.(*Resource)
		p, scope := w.projects[d.Meta.Project], thing(d.Kind, d.Meta.Project)
		if !ok || covered[scope] || p == nil || p.err != nil || p.resources.of(spec.Kind).err != nil {
			continue // The plan reports what cannot be read.
		}
		if !d.widensPrune() {
			continue
		}
		covered[scope] = true
		labelled, err := listPrunable(ctx, p.resources.project, spec.Kind, labels)
		if err != nil {
			return nil, err
		}
		for _, r := range labelled {
			c := resourceChange{spec: &Resource{Kind: spec.Kind, registry: spec.registry}, inventory: p.resources, now: &r}
			c.Change = changeOf(documentOf(d.Kind, r.ID, r.Name, d.Meta.Project, c.spec))
			if f, isScoped := spec.Kind.NameScope(); isScoped {
				c.spec.Fields = map[string]any{f.Name: p.resources.withNames(spec, f, r.Fields[f.Name])}
			}
			if kept[r.ID] || kept[c.Document.key()] {
				continue
			}
			if err := p.resources.load(ctx, spec.references(r.Fields)); err != nil {
				return nil, err
			}
			c.uses, c.stored = c.keysOf(r.Fields), r
			c.remove()
			changes = append(changes, c.Change)
		}
	}
	slices.SortStableFunc(changes, func(a, b Change) int { return compareKinds(b.Document, a.Document) })
	return usersFirst(changes), nil
}

// mentioned returns the keys and the IDs of the resources that documents declare or refer to. The IDs also protect
// a resource that is renamed while the plan is built.
func (w *World) mentioned(docs []Document) map[string]bool {
	all := map[string]bool{}
	for _, d := range docs {
		all[d.key()], all[d.Meta.ID] = true, true
		for _, key := range d.referredKeys() {
			all[key] = true
		}
		var refs []reference
		switch spec := d.Spec.(type) {
		case *VM:
			for _, r := range spec.references() {
				all[idIn(r.ref)] = true
			}
		case *Resource:
			refs = append(spec.references(spec.Fields), reference{spec.Kind, d.identity()})
		}
		for _, r := range refs {
			if p := w.projects[d.Meta.Project]; p != nil && p.resources.find(r) != nil {
				all[p.resources.find(r).ID] = true
			}
		}
	}
	return all
}
