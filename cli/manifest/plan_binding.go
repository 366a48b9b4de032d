package manifest

import (
	"context"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// A role binding is made or taken away, never changed: all of it is what it is known by.

func planBinding(w *World, d Document) Change {
	c, want := changeOf(d), d.Spec.(*RoleBinding)
	if _, there := w.binding(d); there {
		return c
	}
	c.begin()
	c.call("create", func(ctx context.Context, at Clients) error {
		_, err := at.Ops.CreateBinding(ctx, v1.CreateBinding{Subject: c.Name, Role: want.Role, Project: want.Project, Org: want.Org})
		return err
	})
	return c
}

// GivesOperatorRole reports whether the change lets somebody be an operator: such a role
// has neither project nor organisation.
func (c Change) GivesOperatorRole() bool {
	spec, is := c.Document.Spec.(*RoleBinding)
	return is && c.Verb == Create && spec.Project == "" && spec.Org == ""
}

func removeBinding(w *World, d Document) Change {
	now, there := w.binding(d)
	if !there {
		return changeOf(d)
	}
	return removeRecord(d, now.ID, (*client.Ops).DeleteBinding)
}

func (w *World) binding(d Document) (hcp.RoleBinding, bool) {
	want := *d.Spec.(*RoleBinding)
	if p, known := named(w.ops.projects, want.Project, projectKey); known {
		want.Project = p.Name
	}
	if o, known := named(w.ops.orgs, want.Org, orgKey); known {
		want.Org = o.Name
	}
	for _, b := range w.ops.bindings {
		if b.Subject == d.Meta.Name && *w.bindingSpec(b) == want && b.ExpiresAt == nil && b.Resource == "" {
			return b, true
		}
	}
	return hcp.RoleBinding{}, false
}

// bindingSpec writes a binding as a file does.
func (w *World) bindingSpec(b hcp.RoleBinding) *RoleBinding {
	p, _ := named(w.ops.projects, string(b.Project), projectKey)
	o, _ := named(w.ops.orgs, string(b.Org), orgKey)
	return &RoleBinding{Role: b.Role, Project: p.Name, Org: o.Name}
}
