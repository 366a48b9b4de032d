package containers

import (
	"context"
	"crypto/subtle"

	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// compareArchive accepts the whole archive, and the first part, with which the source was created.
func compareArchive(ctx context.Context, s Source, env kind.Env) (kind.Difference, error) {
	given, err := decodePart(s.Spec.Archive, s.Spec.ArchiveBase64)
	if err != nil || checksum(given) == s.Status.SHA256 {
		return kind.Difference{}, err
	}
	first, err := kind.Unseal(ctx, env.Store, env.Sealer, s.Meta, partName(0))
	if err != nil || subtle.ConstantTimeCompare(first, given) == 1 {
		return kind.Difference{}, err
	}
	return kind.Difference{Differs: true, Fixed: errComplete.Message + "; " + errComplete.Hint}, nil
}
