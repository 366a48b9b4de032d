package regions

import (
	"cmp"
	"context"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/platform/metric"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	// maxLag is how far a healthy region may be behind.
	maxLag = 10 * time.Second
	// surveyLasts is how long a stored survey says anything about the present.
	surveyLasts = 30 * time.Second
)

// List returns the regions as this one sees them.
func List(ctx context.Context, store persistence.Catalogue, state region.State, now time.Time) ([]v1.Region, error) {
	if !state.IsJoined() {
		return nil, nil
	}
	last, _, err := readSurvey(ctx, store)
	list := make([]v1.Region, len(state.Regions))
	for i, r := range state.Regions {
		list[i] = v1.Region{Name: r.Name, Endpoint: r.Endpoint, PeerURL: r.PeerURL, Home: r.Name == state.Term.Home, Local: r.Name == state.Self}
		assess(&list[i], last, now)
	}
	return list, err
}

// Unhealthy implements region.Peers.
func (s *Service) Unhealthy(ctx context.Context, state region.State) (names []string, _ error) {
	list, err := List(ctx, s.Store, state, s.Clock.Now())
	for _, r := range list {
		if !r.Local && r.Health != v1.RegionHealthy {
			names = append(names, r.Name)
		}
	}
	return names, err
}

// DisownedBy returns a region whose word counts and that does not know this one, or "". Another follower may merely lag.
func DisownedBy(ctx context.Context, store persistence.Catalogue, state region.State) (string, error) {
	last, _, err := readSurvey(ctx, store)
	for _, r := range state.Regions {
		if last.Regions[r.Name].Disowns && (state.IsHome() || r.Name == state.Term.Home) {
			return r.Name, nil
		}
	}
	return "", err
}

func assess(r *v1.Region, last survey, now time.Time) {
	seen, wasAsked := last.Regions[r.Name]
	if !wasAsked || now.Sub(last.At).Abs() > surveyLasts {
		r.Health, r.Problem = v1.RegionUnknown, "no node of this region has checked it recently"
		return
	}
	var lag time.Duration
	if !seen.BehindSince.IsZero() {
		lag = max(now.Sub(seen.BehindSince), 0)
	}
	seconds := int64(lag / time.Second)
	r.Health, r.Problem, r.ReplicationLagSeconds = v1.RegionHealthy, seen.Problem, &seconds
	switch {
	case !seen.IsReachable:
		r.Health = v1.RegionUnreachable
	case lag > maxLag, seen.Problem != "":
		r.Health, r.Problem = v1.RegionDegraded, cmp.Or(seen.Problem, "it is not known to have the latest changes of the home region")
	}
}

var (
	healthy = metric.Family{
		Name:   "hcp_region_healthy",
		Kind:   metric.Gauge,
		Help:   "Whether a region answers this one and has current identities; absent outside a cloud of regions",
		Labels: []string{"name"},
	}
	replicationLag = metric.Family{
		Name:   "hcp_region_replication_lag_seconds",
		Kind:   metric.Gauge,
		Help:   "Time since a region was last known to have all changes of the home region",
		Labels: []string{"name"},
	}
)

// Metrics returns the metrics of the service.
func Metrics() []metric.Family { return []metric.Family{healthy, replicationLag} }

// Measure reads the gauges of Metrics.
func (s *Service) Measure(ctx context.Context) (samples []metric.Sample, _ error) {
	state, err := region.Read(ctx, s.Store)
	if err != nil {
		return nil, err
	}
	list, err := List(ctx, s.Store, state, s.Clock.Now())
	for _, r := range list {
		sample := metric.Sample{Family: healthy, Labels: []string{r.Name}}
		if r.Health == v1.RegionHealthy {
			sample.Value = 1
		}
		samples = append(samples, sample)
		if lag := r.ReplicationLagSeconds; lag != nil {
			samples = append(samples, metric.Sample{Family: replicationLag, Value: float64(*lag), Labels: []string{r.Name}})
		}
	}
	return samples, err
}
