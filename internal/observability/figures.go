package observability

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Sources are asked when somebody reads the metrics.
type Sources struct {
	Store    persistence.Store
	Now      func() time.Time
	Actors   func() map[string]Actors // by type
	Governed func() map[hcp.ClusterID]Governor
	// Members is how many nodes count, as this one knows, and whether it is ready itself.
	Members func() (nodes int, isReady bool)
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
		{"hcp_jobs", "gauge", "unfinished jobs", []string{"kind", "state"}},
		{"hcp_job_oldest_age_seconds", "gauge", "age of the oldest unfinished job", []string{"kind"}},
		{"hcp_cluster_info", "gauge", "name and driver of a cluster; always 1", []string{"cluster", "name", "driver"}},
		{"hcp_provider_up", "gauge", "1 if the cluster is reachable", []string{"cluster"}},
		{"hcp_provider_breaker_open", "gauge", "1 if the cluster's circuit breaker is open", []string{"cluster"}},
		{"hcp_provider_queue", "gauge", "operations queued for a cluster", []string{"cluster"}},
		{"hcp_provider_at_work", "gauge", "operations in progress on a cluster", []string{"cluster"}},
		{"hcp_provider_inventory_age_seconds", "gauge", "time since the start of the cluster's last complete inventory scan", []string{"cluster"}},
		{"hcp_reconcile_drift", "gauge", "VMs that differ from their desired state, by field", []string{"cluster", "field"}},
		{"hcp_actors", "gauge", "actors in memory", []string{"type"}},
		{"hcp_actors_quarantined", "gauge", "actors quarantined after repeated panics", []string{"type"}},
		{"hcp_actor_activations_total", "counter", "actors loaded into memory", []string{"type"}},
		{"hcp_actor_restarts_total", "counter", "actors restarted after a panic", []string{"type"}},
		{"hcp_actor_mailbox_depth", "gauge", "messages queued in actor mailboxes or being processed", []string{"type"}},
		{"hcp_members", "gauge", "control plane nodes known to this node", nil},
		{"hcp_member_ready", "gauge", "1 if this node is accepting requests", nil},
		{"hcp_console_sessions", "gauge", "console sessions connected to this node", nil},
		{"hcp_certificate_expiry_timestamp_seconds", "gauge", "expiry of the API's TLS certificate as a Unix timestamp; absent without TLS", nil},
	}
}

// Watch adds the figures of a node.
func (o *Observer) Watch(s Sources) {
	r := &reader{Sources: s, families: map[string]family{}}
	for _, m := range figures() {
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
	r.stored(ctx, say)
	r.clusters(ctx, say)
	for typ, a := range r.Actors() {
		say("hcp_actors", float64(a.Active), typ)
		say("hcp_actors_quarantined", float64(a.Quarantined), typ)
		say("hcp_actor_activations_total", float64(a.Activations), typ)
		say("hcp_actor_restarts_total", float64(a.Panics), typ)
		say("hcp_actor_mailbox_depth", float64(a.Queued), typ)
	}
	nodes, isReady := r.Members()
	say("hcp_members", float64(nodes))
	say("hcp_member_ready", one(isReady))
	say("hcp_console_sessions", float64(r.Consoles()))
	if until := r.Certificate(); !until.IsZero() {
		say("hcp_certificate_expiry_timestamp_seconds", float64(until.Unix()))
	}
}

func (r *reader) stored(ctx context.Context, say say) {
	s := r.Store.Stats()
	say("hcp_store_commits_total", float64(s.Commits))
	say("hcp_store_groups_total", float64(s.Groups))
	say("hcp_store_refusals_total", float64(s.Refusals))
	say("hcp_lease_epoch_conflicts_total", float64(s.Fenced))
	say("hcp_store_other_flushes_total", float64(s.OtherFlushes))
	if since, err := r.Store.UnpublishedSince(ctx); err == nil {
		say("hcp_outbox_lag_seconds", r.age(since))
	}
	if jobs, err := r.Store.CountJobs(ctx); err == nil {
		for kind, states := range jobs {
			for state, n := range states {
				say("hcp_jobs", float64(n), string(kind), string(state))
			}
		}
	}
	if oldest, err := r.Store.OldestJobs(ctx); err == nil {
		for kind, at := range oldest {
			say("hcp_job_oldest_age_seconds", r.age(at), string(kind))
		}
	}
}

func (r *reader) clusters(ctx context.Context, say say) {
	reach, err := r.Store.Reachability(ctx)
	clusters, listErr := r.Store.ListClusters(ctx)
	if err == nil && listErr == nil {
		for _, c := range clusters {
			if c.Cluster.Deleted { // what is known of it stays, and would read as an outage
				continue
			}
			say("hcp_cluster_info", 1, string(c.Cluster.ID), c.Cluster.Name, c.Cluster.Driver)
			say("hcp_provider_up", one(reach[c.Cluster.ID].Reachable), string(c.Cluster.ID))
		}
	}
	for id, g := range r.Governed() {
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
}

// age is 0 for what is not there.
func (r *reader) age(since time.Time) float64 {
	if since.IsZero() {
		return 0
	}
	return max(r.Now().Sub(since).Seconds(), 0)
}

func one(is bool) float64 {
	if is {
		return 1
	}
	return 0
}
