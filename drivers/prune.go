package drivers

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// ImagePruner reclaims the space of image copies that ImportImage created.
type ImagePruner interface {
	// PruneImages lists the copies that are not in keep, and deletes those that no disk depends
	// on and that no other cluster or installation may use. A dry run only lists them.
	PruneImages(ctx context.Context, keep []string, dryRun bool) ([]hcp.UnusedArtefact, error)
}
