package manifest

import (
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Sort puts documents into the order in which they are made: what others need is first.
func Sort(docs []Document) {
	slices.SortStableFunc(docs, compareKinds)
	copy(docs, referredFirst(docs, Document.key, Document.referredKeys))
}

// Duplicates are things that stand in the files more than once.
func Duplicates(docs []Document) (problems []Problem) {
	first := map[string]string{}
	note := func(d Document, key string, what string) {
		if at, twice := first[key]; twice {
			problems = append(problems, Problem{d.File, d.Line, what + " is already defined in " + at})
			return
		}
		first[key] = d.At()
	}
	for _, d := range docs {
		switch spec := d.Spec.(type) {
		case *Volume:
			note(d, thing("Volume", d.Meta.Project, spec.VM, d.Meta.Name), d.String())
		case *Network: // its name is unique in its zone
			note(d, thing(d.Kind, spec.Zone, d.Meta.Name), d.String())
		case *Quota:
			note(d, thing(d.Kind, string(spec.Scope), d.Meta.Name), d.String())
		case *RoleBinding:
			note(d, thing(d.Kind, spec.Role, spec.Project, spec.Org, d.Meta.Name), d.String())
		case *VM:
			note(d, thing(d.Kind, d.Meta.Project, d.Meta.Name), d.String())
			for _, v := range spec.Volumes {
				note(d, thing("Volume", d.Meta.Project, d.Meta.Name, v.Name), "Volume "+v.Name+" of "+d.Meta.Name)
			}
		default:
			note(d, d.key(), d.String())
		}
	}
	return problems
}

// Plan says what is to be done about each document, which Sort has put into order.
func Plan(w *World, docs []Document) []Change {
	changes := make([]Change, 0, len(docs))
	for _, d := range docs {
		changes = append(changes, w.one(d, false))
	}
	return changes
}

// PlanDelete says what a delete of all documents does: the last made goes first.
func PlanDelete(w *World, docs []Document) []Change {
	changes := make([]Change, 0, len(docs))
	for _, d := range slices.Backward(docs) {
		changes = append(changes, w.one(d, true))
	}
	return usersFirst(changes)
}

// Again plans one document anew, on a later look at what is there.
func (w *World) Again(c Change, before *World) Change {
	w.coming, w.claimed, w.declared = maps.Clone(before.coming), before.claimed, before.declared
	w.attached = before.attached
	now := w.one(c.Document, c.Verb == Delete)
	if now.Verb == Delete && now.Target != c.Target {
		return now.refuse(hcp.Errorf(hcp.CodeConflict, "changed_meanwhile", "%s was replaced after the plan was computed", c.Title()).
			WithHint("run the command again, and review its plan"))
	}
	return now
}

// isComing reports whether the same plan creates any of these resources.
func (w *World) isComing(keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return w.coming[key] })
}

func (w *World) one(d Document, gone bool) Change {
	k, _ := d.kind()
	c := changeOf(d)
	if k.ofOps && w.ops == nil {
		w.coming[d.key()] = true
		return c.refuse(hcp.Errorf(hcp.CodeForbidden, "wrong_scope", "kind %s requires an operator token", d.Kind).
			WithHint("pass an operator's context with --operator-context"))
	}
	if err := w.checkLRNs(d); err != nil {
		w.coming[d.key()] = true
		return c.refuse(err)
	}
	if gone {
		return k.remove(w, d)
	}
	if c = k.plan(w, d); c.Verb == Create || c.Verb == Never { // what needs it is not judged without it
		w.coming[d.key()] = true
		w.coming[thing(d.Kind, d.Meta.Project, d.Meta.Name)] = true // A reference need not be qualified.
	}
	return c
}
