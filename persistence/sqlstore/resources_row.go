package sqlstore

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// ResourceRow is for a caller that reads the same resource often, and so decodes it only if its text is new. The kind must
// not have scoped names.
func (r Reads) ResourceRow(ctx context.Context, project hcp.ProjectID, kind, idOrName string) (
	text string, decode func() (resource.Resource, error), _ error,
) {
	query := `select body from resources where ` + hasName
	if hcp.IsID(hcp.IDKindOf(kind), idOrName) {
		query = `select body from resources where project = $1 and kind = cast($2 as text) and id = $3`
	}
	var body []byte
	if err := r.lookups().QueryRow(ctx, query, project, kind, idOrName).Scan(&body); err != nil {
		_, err = one(body, err, "resource")
		return "", nil, err
	}
	return string(body), func() (decoded resource.Resource, _ error) {
		if err := parse(body, &decoded); err != nil {
			return decoded, damaged("resource", err)
		}
		return decoded, nil
	}, nil
}
