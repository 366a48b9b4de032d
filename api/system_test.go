package api_test

import (
	"context"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// fixedNodes says that one node owns everything.
type fixedNodes struct{ self, owner string }

func (f fixedNodes) Self() string               { return f.self }
func (f fixedNodes) Owner(hcp.ClusterID) string { return f.owner }

// register is a store whose register of nodes a test writes.
type register struct {
	persistence.Store
	rows []persistence.Member
}

func (r register) ListMembers(context.Context) ([]persistence.Member, error) { return r.rows, nil }

func member(name string, change func(*persistence.Member)) persistence.Member {
	m := persistence.Member{Node: name, Incarnation: 3, Hears: true, Version: "v1", PeerAddr: "192.0.2.1:7001", SinceRenewal: 400 * time.Millisecond, LeaseLeft: 2600 * time.Millisecond}
	if change != nil {
		change(&m)
	}
	return m
}

func (w *world) status() v1.SystemStatus {
	w.t.Helper()
	r := w.do("GET", "/v1/ops/system", w.ops, nil)
	if r.status != 200 {
		w.t.Fatalf("answered %d: %s", r.status, r.body)
	}
	var s v1.SystemStatus
	r.into(w.t, &s)
	return s
}

func reasonsOf(s v1.SystemStatus) (out []string) {
	for _, a := range s.Attention {
		if a.Message == "" || a.Hint == "" {
			out = append(out, a.Reason+" without words")
		}
		out = append(out, string(a.Severity)+" "+a.Reason+" "+a.Subject)
	}
	return out
}

func TestAHealthyPlaneHasNothingToSay(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(d *api.Deps) { d.Nodes = fixedNodes{"n1", "n1"} })
	_, err := w.store.Join(t.Context(), persistence.Joining{Node: "n1", Version: "test"})
	must(t, err)
	s := w.status()
	if s.Health != v1.HealthOK || len(s.Attention) != 0 || s.Nodes != (v1.NodeCounts{Active: 1}) || s.Mode != v1.ModeSingle || s.Engine != "sqlite" || s.Node != "n1" {
		t.Errorf("%+v", s)
	}
	if len(s.Clusters) != 1 || s.Clusters[0].Owner != "n1" || !s.Clusters[0].Reachability.Reachable {
		t.Errorf("%+v", s.Clusters)
	}
	var page v1.Page[v1.Node]
	w.do("GET", "/v1/ops/system/nodes", w.ops, nil).into(t, &page)
	if len(page.Items) != 1 {
		t.Fatalf("%+v", page)
	}
	// Without a lease a node is never late, however long it has been up.
	n := page.Items[0]
	if n.Name != "n1" || n.State != v1.NodeActive || !n.IsThis || n.LeaseLeftMS != nil || n.SinceRenewalMS != nil || !slices.Equal(n.Clusters, []string{w.cluster.Name}) {
		t.Errorf("%+v", n)
	}
}

func TestNodesAreJudgedByTheDatabasesDurations(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(d *api.Deps) {
		d.Nodes, d.Engine = fixedNodes{"a", "b"}, "postgresql"
		d.Store = register{d.Store, []persistence.Member{
			member("b", func(m *persistence.Member) { m.Hears, m.Version = false, "v2" }),
			member("c", func(m *persistence.Member) {
				m.SinceRenewal, m.LeaseLeft = 1600*time.Millisecond, 1400*time.Millisecond
			}),
			member("d", func(m *persistence.Member) { m.SinceRenewal, m.LeaseLeft = 9*time.Second, -6*time.Second }),
			member("e", func(m *persistence.Member) { m.Gone, m.Why = true, persistence.GoneEvicted }),
			member("f", func(m *persistence.Member) { m.Gone, m.Why = true, persistence.GoneLeft }),
			member("a", nil), // as another collation may have it
		}}
	})
	var page v1.Page[v1.Node]
	w.do("GET", "/v1/ops/system/nodes", w.ops, nil).into(t, &page)
	want := map[string]v1.NodeState{"a": v1.NodeActive, "b": v1.NodeActive, "c": v1.NodeLate, "d": v1.NodeLate, "e": v1.NodeGone, "f": v1.NodeGone}
	for _, n := range page.Items {
		if n.State != want[n.Name] || n.IsThis != (n.Name == "a") || (n.GoneReason != "") != (n.State == v1.NodeGone) {
			t.Errorf("%+v", n)
		}
		if owns := len(n.Clusters) > 0; owns != (n.Name == "b") {
			t.Errorf("%s owns %v", n.Name, n.Clusters)
		}
	}
	if d := page.Items[3]; *d.LeaseLeftMS != -6000 || *d.SinceRenewalMS != 9000 {
		t.Errorf("%+v", d)
	}
	var names []string
	for next := ""; ; {
		var two v1.Page[v1.Node]
		w.do("GET", "/v1/ops/system/nodes?page_size=2&page_token="+url.QueryEscape(next), w.ops, nil).into(t, &two)
		for _, n := range two.Items {
			names = append(names, n.Name)
		}
		if next = two.NextPageToken; next == "" {
			break
		}
	}
	if !slices.Equal(names, []string{"a", "b", "c", "d", "e", "f"}) {
		t.Errorf("page by page: %v", names)
	}
	s := w.status()
	got := reasonsOf(s)
	// One that left on purpose is not missed; the old version of one that is gone is no skew.
	if !slices.Equal(got, []string{"warning node_deaf b", "warning node_late c", "warning node_late d", "warning node_gone e", "warning version_skew "}) {
		t.Errorf("%q", got)
	}
	if s.Health != v1.HealthWarning || s.Mode != v1.ModeShared || s.Nodes != (v1.NodeCounts{Active: 2, Late: 2, Gone: 1}) {
		t.Errorf("%+v", s)
	}
}

