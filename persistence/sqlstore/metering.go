package sqlstore

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

var _ persistence.Metering = Reads{}

// usageOfResources selects at most usageLookups resources.
func usageOfResources(ids []string) (w where) {
	args := make([]any, usageLookups)
	for i := range args {
		args[i] = ids[min(i, len(ids)-1)]
	}
	w.and("resource in (?"+strings.Repeat(", ?", usageLookups-1)+")", args...)
	return w
}

// LastUsageEnds implements persistence.Metering.
func (r Reads) LastUsageEnds(ctx context.Context, resources []string) (map[string]time.Time, error) {
	ends := map[string]time.Time{}
	for ids := range slices.Chunk(resources, usageLookups) {
		w := usageOfResources(ids)
		rows, err := r.DB.Query(ctx, `select resource, max(end_at) from usage_intervals`+w.String()+` group by resource`, w.args...)
		_, err = collect(rows, err, func(rows Rows) (id string, err error) {
			var end int64
			err = rows.Scan(&id, &end)
			ends[id] = fromMicros(end)
			return id, err
		})
		if err != nil {
			return nil, err
		}
	}
	return ends, nil
}

// ResourcesAfter implements persistence.Metering.
func (r Reads) ResourcesAfter(ctx context.Context, after string, limit int) ([]resource.Resource, error) {
	return bodies[resource.Resource](r.DB.Query(ctx, `select body from resources where id > $1 order by id limit `+strconv.Itoa(limit), after))
}

// purgeUsage deletes more intervals than a commit of the meter adds, but few enough not to delay other commits.
func (g *Group) purgeUsage(ctx context.Context, p *Prepared, _ *plan) error {
	if p.Usage == nil || p.Usage.PurgeBefore.IsZero() {
		return nil
	}
	return g.put(ctx, nil, `delete from usage_intervals where (resource, start_at) in
		(select resource, start_at from usage_intervals where end_at <= $1 order by end_at limit 1000)`, micros(p.Usage.PurgeBefore))
}
