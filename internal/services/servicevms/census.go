package servicevms

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/platform/metric"
	"github.com/lotuscloud/hcp/persistence"
)

// Census counts the members of all groups that have ever reported.
type Census struct {
	Members, Silent int
	// SilentGroups is the number of groups with a silent member.
	SilentGroups int
}

// TakeCensus reads every member's last report.
func TakeCensus(ctx context.Context, store persistence.Store, now time.Time) (Census, error) {
	records, err := store.ListRecords(ctx, recordMember, "")
	census, groups := Census{Members: len(records)}, map[string]bool{}
	for _, r := range records {
		var c contact
		if err := json.Unmarshal(r.Body, &c); err != nil {
			return Census{}, err
		}
		if now.Sub(c.At).Abs() > silentAfter {
			census.Silent++
			groups[r.Parent] = true
		}
	}
	census.SilentGroups = len(groups)
	return census, err
}

// KindsInUse returns those of the kinds that have a group.
func KindsInUse(ctx context.Context, store persistence.Store, kinds kind.Registry) (kind.Registry, error) {
	groups, err := store.ListRecords(ctx, recordGroup, "")
	prefixes := map[string]bool{}
	for _, g := range groups {
		prefix, _, _ := strings.Cut(g.ID, "_")
		prefixes[prefix] = true
	}
	return slices.DeleteFunc(slices.Clone(kinds), func(k kind.Kind) bool { return !prefixes[string(k.IDKind())] }), err
}

// IsBraked reports whether so many members are silent that the cause is probably one that new VMs would not cure. One
// group never sets the brake, or a small cloud could repair nothing.
func (c Census) IsBraked() bool { return c.SilentGroups > 1 && c.Silent*5 > c.Members }

var members = metric.Family{
	Name:   "hcp_service_members",
	Kind:   metric.Gauge,
	Help:   "Service VMs, by whether their agent reports",
	Labels: []string{"state"},
}

// Metrics returns the metrics of the service.
func Metrics() []metric.Family { return []metric.Family{members} }

// Measure reads the gauges of Metrics.
func (h *Hub) Measure(ctx context.Context) ([]metric.Sample, error) {
	census, err := TakeCensus(ctx, h.store, h.clock.Now())
	return []metric.Sample{
		{Family: members, Value: float64(census.Members - census.Silent), Labels: []string{"reporting"}},
		{Family: members, Value: float64(census.Silent), Labels: []string{"silent"}},
	}, err
}
