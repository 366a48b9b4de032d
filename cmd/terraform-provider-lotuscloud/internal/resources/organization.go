package resources

import (
	"context"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
)

func organization() object.Type {
	return object.Type{
		Name: "organization", Noun: "organization", Shared: true,
		Doc: "An organization contains projects, and can be deleted only while it has none. It needs an operator's credentials.",
		Example: `resource "lotuscloud_organization" "acme" {
  name = "acme"
}`,
		Fields: []object.Field{
			{Name: "name", Use: object.Required, Replace: true, Doc: "The name, which is unique among organizations."},
			lrnField(),
		},
		Read: func(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
			return object.From(s.Ops().GetOrg(ctx, key.String("id")))
		},
		Create: func(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
			org, err := s.Ops().CreateOrg(ctx, v1.CreateOrg{Name: want.String("name")})
			return string(org.ID), nil, err
		},
		Delete: func(ctx context.Context, s *session.Session, have object.Values) error {
			return s.Ops().DeleteOrg(ctx, have.String("id"))
		},
	}
}
