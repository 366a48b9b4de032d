package resources

import (
	"context"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/namedref"
)

// sameNamed compares what the text of a field with KindField.Names means now with the ID that HCP resolved it to.
func sameNamed(f v1.KindField) object.SameFunc {
	return func(ctx context.Context, s *session.Session, have object.Values, want any) (bool, error) {
		ref, id := want.(string), have.String(f.IDField)
		if renamed, _ := s.Renames.Load(f.Names + "/" + ref); ref == id || renamed == id {
			return true, nil
		}
		all, err := namedref.List(ctx, s.Project(have.String("project")), f.Names)
		if id == "" || hcp.IsCode(err, hcp.CodeForbidden) { // An earlier server does not return the ID.
			return ref == have[f.Name], nil
		}
		return !all.Differs(ref, have.String(f.Name), id), err
	}
}

// recheckNamed puts the ID into the state once the text means something else.
func recheckNamed(f v1.KindField) object.RecheckFunc {
	return func(ctx context.Context, s *session.Session, state, _ object.Values) (any, error) {
		if state[f.Name] == nil {
			return nil, nil
		}
		if isSame, err := sameNamed(f)(ctx, s, state, state[f.Name]); isSame || err != nil {
			return state[f.Name], err
		}
		return state[f.IDField], nil
	}
}
