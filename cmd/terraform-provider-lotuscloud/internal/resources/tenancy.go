package resources

import (
	"context"

	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func tenancyTypes() []object.Type {
	return []object.Type{organization(), project(), quota(), roleBinding(), policy()}
}

func tenancyQueries() []object.Query {
	return append(queriesOf(organization(), project(), policy()), quotaQuery(), roleBindingQuery())
}

// orgRef and projectRef are references of an operator's resources. The provider's default project does not apply.
func orgRef(use object.Use, doc string) object.Field {
	return object.Field{Name: "org", Use: use, Replace: true, Doc: doc,
		Same: object.SameRef("org", func(ctx context.Context, s *session.Session, _ object.Values, ref string) (string, error) {
			org, err := s.Ops().GetOrg(ctx, ref)
			return string(org.ID), err
		})}
}

func projectRef(doc string) object.Field {
	return object.Field{Name: "project", Replace: true, Doc: doc + " The provider's project is not a default for it.",
		Same: object.SameRef("project", func(ctx context.Context, s *session.Session, _ object.Values, ref string) (string, error) {
			project, err := s.Ops().GetProject(ctx, ref)
			return string(project.ID), err
		})}
}

// certainRefusal keeps only the error of a dry run that the apply would get too. Other steps of the same apply can
// create what is missing or grant what is forbidden, and a plan may run with read-only credentials.
func certainRefusal[T any](_ T, err error) error {
	if hcp.IsCode(err, hcp.CodeInvalidRequest) {
		return err
	}
	return nil
}

// allKnown reports whether a plan has the values of these attributes.
func allKnown(v object.Values, names ...string) bool {
	for _, name := range names {
		if !object.IsKnown(v[name]) {
			return false
		}
	}
	return true
}
