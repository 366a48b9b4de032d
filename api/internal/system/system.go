package api

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
)

// engineShared is the engine that several nodes can share.
const engineShared = "postgresql"

// system is one read of all that the status is judged by.
type system struct {
	nodes       []v1.Node
	clusters    []v1.ClusterStatus
	knowsOwners bool       // an empty owner means that there is none
	left        []leftover // jobs whose residue is still there
	overdue     []hcp.Job  // jobs that nobody has taken up in time
	freezes     hcp.Freezes
	copied      []hcp.Cluster  // that have copies of VMs
	infra       []v1.Attention // about degraded clusters, full zones and missing images
	store       []v1.Attention // about a database that rejects writes
	metering    []v1.Attention // about a meter that is behind
	halted      []v1.Attention // from inventory scans: VMs that should run but do not, and scans that fail
	unsealed    *time.Time     // since when no row of the audit log gets its seal; nil: they do

	members      []persistence.Member
	installation hcp.Installation
}

func (s *Server) systemStatus(c *call) (answer, error) {
	status, err := s.readStatus(c)
	if err != nil {
		return answer{}, err
	}
	return ok(status)
}

// Status returns what GET /v1/ops/system reports, for the metrics. It also returns the number of
// jobs of each kind behind the reason jobs_need_attention.
func (s *Server) Status(ctx context.Context) (v1.SystemStatus, map[hcp.JobKind]int, error) {
	status, err := s.readStatus(&call{ctx: ctx})
	if err != nil {
		return status, nil, err
	}
	left, err := s.left.get(ctx, s)
	kinds := map[hcp.JobKind]int{}
	for _, k := range s.Kinds {
		for _, job := range k.JobKinds() {
			kinds[job] = 0 // The metrics know only the kinds of VM jobs.
		}
	}
	for _, l := range left {
		kinds[l.job.Kind]++
	}
	return status, kinds, err
}

// readStatus uses only the context of the call.
func (s *Server) readStatus(c *call) (none v1.SystemStatus, err error) {
	generation, err := s.Store.Generation(c.ctx)
	if err != nil {
		return none, err
	}
	sys, err := s.readSystem(c.ctx)
	if err != nil {
		return none, err
	}
	jobs, err := s.Store.CountJobs(c.ctx)
	if err != nil {
		return none, err
	}
	if sys.left, err = s.left.get(c.ctx, s); err != nil {
		return none, err
	}
	if sys.overdue, err = s.overdueJobs(c.ctx); err != nil {
		return none, err
	}
	if sys.freezes, err = s.catalog.StandingFreezes(c.ctx); err != nil {
		return none, err
	}
	if sys.infra, err = s.infraTrouble(c.ctx); err != nil {
		return none, err
	}
	notifications, err := s.Notifier.Attention(c.ctx)
	if err != nil {
		return none, err
	}
	providers, err := s.providerTrouble(c.ctx)
	if err != nil {
		return none, err
	}
	withheld, err := s.withheldTrouble(c.ctx)
	if err != nil {
		return none, err
	}
	orphanBuckets, err := s.orphanBucketTrouble(c.ctx)
	if err != nil {
		return none, err
	}
	lostBuckets, err := s.lostBucketTrouble(c.ctx)
	if err != nil {
		return none, err
	}
	providers = slices.Concat(providers, withheld, orphanBuckets, lostBuckets)
	sys.infra = slices.Concat(providers, sys.infra, notifications)
	backups, err := s.backups(c).Attention(c.ctx)
	if err != nil {
		return none, err
	}
	sys.infra = append(sys.infra, backups...)
	if sys.installation, _, err = persistence.ReadInstallation(c.ctx, s.Store); err != nil {
		return none, err
	}
	sys.infra = slices.Concat(sys.infra, s.vmMetricsTrouble(c.ctx, sys.clusters))
	if sys.metering, err = s.meteringTrouble(c.ctx, sys.freezes); err != nil {
		return none, err
	}
	sys.unsealed = s.sealing.stuck()
	sys.store = s.storeTrouble(c.ctx)
	if s.EventBusAttention != nil {
		sys.infra = slices.Concat(sys.infra, s.EventBusAttention())
	}
	out := v1.SystemStatus{Health: v1.HealthOK, Version: s.Version, Node: s.self(), Mode: v1.ModeSingle, Engine: s.engine(),
		Generation: generation, Clusters: sys.clusters, Jobs: jobs, Attention: sys.attention()}
	if out.Engine == engineShared {
		out.Mode = v1.ModeShared
	}
	out.Installation, out.Formats = sys.installation.ID, sys.formats(s.Kinds.Formats(), out.Mode)
	if out.Jobs == nil {
		out.Jobs = map[hcp.JobKind]map[hcp.JobState]int{}
	}
	if len(out.Attention) > 0 {
		out.Health = out.Attention[0].Severity
	}
	for _, n := range sys.nodes {
		switch {
		case n.State == v1.NodeActive:
			out.Nodes.Active++
		case n.State == v1.NodeLate:
			out.Nodes.Late++
		case isMissed(n):
			out.Nodes.Gone++
		}
	}
	return out, nil
}

