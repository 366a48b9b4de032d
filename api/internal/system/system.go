package system

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/api/internal/jobs"
	"github.com/lotuscloud/hcp/api/internal/vms"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/rest"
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
	hasEventBus  bool
}

func (s *Handlers) systemStatus(c *rest.Call) (rest.Answer, error) {
	status, err := s.readStatus(c)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(status)
}

// Status returns what GET /v1/ops/system reports, for the metrics. It also returns the number of
// jobs of each kind behind the reason jobs_need_attention.
func (s *Handlers) Status(ctx context.Context) (v1.SystemStatus, map[hcp.JobKind]int, error) {
	status, err := s.readStatus(&rest.Call{Ctx: ctx})
	if err != nil {
		return status, nil, err
	}
	left, err := s.left.get(ctx, s.Server)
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
func (s *Handlers) readStatus(c *rest.Call) (none v1.SystemStatus, err error) {
	generation, err := s.Store.Generation(c.Ctx)
	if err != nil {
		return none, err
	}
	sys, err := readSystem(s.Server, c.Ctx)
	if err != nil {
		return none, err
	}
	jobs, err := s.Store.CountJobs(c.Ctx)
	if err != nil {
		return none, err
	}
	if sys.left, err = s.left.get(c.Ctx, s.Server); err != nil {
		return none, err
	}
	if sys.overdue, err = overdueJobs(s.Server, c.Ctx); err != nil {
		return none, err
	}
	if sys.freezes, err = s.Catalog.StandingFreezes(c.Ctx); err != nil {
		return none, err
	}
	if sys.infra, err = infraTrouble(s.Server, c.Ctx); err != nil {
		return none, err
	}
	providers, err := s.Attention(c.Ctx, rest.RankProvider)
	if err != nil {
		return none, err
	}
	services, err := s.Attention(c.Ctx, rest.RankService)
	if err != nil {
		return none, err
	}
	sys.infra = slices.Concat(providers, sys.infra, services)
	if sys.installation, _, err = persistence.ReadInstallation(c.Ctx, s.Store); err != nil {
		return none, err
	}
	imageFiles, err := sys.imageFileTrouble(c.Ctx, s.Server)
	if err != nil {
		return none, err
	}
	sys.infra = slices.Concat(sys.infra, imageFiles, vms.MetricsTrouble(s.Server, c.Ctx, sys.clusters))
	if sys.metering, err = s.Attention(c.Ctx, rest.RankAccounting); err != nil {
		return none, err
	}
	sys.unsealed = s.Sealing.Stuck()
	sys.store = slices.Concat(storeTrouble(s.Server, c.Ctx), replicationTrouble(c.Ctx, s.Store))
	sys.hasEventBus = s.EventConsumers != nil
	if s.EventBusAttention != nil {
		sys.infra = slices.Concat(sys.infra, s.EventBusAttention())
	}
	out := v1.SystemStatus{Health: v1.HealthOK, Version: s.Version, Node: s.Self(), Mode: v1.ModeSingle, Engine: engine(s.Server),
		Generation: generation, Clusters: sys.clusters, Jobs: jobs, Attention: sys.attention()}
	if out.Engine == engineShared {
		out.Mode = v1.ModeShared
	}
	out.Installation, out.Formats = sys.installation.ID, sys.formats(s.Kinds.Formats(), out.Mode)
	if out.NextStep, err = s.nextStep(c.Ctx, sys.freezes.Observing() != nil, out.Attention); err != nil {
		return none, err
	}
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
func listNodes(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	filter := c.Filter()
	page, err := c.Page(filter)
	if err != nil {
		return rest.Answer{}, err
	}
	sys, err := readSystem(s, c.Ctx)
	if err != nil {
		return rest.Answer{}, err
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
	return rest.Paged(c, filter, rows, page.Limit, func(n v1.Node) persistence.Position { return persistence.Position{ID: n.Name} },
		func(n v1.Node) v1.Node { return n })
}

func engine(s *rest.Server) string {
	if s.Engine == "" {
		return "sqlite"
	}
	return s.Engine
}

// readSystem reads nodes and clusters, and who owns what.
func readSystem(s *rest.Server, ctx context.Context) (*system, error) {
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
		for _, area := range s.Areas {
			if area.CheckCluster != nil {
				sys.halted = append(sys.halted, area.CheckCluster(st.Cluster)...)
			}
		}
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
		n.IsThis = !m.Gone && m.Node == s.Self()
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
		PeerAddress: m.PeerAddr, JoinedAt: m.JoinedAt, RenewedAt: m.RenewedAt, Zone: m.Zone}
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

func (l *leftovers) get(ctx context.Context, s *rest.Server) ([]leftover, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := clock.WithoutSteps(s.Clock).Now()
	if now.Before(l.until) {
		return l.last, nil
	}
	list, err := findLeftovers(s, ctx)
	if err != nil {
		return nil, err
	}
	l.last, l.until = list, now.Add(leftoverTTL)
	return list, nil
}

// findLeftovers finds jobs that need attention. It counts while its VM carries the
// condition: one of a VM that is gone keeps nobody busy.
func findLeftovers(s *rest.Server, ctx context.Context) ([]leftover, error) {
	stuck, err := s.Store.ListJobs(ctx, persistence.JobFilter{State: hcp.JobNeedsAttention, Page: persistence.Page{Limit: maxLeftoverJobs}})
	if err != nil {
		return nil, err
	}
	var out []leftover
	seen := map[hcp.VMID]bool{}
	for _, j := range stuck {
		if seen[j.VM] {
			continue
		}
		name, isLeft, err := hasLeftovers(s, ctx, j)
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return nil, err
		}
		if seen[j.VM] = isLeft || j.Kind.TargetKind() == jobs.TargetVMs; isLeft { // A VM's conditions cover all of its jobs.
			out = append(out, leftover{j, name})
		}
	}
	return out, nil
}

// hasLeftovers reports whether a job that needed attention still does, and the current name of its target.
func hasLeftovers(s *rest.Server, ctx context.Context, j hcp.Job) (name string, isLeft bool, err error) {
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
func overdueJobs(s *rest.Server, ctx context.Context) ([]hcp.Job, error) {
	before := s.Clock.Now().Add(-patience)
	due, err := s.Store.DueJobs(ctx, before, persistence.DueJob{}, rest.MostLooks)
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

func getNode(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	sys, err := readSystem(s, c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.First(sys.nodes, "node", func(n v1.Node) bool { return n.Name == c.Params["node"] })
}
