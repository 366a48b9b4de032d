package resources

import (
	"context"
	"fmt"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
)

// maxBinHours is the limit of v1.UpdateProject. A dry run cannot check it for a project that does not exist yet.
const maxBinHours = 2160

func project() object.Type {
	setBinHours := func(ctx context.Context, s *session.Session, id string, hours int) error {
		_, err := s.Ops().UpdateProject(ctx, id, v1.UpdateProject{BinHours: &hours})
		return err
	}
	return object.Type{
		Name: "project", Noun: "project", Shared: true,
		Doc: "A project contains a tenant's resources. Deleting it also deletes its role bindings, policies and quota, so " +
			"refer to it by `id`, which changes with a replacement. It needs an operator's credentials.",
		Example: `resource "lotuscloud_project" "shop" {
  name      = "shop"
  org       = "acme"
  bin_hours = 72
}`,
		Fields: []object.Field{
			{Name: "name", Use: object.Required, Replace: true, Doc: "The name, which is unique among the projects of all organizations."},
			orgRef(object.Required, "The name, ID or LRN of the organization."),
			{Name: "bin_hours", Kind: object.Int, Default: 0, Doc: "How many hours a deleted VM stays in the recycle bin. 0 disables the recycle bin."},
			lrnField(),
		},
		Plan: func(_ context.Context, _ *session.Session, p *object.Plan) error {
			if hours := p.New.Int("bin_hours"); hours < 0 || hours > maxBinHours {
				return fmt.Errorf("bin_hours is %d, but must be between 0 and %d", hours, maxBinHours)
			}
			return nil
		},
		Read: func(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
			return object.From(s.Ops().GetProject(ctx, key.String("id")))
		},
		Create: func(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
			created, err := s.Ops().CreateProject(ctx, v1.CreateProject{Name: want.String("name"), Org: want.String("org")})
			id := string(created.ID)
			if want.Int("bin_hours") == 0 {
				return id, nil, err
			}
			return id, func(ctx context.Context) error { return setBinHours(ctx, s, id, want.Int("bin_hours")) }, err
		},
		Update: func(ctx context.Context, s *session.Session, c object.Change) error {
			return setBinHours(ctx, s, c.Old.String("id"), c.New.Int("bin_hours"))
		},
		Delete: func(ctx context.Context, s *session.Session, have object.Values) error {
			return s.Ops().DeleteProject(ctx, have.String("id"))
		},
	}
}
