package health

import (
	"context"
	"encoding/json"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/platform/metric"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	pausePerResource, minPause, maxPause = 10 * time.Millisecond, 10 * time.Second, 2 * time.Minute
	// currentFor is how long the metrics show the counts of a survey.
	currentFor = 2 * maxPause
	// changesPerCommit keeps a wide outage from delaying other commits.
	changesPerCommit = 200
)

// recordAnnounced has the last announcement of a resource that was not ok, under the resource's ID.
const recordAnnounced persistence.RecordKind = "announced_health"

type announcement struct {
	Health hcp.Health `json:"health"`
	Reason string     `json:"reason"`
}

// Monitor surveys the cloud again and again. Only the leader may call Step.
type Monitor struct {
	server *rest.Server
	last   atomic.Pointer[census]
}

// census is the result of one survey.
type census struct {
	counts   map[series]int
	at, next time.Duration // on the monotonic clock
}

type series struct {
	kind string
	announcement
}

// NewMonitor returns the monitor of one node.
func NewMonitor(s *rest.Server) *Monitor { return &Monitor{server: s} }

// Step makes a survey if one is due, and emits an event for each health that differs from the last announced one.
func (m *Monitor) Step(ctx context.Context) (hasChanges bool, _ error) {
	s := m.server
	if last := m.last.Load(); last != nil && s.Clock.Mono() < last.next {
		return false, nil
	}
	records, err := s.Store.ListRecords(ctx, recordAnnounced, "")
	if err != nil {
		return false, err
	}
	unseen := map[string]persistence.Record{}
	for _, r := range records {
		unseen[r.ID] = r
	}
	var reportThemselves []string
	for _, area := range s.Areas {
		reportThemselves = append(reportThemselves, area.ReportsOwnHealth...)
	}
	counts := map[series]int{}
	var changes []change
	surveyed := 0
	err = survey(ctx, s, func(p patient) {
		surveyed++
		if p.isUnhealthy() {
			counts[series{p.kind, announcement{p.Health, p.Reason}}]++
		}
		if c, isNews := compare(p, unseen[p.ID]); isNews && !slices.Contains(reportThemselves, p.kind) {
			changes = append(changes, c)
		}
		delete(unseen, p.ID)
	})
	if err != nil {
		return false, err
	}
	ended := s.Clock.Mono()
	m.last.Store(&census{counts, ended, ended + pauseAfter(surveyed)})
	for _, r := range unseen { // Their resources have been deleted.
		changes = append(changes, change{record: persistence.RecordChange{Record: r, Delete: true}})
	}
	for batch := range slices.Chunk(changes, changesPerCommit) {
		if err := m.announce(ctx, batch); err != nil {
			return true, err
		}
	}
	return len(changes) > 0, nil
}

// pauseAfter bounds the surveys' share of a core. It ignores how long one has taken, because a stall of the host or the store
// would then delay the events just when they are needed.
func pauseAfter(resources int) time.Duration {
	return min(max(time.Duration(resources)*pausePerResource, minPause), maxPause)
}

// change is that of one record. It has an event unless the resource is gone.
type change struct {
	record  persistence.RecordChange
	subject journal.Subject
	data    hcp.EventData
}

// compare returns the announcement that is due for a resource, given the record of its last one, which may be zero.
func compare(p patient, record persistence.Record) (_ change, isNews bool) {
	last := announcement{Health: hcp.HealthOK}
	if record.ID != "" {
		_ = json.Unmarshal(record.Body, &last) // A record that cannot be read is replaced.
	}
	now := announcement{p.Health, p.Reason}
	if now == last || isQuiet(p) {
		return change{}, false
	}
	record.Kind, record.ID = recordAnnounced, p.ID
	record.Body, _ = json.Marshal(now) // Strings always encode.
	return change{
		record:  persistence.RecordChange{Record: record, Delete: p.Health == hcp.HealthOK},
		subject: p.Subject,
		data:    hcp.EventData{Name: p.name, OldHealth: last.Health, NewHealth: p.Health, Reason: p.Reason, Message: p.Message},
	}, true
}

// isQuiet reports whether a health gets no event. The owner of a part speaks for it, and a provider's outage must not become
// a notification for each of thousands of resources.
func isQuiet(p patient) bool {
	return p.IsTransient() || p.Project.IsSystem() || p.Health == hcp.HealthUnknown || p.Reason == hcp.ConditionDependencyFailing
}

// announce is fenced by the versions of the records, so that two leaders cannot both emit an event.
func (m *Monitor) announce(ctx context.Context, batch []change) error {
	s := m.server
	w := journal.Writer{Call: hcp.Call{Actor: journal.System}, Now: s.Clock.Now(), NewID: s.IDs.New}
	for _, c := range batch {
		w.Commit.Records = append(w.Commit.Records, c.record)
		if c.subject.ID != "" {
			w.AddEvent(c.subject, hcp.EventHealthChanged, nil, c.data).VM = hcp.VMID(c.subject.ID)
		}
	}
	err := s.Store.Commit(ctx, w.Commit)
	if refusal, isRefused := persistence.RefusalOf(err); isRefused && refusal.Kind == persistence.RefusedVersion {
		return nil
	}
	return err
}

// Measure returns the counts of this node's last survey, unless that is outdated because another node leads by now.
func (m *Monitor) Measure() (samples []metric.Sample) {
	last := m.last.Load()
	if last == nil || m.server.Clock.Mono()-last.at > currentFor {
		return nil
	}
	for s, n := range last.counts {
		labels := []string{s.kind, string(s.Health), s.Reason}
		samples = append(samples, metric.Sample{Family: kind.UnhealthyResources, Value: float64(n), Labels: labels})
	}
	return samples
}
