package resources

import (
	"context"
	"errors"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func policy() object.Type {
	return object.Type{
		Name: "policy", Noun: "policy", Shared: true,
		Doc: "A policy denies the requests for which its expression is true. Without `org` and `project`, it applies to " +
			"all projects. It needs an operator's credentials.",
		Example: `resource "lotuscloud_policy" "owner_label" {
  name    = "owner-label"
  project = "shop"
  deny    = "!('owner' in vm.labels)"
  message = "Every VM needs the label owner."
}`,
		Fields: []object.Field{
			{Name: "name", Use: object.Required, Replace: true, Doc: "The name, which is unique among policies."},
			orgRef(object.Optional, "The name, ID or LRN of the only organization that the policy applies to."),
			projectRef("The name, ID or LRN of the only project that the policy applies to."),
			{Name: "deny", Use: object.Required, Doc: "A CEL expression over `action`, `subject`, `project`, `now`, `vm` and `resource`."},
			{Name: "message", AllowEmpty: true, Doc: "The message that a tenant gets when a request is denied."},
			{Name: "actions", Kind: object.Set, Default: []hcp.Verb{hcp.VerbCreate},
				Doc: "The actions that the policy applies to, such as `vm.resize` or `ssh_key.create`."},
			{Name: "mode", Default: "enforce", Enum: []string{"enforce", "dry_run", "off"},
				Doc: "Whether violations are denied, only counted, or ignored."},
			lrnField(),
		},
		Plan: planPolicy,
		Read: func(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
			return object.From(s.Ops().GetPolicy(ctx, key.String("id")))
		},
		Create: func(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
			created, err := createPolicy(ctx, s, want)
			return string(created.ID), nil, err
		},
		Update: func(ctx context.Context, s *session.Session, c object.Change) error {
			_, err := updatePolicy(ctx, s, c)
			return err
		},
		Delete: func(ctx context.Context, s *session.Session, have object.Values) error {
			return s.Ops().DeletePolicy(ctx, have.String("id"))
		},
	}
}

// planPolicy has the server compile the expression, so that a replacement does not delete a policy and then fail.
func planPolicy(ctx context.Context, s *session.Session, p *object.Plan) error {
	switch {
	case p.New.String("org") != "" && p.New.String("project") != "":
		return errors.New("set org or project, not both; omit both for a policy that applies to all projects")
	case !allKnown(p.New, "name", "deny", "actions"):
		return nil
	case p.Old == nil: // The scope may not exist yet.
		return certainRefusal(createPolicy(ctx, s, p.New.With("org", nil).With("project", nil), client.DryRun()))
	case p.Has("deny", "actions", "message"):
		return certainRefusal(updatePolicy(ctx, s, p.Change, client.DryRun()))
	}
	return nil
}

func createPolicy(ctx context.Context, s *session.Session, want object.Values, opts ...client.CallOption) (v1.Policy, error) {
	var in v1.CreatePolicy
	if err := want.Into(&in); err != nil {
		return v1.Policy{}, err
	}
	return s.Ops().CreatePolicy(ctx, in, opts...)
}

func updatePolicy(ctx context.Context, s *session.Session, c object.Change, opts ...client.CallOption) (v1.Policy, error) {
	var in v1.UpdatePolicy
	if err := c.Only("deny", "actions", "mode").Into(&in); err != nil {
		return v1.Policy{}, err
	}
	if c.Has("message") {
		in.Message = new(c.New.String("message"))
	}
	return s.Ops().UpdatePolicy(ctx, c.Old.String("id"), in, opts...)
}
