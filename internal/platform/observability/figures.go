package observability

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// Sources are asked when somebody reads the metrics.
type Sources struct {
	Store    persistence.Store
	Clock    clock.Clock
	Actors   func() map[string]Actors // by type
	Governed func() map[hcp.ClusterID]Governor
	// Members is the number of nodes that this one knows.
	Members func() int
	// Checks runs the checks of /readyz.
	Checks func(context.Context) []Check
	// Status reads the system status.
	Status func(context.Context) (Status, error)
	// EventBus returns nil if the event bus is disabled or its state is unknown. It may be nil.
	EventBus func() *EventBus
	// DroppedLogLines is the number of log lines lost since the start.
	DroppedLogLines func() int64
	// Consoles is how many viewers are at consoles of this node.
	Consoles func() int
	// Certificate is until when that of the API is good; zero: it has none.
	Certificate func() time.Time
}

// Actors are the counts of one type of actor.
type Actors struct{ Active, Quarantined, Activations, Panics, Queued int64 }

// Governor is how this node's governor of a cluster stands.
type Governor struct {
	Waiting int
	AtWork  int
	IsOpen  bool
	SweptAt time.Time
	Drift   map[string]int
}

// figures are the metrics that are read when somebody asks.
func figures() []Metric {
	return []Metric{
		{"hcp_store_commits_total", "counter", "actor state changes committed to the database", nil},
		{"hcp_store_groups_total", "counter", "group commit transactions, each of which is one flush", nil},
		{"hcp_store_refusals_total", "counter", "commits rejected because of a write conflict, exceeded quota or replayed idempotency key", nil},
		{"hcp_lease_epoch_conflicts_total", "counter", "commits rejected because another owner had taken over", nil},
		{"hcp_store_other_flushes_total", "counter", "transactions outside group commit", nil},
		{"hcp_outbox_lag_seconds", "gauge", "age of the oldest unpublished event", nil},
		{"hcp_event_bus_up", "gauge", "1 if the event stream is reachable and accepts events; absent with events.disabled", nil},
		{"hcp_event_bus_lag_events", "gauge", "events that are not yet in the event stream; absent if it cannot be read", nil},
		{"hcp_event_bus_lag_seconds", "gauge", "age of the oldest event that is not yet in the event stream; absent if it cannot be read", nil},
		{"hcp_jobs", "gauge", "unfinished jobs", []string{"kind", "state"}},
		{"hcp_job_oldest_age_seconds", "gauge", "age of the oldest unfinished job", []string{"kind"}},
		{"hcp_cluster_info", "gauge", "name and driver of a cluster; always 1", []string{"cluster", "name", "driver"}},
		{"hcp_provider_up", "gauge", "1 if the cluster is reachable", []string{"cluster"}},
		{"hcp_provider_breaker_open", "gauge", "1 if the cluster's circuit breaker is open", []string{"cluster"}},
		{"hcp_provider_queue", "gauge", "operations queued for a cluster", []string{"cluster"}},
		{"hcp_provider_at_work", "gauge", "operations in progress on a cluster", []string{"cluster"}},
		{"hcp_provider_inventory_age_seconds", "gauge", "time since the start of the cluster's last complete inventory scan, or since the node took the cluster if none is known", []string{"cluster"}},
		{"hcp_service_provider_health", "gauge", "health of a network, DNS, object storage or backup provider: 0 is healthy, 1 is degraded and 2 is failing", []string{"service", "provider"}},
		{"hcp_reconcile_drift", "gauge", "VMs that differ from their desired state, by field", []string{"cluster", "field"}},
		{"hcp_actors", "gauge", "actors in memory", []string{"type"}},
		{"hcp_actors_quarantined", "gauge", "actors quarantined after repeated panics", []string{"type"}},
		{"hcp_actor_activations_total", "counter", "actors loaded into memory", []string{"type"}},
		{"hcp_actor_restarts_total", "counter", "actors restarted after a panic", []string{"type"}},
		{"hcp_actor_mailbox_depth", "gauge", "messages queued in actor mailboxes or being processed", []string{"type"}},
		{"hcp_members", "gauge", "control plane nodes known to this node", nil},
		{"hcp_member_ready", "gauge", "1 if this node is accepting requests, that is, if /readyz returns 200", nil},
		{"hcp_readiness_check", "gauge", "1 if a check of /readyz passes; a failed check that is not required only degrades the node", []string{"check", "required"}},
		{"hcp_status_up", "gauge", "1 if this node could read the system status and the other metrics that come from the database", nil},
		{"hcp_system_health", "gauge", "health in the system status: 0 is ok, 1 is warning and 2 is critical", nil},
		{"hcp_system_attention", "gauge", "nodes, clusters, jobs, VMs or other objects that the system status reports; absent if there are none", []string{"reason", "severity"}},
		{"hcp_jobs_needing_attention", "gauge", "failed jobs whose leftover resources still exist", []string{"kind"}},
		{"hcp_cluster_maintenance", "gauge", "1 if the cluster is in maintenance mode", []string{"cluster"}},
		{"hcp_log_lines_dropped_total", "counter", "log lines lost because stderr was blocked, closed or full", nil},
		{"hcp_console_sessions", "gauge", "console sessions connected to this node", nil},
		{"hcp_certificate_expiry_timestamp_seconds", "gauge", "expiry of the API's TLS certificate as a Unix timestamp; absent without TLS", nil},
	}
}

// Watch adds the figures of a node.
func (o *Observer) Watch(s Sources) {
	r := &reader{Sources: s, families: map[string]family{}}
	for _, m := range append(figures(), o.services.gauges...) {
		kind := prometheus.GaugeValue
		if m.Kind == "counter" {
			kind = prometheus.CounterValue
		}
		r.families[m.Name] = family{prometheus.NewDesc(m.Name, m.Help, m.Labels, nil), kind}
	}
	o.Registry.MustRegister(r)
}