// listNodes lists by name, page by page as every list that can grow.
func (s *Server) listNodes(c *call) (answer, error) {
	filter := c.filter()
	page, err := c.page(filter)
	if err != nil {
		return answer{}, err
	}
	sys, err := s.readSystem(c.ctx)
	if err != nil {
		return answer{}, err
	}
	rows := sys.nodes
	if page.After != nil {
		after := slices.IndexFunc(rows, func(n v1.Node) bool { return n.Name > page.After.ID })
		if after < 0 {
			after = len(rows)
		}
		rows = rows[after:]
	}
	rows = rows[:min(len(rows), page.Limit)]
	return paged(c, filter, rows, page.Limit, func(n v1.Node) persistence.Position { return persistence.Position{ID: n.Name} },
		func(n v1.Node) v1.Node { return n })
}

func (s *Server) engine() string {
	if s.Engine == "" {
		return "sqlite"
	}
	return s.Engine
}

func (s *Server) self() string {
	if s.Nodes == nil {
		return ""
	}
	return s.Nodes.Self()
}

// readSystem reads nodes and clusters, and who owns what.
func (s *Server) readSystem(ctx context.Context) (*system, error) {
	members, err := s.Store.ListMembers(ctx)
	if err != nil {
		return nil, err
	}
	states, err := s.Store.ListClusters(ctx)
	if err != nil {
		return nil, err
	}
	reach, err := s.Store.Reachability(ctx)
	if err != nil {
		return nil, err
	}
	sys := &system{nodes: make([]v1.Node, 0, len(members)), clusters: make([]v1.ClusterStatus, 0, len(states)),
		knowsOwners: s.Nodes != nil, members: members}
	owned := map[string][]string{}
	for _, st := range states {
		cl := v1.ClusterStatus{ID: st.Cluster.ID, Name: st.Cluster.Name, Driver: st.Cluster.Driver, Maintenance: st.Cluster.Maintenance,
			Holder: st.Holder.Node, Override: activeOverride(st.Cluster, members)}
		if s.Nodes != nil {
			cl.Owner = s.Nodes.Owner(cl.ID)
			owned[cl.Owner] = append(owned[cl.Owner], cl.Name)
		}
		sys.halted = append(sys.halted, haltedVMs(st.Cluster)...)
		if reach[cl.ID].Reachable {
			sys.halted = append(sys.halted, staleInventory(st.Cluster, s.Clock.Now())...)
		}
		sys.halted = append(sys.halted, orphanVolumeTrouble(st.Cluster)...)
		if len(st.Cluster.Copied) > 0 {
			sys.copied = append(sys.copied, st.Cluster)
		}
		if r, known := reach[cl.ID]; known {
			cl.Reachability = &r
		}
		sys.clusters = append(sys.clusters, cl)
	}
	for _, m := range members {
		n := nodeView(m)
		n.IsThis = !m.Gone && m.Node == s.self()
		if !m.Gone && len(owned[m.Node]) > 0 {
			n.Clusters = owned[m.Node]
		}
		if !m.Gone {
			n.UnreachableClusters = sys.unreachableClusters(m.Node)
		}
		sys.nodes = append(sys.nodes, n)
	}
	// Pages go by this order; a database's collation may have another.
	slices.SortFunc(sys.nodes, func(a, b v1.Node) int { return strings.Compare(a.Name, b.Name) })
	return sys, nil
}

