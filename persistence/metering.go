package persistence

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// Metering is what the meter reads in addition to Store.
type Metering interface {
	Usage
	// LastUsageEnds returns the end of the last closed interval of those of the resources that have one.
	LastUsageEnds(ctx context.Context, resources []string) (map[string]time.Time, error)
	// ResourcesAfter returns up to limit resources of all registered kinds and projects, ordered by ID.
	ResourcesAfter(ctx context.Context, after string, limit int) ([]resource.Resource, error)
}