type family struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
}

type reader struct {
	Sources
	families map[string]family
	status   statusCache
}

func (r *reader) Describe(ch chan<- *prometheus.Desc) {
	for _, f := range r.families {
		ch <- f.desc
	}
}

// say is how Collect gives one value.
type say func(name string, value float64, labels ...string)

// Collect leaves out what cannot be read just now: an old value would read as a new one.
func (r *reader) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	say := func(name string, value float64, labels ...string) {
		f := r.families[name]
		ch <- prometheus.MustNewConstMetric(f.desc, f.kind, value, labels...)
	}
	// These run side by side, so that a database that hangs costs one timeout and fails no other check.
	var wg sync.WaitGroup
	var hasStatus bool
	wg.Go(func() { r.readiness(ctx, say) })
	wg.Go(func() { hasStatus = r.systemStatus(say) })
	hasJobs, hasClusters := r.stored(ctx, say), r.clusters(ctx, say)
	hasProviders := r.providers(ctx, say)
	wg.Wait()
	say("hcp_status_up", one(hasStatus && hasJobs && hasClusters && hasProviders))
	for typ, a := range r.Actors() {
		say("hcp_actors", float64(a.Active), typ)
		say("hcp_actors_quarantined", float64(a.Quarantined), typ)
		say("hcp_actor_activations_total", float64(a.Activations), typ)
		say("hcp_actor_restarts_total", float64(a.Panics), typ)
		say("hcp_actor_mailbox_depth", float64(a.Queued), typ)
	}
	r.eventBus(say)
	say("hcp_members", float64(r.Members()))
	say("hcp_log_lines_dropped_total", float64(r.DroppedLogLines()))
	say("hcp_console_sessions", float64(r.Consoles()))
	if until := r.Certificate(); !until.IsZero() {
		say("hcp_certificate_expiry_timestamp_seconds", float64(until.Unix()))
	}
}

// stored reports whether all reads succeeded.
func (r *reader) stored(ctx context.Context, say say) bool {
	s := r.Store.Stats()
	say("hcp_store_commits_total", float64(s.Commits))
	say("hcp_store_groups_total", float64(s.Groups))
	say("hcp_store_refusals_total", float64(s.Refusals))
	say("hcp_lease_epoch_conflicts_total", float64(s.Fenced))
	say("hcp_store_other_flushes_total", float64(s.OtherFlushes))
	since, outboxErr := r.Store.UnpublishedSince(ctx)
	if outboxErr == nil {
		say("hcp_outbox_lag_seconds", r.age(since))
	}
	jobs, countErr := r.Store.CountJobs(ctx)
	if countErr == nil {
		for kind, states := range jobs {
			for state, n := range states {
				say("hcp_jobs", float64(n), string(kind), string(state))
			}
		}
	}
	oldest, oldestErr := r.Store.OldestJobs(ctx)
	if oldestErr == nil {
		for kind, at := range oldest {
			say("hcp_job_oldest_age_seconds", r.age(at), string(kind))
		}
	}
	return outboxErr == nil && countErr == nil && oldestErr == nil
}

// clusters reports whether all reads succeeded.
func (r *reader) clusters(ctx context.Context, say say) bool {
	governed := r.Governed()
	reach, err := r.Store.Reachability(ctx)
	clusters, listErr := r.Store.ListClusters(ctx)
	if err == nil && listErr == nil {
		for _, c := range clusters {
			if c.Cluster.Deleted { // what is known of it stays, and would read as an outage
				continue
			}
			say("hcp_cluster_info", 1, string(c.Cluster.ID), c.Cluster.Name, c.Cluster.Driver)
			say("hcp_provider_up", one(reach[c.Cluster.ID].Reachable), string(c.Cluster.ID))
			say("hcp_cluster_maintenance", one(c.Cluster.Maintenance), string(c.Cluster.ID))
			// Every node reports a stale inventory, so that the series has no gap while the owner changes.
			if governed[c.Cluster.ID].SweptAt.IsZero() && !c.Cluster.StaleSince.IsZero() {
				say("hcp_provider_inventory_age_seconds", r.age(c.Cluster.StaleSince), string(c.Cluster.ID))
			}
		}
	}
	for id, g := range governed {
		say("hcp_provider_breaker_open", one(g.IsOpen), string(id))
		say("hcp_provider_queue", float64(g.Waiting), string(id))
		say("hcp_provider_at_work", float64(g.AtWork), string(id))
		if !g.SweptAt.IsZero() {
			say("hcp_provider_inventory_age_seconds", r.age(g.SweptAt), string(id))
		}
		for field, n := range g.Drift {
			say("hcp_reconcile_drift", float64(n), string(id), field)
		}
	}
	return err == nil && listErr == nil
}

// providers reports whether the read succeeded.
func (r *reader) providers(ctx context.Context, say say) bool {
	providers, err := backend.List(ctx, r.Store)
	if err != nil {
		return false
	}
	for _, p := range providers {
		level := map[backend.State]float64{backend.Degraded: 1, backend.Failing: 2}[p.Health.State]
		say("hcp_service_provider_health", level, string(p.Service), p.Name)
	}
	return true
}

// age is 0 for what is not there.
func (r *reader) age(since time.Time) float64 {
	if since.IsZero() {
		return 0
	}
	return max(r.Clock.Now().Sub(since).Seconds(), 0)
}

func one(is bool) float64 {
	if is {
		return 1
	}
	return 0
}