func TestTheStatusNamesWhatIsWrong(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(d *api.Deps) { d.Nodes = fixedNodes{"n1", "n1"} })
	ctx := t.Context()
	reach := func(r hcp.Reachability) {
		r.ChangedAt = w.clock.Now()
		must(t, w.store.PutReachability(ctx, persistence.Governor{Cluster: w.cluster.ID, Epoch: 1}, r))
	}
	for reason, want := range map[string]string{"unreachable": "cluster_unreachable", "auth_failed": "cluster_auth_failed", "forbidden": "cluster_forbidden", "breaker_open": "cluster_unreachable"} {
		reach(hcp.Reachability{Reason: reason})
		if s := w.status(); s.Health != v1.HealthCritical || !slices.Equal(reasonsOf(s), []string{"critical " + want + " " + w.cluster.Name}) || s.Attention[0].Since == nil {
			t.Errorf("%s: %+v", reason, s.Attention)
		}
	}
	reach(hcp.Reachability{Reachable: true, Unreached: []string{"h1"}})
	if s := w.status(); !slices.Equal(reasonsOf(s), []string{"warning hosts_unreachable " + w.cluster.Name}) {
		t.Errorf("%+v", s.Attention)
	}
	reach(hcp.Reachability{Reachable: true})

	// A job that nobody takes up: first it only waits, then its pause is long over.
	stuck := w.created("stuck")
	wait := func(until time.Time) {
		st, err := w.store.LoadVM(ctx, stuck.ResourceID)
		must(t, err)
		job := st.Jobs[0]
		job.State, job.NextAttemptAt, job.Deadline = hcp.JobWaiting, until, w.clock.Now().Add(time.Hour)
		w.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(stuck.ResourceID)}, Epoch: st.Epoch, Seq: st.Seq,
			Jobs: []hcp.Job{job}, Wake: map[hcp.JobID]time.Time{job.ID: until}})
	}
	wait(w.clock.Now())
	if s := w.status(); s.Health != v1.HealthOK || s.Jobs[hcp.JobCreate][hcp.JobWaiting] != 1 {
		t.Errorf("%+v", s)
	}
	wait(w.clock.Now().Add(-time.Minute))
	if s := w.status(); !slices.Equal(reasonsOf(s), []string{"critical jobs_overdue " + string(stuck.JobID)}) {
		t.Errorf("%+v", s.Attention)
	}
	w.finish(stuck)

	// A copy of a VM is for an operator to judge.
	copied := func(vms ...hcp.VMID) {
		st, err := w.store.LoadCluster(ctx, string(w.cluster.ID))
		must(t, err)
		st.Cluster.Copied = vms
		w.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorCluster, ID: string(w.cluster.ID)}, Epoch: st.Epoch, Seq: st.Seq, Cluster: &st.Cluster})
	}
	copied("vm_1")
	if s := w.status(); !slices.Equal(reasonsOf(s), []string{"warning machines_copied " + w.cluster.Name}) {
		t.Errorf("%+v", s.Attention)
	}
	copied()

	// Residue counts while its VM carries it, and no longer.
	left := w.created("left")
	carry := func(conditions ...hcp.Condition) {
		st, err := w.store.LoadVM(ctx, left.ResourceID)
		must(t, err)
		commit := persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(left.ResourceID)}, Epoch: st.Epoch, Seq: st.Seq}
		if len(st.Jobs) > 0 {
			job := st.Jobs[0]
			job.State, job.FinishedAt = hcp.JobNeedsAttention, w.clock.Now()
			commit.Jobs = []hcp.Job{job}
		}
		st.VM.Conditions = conditions
		commit.VM = &st.VM
		w.commit(commit)
		w.clock.move(10 * time.Second) // what was found last is forgotten
	}
	carry(hcp.Condition{Type: "residue", Since: w.clock.Now()})
	if s := w.status(); !slices.Equal(reasonsOf(s), []string{"warning jobs_need_attention " + string(left.ResourceID)}) {
		t.Errorf("%+v", s.Attention)
	}
	carry()
	if s := w.status(); s.Health != v1.HealthOK {
		t.Errorf("%+v", s.Attention)
	}
}

func TestAClusterThatNoNodeOwnsIsCritical(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(d *api.Deps) { d.Nodes = fixedNodes{"n1", ""} })
	if s := w.status(); s.Health != v1.HealthCritical || s.Attention[0].Reason != "cluster_unowned" {
		t.Errorf("%+v", s.Attention)
	}
}
