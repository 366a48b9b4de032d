package manifest

import (
	"cmp"
	"slices"

	"github.com/lotuscloud/hcp/internal/clients/namedref"
)

// compareKinds orders documents by the creation order of their kinds. Registered kinds come right before VMs, or last
// if they refer to VMs.
func compareKinds(a, b Document) int {
	rankA, withinA := a.rank()
	rankB, withinB := b.rank()
	return cmp.Or(rankA-rankB, withinA-withinB)
}

func (d Document) rank() (builtIn, registered int) {
	spec, ok := d.Spec.(*Resource)
	if !ok {
		return builtInRank(d.Kind), 0
	}
	if builtIn = builtInRank("VM") - 1; spec.registry.needsVMs(spec.Kind) {
		builtIn = len(builtInKinds())
	}
	return builtIn, 1 + spec.registry.index(spec.Kind.Name)
}

// referredKeys returns the keys of the VMs, the independent volumes and the resources of registered kinds that the
// document refers to by name.
func (d Document) referredKeys() (keys []string) {
	switch spec := d.Spec.(type) {
	case *VM:
		for _, r := range spec.references() {
			keys = append(keys, thing(r.kind.Type, d.Meta.Project, r.ref))
		}
	case *Resource:
		for _, r := range spec.references(spec.Fields) {
			keys = append(keys, r.key(d.Meta.Project))
		}
		for _, f := range spec.declared() {
			if f.Names == namedref.Volume {
				keys = append(keys, thing(kindIndependentVolume, d.Meta.Project, spec.Fields[f.Name].(string)))
			}
		}
	case *IndependentVolume:
		keys = append(spec.sourceKeys(d.Meta.Project), thing("VM", d.Meta.Project, spec.NearVM), thing(kindKey, d.Meta.Project, spec.Key))
	case *VolumeAttachment:
		keys = []string{thing(kindIndependentVolume, d.Meta.Project, d.Meta.Name), thing("VM", d.Meta.Project, spec.VM)}
	}
	return keys
}

// referredFirst moves items before those that refer to them, and otherwise keeps their order. The order of the
// kinds is not enough, because a kind may refer to itself.
func referredFirst[T any](items []T, key func(T) string, refs func(T) []string) []T {
	index := map[string]int{}
	for i, item := range items {
		index[key(item)] = i
	}
	sorted, isVisited := make([]T, 0, len(items)), make([]bool, len(items))
	var visit func(i int)
	visit = func(i int) {
		if isVisited[i] {
			return
		}
		isVisited[i] = true
		for _, ref := range refs(items[i]) {
			if j, ok := index[ref]; ok {
				visit(j)
			}
		}
		sorted = append(sorted, items[i])
	}
	for i := range items {
		visit(i)
	}
	return sorted
}

// usersFirst orders deletes by the stored references, which may differ from those in the documents.
func usersFirst(deletes []Change) []Change {
	slices.Reverse(deletes)
	deletes = referredFirst(deletes, func(c Change) string { return c.Document.key() }, func(c Change) []string { return c.uses })
	slices.Reverse(deletes)
	return deletes
}

// WaitsFor reports whether the change may start only after an earlier change of the plan has ended.
func (c Change) WaitsFor(earlier Change) bool {
	if c.Verb == Delete && earlier.Verb != Delete && (earlier.Verb != Keep || earlier.Busy != "") {
		return true // The delete is left out if that change fails.
	}
	return c.Kind != earlier.Kind || len(c.needs) > 0 && slices.Contains(c.needs, earlier.Document.key()) ||
		c.Verb == Delete && len(earlier.uses) > 0 && slices.Contains(earlier.uses, c.Document.key())
}
