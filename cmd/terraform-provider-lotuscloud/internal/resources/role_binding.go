package resources

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

func roleBinding() object.Type {
	return object.Type{
		Name: "role_binding", Noun: "role binding", Shared: true,
		Doc: "A role binding grants a role to a user, a group or a service account. A tenant role needs exactly one of `org` " +
			"and `project`, and an operator role allows neither. It needs an operator's credentials.",
		Example: `resource "lotuscloud_role_binding" "developers" {
  subject = "group:developers"
  role    = "project-operator"
  project = "shop"
}`,
		Fields: []object.Field{
			{Name: "subject", Use: object.Required, Replace: true, Doc: "The subject of a token, or `group:NAME`."},
			{Name: "role", Use: object.Required, Replace: true, Doc: "The name of a built-in or custom role."},
			orgRef(object.Optional, "The name, ID or LRN of the organization in all of whose projects the role applies."),
			projectRef("The name, ID or LRN of the project in which the role applies."),
			{Name: "hours", Kind: object.Int, Replace: true, Unreadable: true,
				Doc: "How many hours after its creation the binding expires. An expired binding is not renewed until it is replaced."},
			{Name: "expires_at", Use: object.Computed,
				Doc: "When the binding expires, if it does. It never outlasts the role of the operator who created it."},
			{Name: "scope", Use: object.Computed, Enum: []string{string(hcp.ScopeTenant), string(hcp.ScopeOps)}, Doc: "The scope of the role."},
		},
		Plan: planRoleBinding,
		Read: readRoleBinding,
		Find: findRoleBinding,
		Create: func(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
			binding, err := createRoleBinding(ctx, s, want)
			return binding.ID, nil, err
		},
		Delete: func(ctx context.Context, s *session.Session, have object.Values) error {
			return s.Ops().DeleteBinding(ctx, have.String("id"))
		},
	}
}

func roleBindingQuery() object.Query {
	t := roleBinding()
	q := object.Query{Name: t.Name, Noun: t.Noun, Example: strings.Replace(t.Example, "resource", "data", 1),
		Doc: "Reads one role binding, given its `id`, or its `subject`, `role` and `org` or `project`."}
	for _, f := range object.Outputs(t.Attributes()...) {
		if f.Name != "expires_at" && f.Name != "scope" {
			f.Use = object.OptionalComputed
		}
		q.Fields = append(q.Fields, f)
	}
	q.Read = func(ctx context.Context, s *session.Session, c object.Values) (object.Values, error) {
		switch {
		case c["id"] != nil && c["subject"] == nil && c["role"] == nil && c["org"] == nil && c["project"] == nil:
			return readRoleBinding(ctx, s, c)
		case c["id"] == nil && c["subject"] != nil && c["role"] != nil:
			return findRoleBinding(ctx, s, c)
		}
		return nil, errors.New("set either only id, or subject and role; a tenant role also needs org or project")
	}
	return q
}

func planRoleBinding(ctx context.Context, s *session.Session, p *object.Plan) error {
	hasHours := p.New["hours"] != nil
	if hasHours && allKnown(p.New, "hours") && p.New.Int("hours") < 1 { // The API reads 0 as no expiry.
		return errors.New("hours must be at least 1; omit it for a binding that does not expire")
	}
	expiry, err := time.Parse(time.RFC3339, p.Old.String("expires_at"))
	switch expires := err == nil; {
	case p.Old == nil && allKnown(p.New, "subject", "role", "org", "project"):
		return certainRefusal(createRoleBinding(ctx, s, p.New, client.DryRun()))
	case p.Has("hours") && !expires: // Only recording the hours of an imported binding would leave it permanent.
		p.Replace, p.Warnings = append(p.Replace, "hours"), nil
	case expires && len(p.Replace) == 0 && !clock.Real().Now().Before(expiry):
		p.Warnings = append(p.Warnings, fmt.Sprintf("The binding of %s to %s expired at %s. Remove it from the configuration, "+
			"or renew it with tofu apply -replace=ADDRESS.", p.Old.String("subject"), p.Old.String("role"), expiry.Format(time.RFC3339)))
	}
	return nil
}

func createRoleBinding(ctx context.Context, s *session.Session, want object.Values, opts ...client.CallOption) (hcp.RoleBinding, error) {
	var in v1.CreateBinding
	if err := want.Into(&in); err != nil {
		return hcp.RoleBinding{}, err
	}
	return s.Ops().CreateBinding(ctx, in, opts...)
}

func readRoleBinding(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
	b, err := s.Ops().GetBinding(ctx, key.String("id"))
	if b.Resource != "" { // In the state it would pass for a binding on the whole project, and be replaced by one.
		return nil, fmt.Errorf("role binding %s is limited to one resource, which Terraform cannot manage; use hcpctl role-binding", b.ID)
	}
	return object.From(b, err)
}

// findRoleBinding looks for the combination of subject, role, organization and project, which is unique.
func findRoleBinding(ctx context.Context, s *session.Session, key object.Values) (_ object.Values, err error) {
	var org v1.Org
	if ref := key.String("org"); ref != "" {
		if org, err = s.Ops().GetOrg(ctx, ref); err != nil {
			return nil, err
		}
	}
	var project v1.Project
	if ref := key.String("project"); ref != "" {
		if project, err = s.Ops().GetProject(ctx, ref); err != nil {
			return nil, err
		}
	}
	bindings, err := s.Ops().ListBindings(ctx, key.String("subject"))
	if err != nil {
		return nil, err
	}
	for _, b := range bindings.Items {
		if b.Role == key.String("role") && b.Org == org.ID && b.Project == project.ID && b.Resource == "" {
			return object.From(b, nil)
		}
	}
	return nil, hcp.NotFound("role binding")
}
