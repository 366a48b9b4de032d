package persistence

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// ImageUse says what stands on an image.
type ImageUse interface {
	// CountVMs counts the VMs that were made from the image and are not deleted. It reads
	// all VMs: it is for whoever deletes an image, and not for a list.
	CountVMs(ctx context.Context, image hcp.ImageID) (int64, error)
}
