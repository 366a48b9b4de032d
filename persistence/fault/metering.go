package fault

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

var _ persistence.Metering = (*Store)(nil)

func (f *Store) metering() persistence.Metering { return f.Store.(persistence.Metering) }

func (f *Store) reports() persistence.UsageReports { return f.Store.(persistence.UsageReports) }

// OpenUsageOf implements persistence.Usage.
func (f *Store) OpenUsageOf(ctx context.Context, resources []string) ([]persistence.OpenUsage, error) {
	return around(ctx, f, "OpenUsageOf", func() ([]persistence.OpenUsage, error) { return f.metering().OpenUsageOf(ctx, resources) })
}

// ListOpenUsage implements persistence.Usage.
func (f *Store) ListOpenUsage(ctx context.Context, after string, limit int) ([]persistence.OpenUsage, error) {
	return around(ctx, f, "ListOpenUsage", func() ([]persistence.OpenUsage, error) { return f.metering().ListOpenUsage(ctx, after, limit) })
}

// ScanUsage implements persistence.Usage.
func (f *Store) ScanUsage(ctx context.Context, filter persistence.UsageFilter, visit func(hcp.UsageInterval) error) error {
	return aroundErr(ctx, f, "ScanUsage", func() error { return f.metering().ScanUsage(ctx, filter, visit) })
}

// UsageBatchEnd implements persistence.UsageReports.
func (f *Store) UsageBatchEnd(ctx context.Context, filter persistence.UsageFilter, size int) (string, error) {
	return around(ctx, f, "UsageBatchEnd", func() (string, error) { return f.reports().UsageBatchEnd(ctx, filter, size) })
}

// ListUsage implements persistence.UsageReports.
func (f *Store) ListUsage(ctx context.Context, filter persistence.UsageFilter, page persistence.Page) ([]hcp.UsageInterval, error) {
	return around(ctx, f, "ListUsage", func() ([]hcp.UsageInterval, error) { return f.reports().ListUsage(ctx, filter, page) })
}

// LastUsageEnds implements persistence.Metering.
func (f *Store) LastUsageEnds(ctx context.Context, resources []string) (map[string]time.Time, error) {
	return around(ctx, f, "LastUsageEnds", func() (map[string]time.Time, error) { return f.metering().LastUsageEnds(ctx, resources) })
}

// ResourcesAfter implements persistence.Metering.
func (f *Store) ResourcesAfter(ctx context.Context, after string, limit int) ([]resource.Resource, error) {
	return around(ctx, f, "ResourcesAfter", func() ([]resource.Resource, error) { return f.metering().ResourcesAfter(ctx, after, limit) })
}