// nodeView judges a row by the database's durations alone.
func nodeView(m persistence.Member) v1.Node {
	n := v1.Node{Name: m.Node, State: v1.NodeActive, Version: m.Version, Incarnation: m.Incarnation, Hears: m.Hears, Clusters: []string{},
		PeerAddress: m.PeerAddr, JoinedAt: m.JoinedAt, RenewedAt: m.RenewedAt}
	if m.Gone {
		n.State, n.Hears, n.GoneReason = v1.NodeGone, false, string(m.Why)
		return n
	}
	ttl := m.SinceRenewal + m.LeaseLeft
	if ttl < time.Millisecond { // none was asked for
		return n
	}
	since, left := m.SinceRenewal.Milliseconds(), m.LeaseLeft.Milliseconds()
	n.SinceRenewalMS, n.LeaseLeftMS = &since, &left
	if m.SinceRenewal > ttl/2 {
		n.State = v1.NodeLate
	}
	return n
}

// isMissed reports whether the node is gone and did not leave by itself.
func isMissed(n v1.Node) bool {
	return n.State == v1.NodeGone && n.GoneReason != string(persistence.GoneLeft)
}

// leftover is a job that needs attention, and what it left is still there.
type leftover struct {
	job  hcp.Job
	name string // of its VM or resource
}

// mostLooks bounds how many rows the status looks at one by one.
const mostLooks = 50

// maxLeftoverJobs bounds the search for leftovers. A job keeps its state after its leftovers are
// removed, so the bound must be high enough that such jobs do not hide an older one.
const maxLeftoverJobs = 1000

// leftoverTTL is how old the list of leftovers may be: no index has it, and with
// many jobs it takes a while to find that there are none.
const leftoverTTL = 10 * time.Second

// leftovers remembers the last look for jobs that need attention.
type leftovers struct {
	mu    sync.Mutex
	until time.Time
	last  []leftover
}

func (l *leftovers) get(ctx context.Context, s *Server) ([]leftover, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := clock.WithoutSteps(s.Clock).Now()
	if now.Before(l.until) {
		return l.last, nil
	}
	list, err := s.findLeftovers(ctx)
	if err != nil {
		return nil, err
	}
	l.last, l.until = list, now.Add(leftoverTTL)
	return list, nil
}

// findLeftovers finds jobs that need attention. It counts while its VM carries the
// condition: one of a VM that is gone keeps nobody busy.
func (s *Server) findLeftovers(ctx context.Context) ([]leftover, error) {
	jobs, err := s.Store.ListJobs(ctx, persistence.JobFilter{State: hcp.JobNeedsAttention, Page: persistence.Page{Limit: maxLeftoverJobs}})
	if err != nil {
		return nil, err
	}
	var out []leftover
	seen := map[hcp.VMID]bool{}
	for _, j := range jobs {
		if seen[j.VM] {
			continue
		}
		name, isLeft, err := s.hasLeftovers(ctx, j)
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return nil, err
		}
		if seen[j.VM] = isLeft || j.Kind.TargetKind() == targetVMs; isLeft { // A VM's conditions cover all of its jobs.
			out = append(out, leftover{j, name})
		}
	}
	return out, nil
}

// hasLeftovers reports whether a job that needed attention still does, and the current name of its target.
func (s *Server) hasLeftovers(ctx context.Context, j hcp.Job) (name string, isLeft bool, err error) {
	if k, isResource := s.Kinds.OfID(string(j.VM)); isResource {
		found, err := persistence.ResourcesOf(s.Store).GetResource(ctx, j.Project, k.Name, string(j.VM))
		return found.Resource.Name, err == nil && j.Abandoned == nil, err
	}
	k, err := s.Store.GetVM(ctx, "", string(j.VM))
	return k.VM.Name, slices.ContainsFunc(k.VM.Conditions, func(c hcp.Condition) bool { return c.Type == "residue" || c.Type == "leftover" }), err
}

// patience is how long a job may be due before nobody seems to be at it; owners
// look every few seconds.
const patience = 30 * time.Second

// overdueJobs finds jobs that should have gone on: their pause is over, or their
// deadline, and nobody has taken them up.
func (s *Server) overdueJobs(ctx context.Context) ([]hcp.Job, error) {
	before := s.Clock.Now().Add(-patience)
	due, err := s.Store.DueJobs(ctx, before, persistence.DueJob{}, mostLooks)
	if err != nil {
		return nil, err
	}
	var out []hcp.Job
	for _, d := range due {
		j, err := s.Store.GetJob(ctx, "", d.Job)
		if hcp.IsCode(err, hcp.CodeNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		waits := j.State == hcp.JobWaiting && j.NextAttemptAt.Before(before)
		late := j.Phase == hcp.PhaseForward && !j.Deadline.IsZero() && j.Deadline.Before(before)
		if !j.State.Final() && (waits || late) {
			out = append(out, j)
		}
	}
	return out, nil
}
