package guest

import (
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

const (
	// isolationTime outlasts an election in etcd, and ends before the replicas give up on a silent primary.
	isolationTime = 6 * time.Second
	// stepDownTime is how long Vitess has to demote a deposed primary.
	stepDownTime = 15 * time.Second
	// A replica is ready, or gets the read endpoint, only while it lags by at most so many seconds.
	maxReadyLag, maxServingLag = 5, 30
	// retryTime is how long vtorc may restart replication at a transaction that fails.
	retryTime = time.Minute
	// pauseTime outlasts any call in which Vitess stops replication and starts it again.
	pauseTime = 10 * time.Second
)

// view is all that is known at one moment. Its methods do no I/O, and what it refers to is never modified.
type view struct {
	spec     *member.Spec // the newest whose files are written
	topology topology
	server   server
	gate     gate

	now        time.Duration
	lostAt     time.Duration // since when no majority has answered; topology is an earlier answer unless this is now
	rightfulAt time.Duration // when the member last was not deposed
	followedAt time.Duration // when the member last was not missing the commits of a primary
	watchedAt  time.Duration // when vtorc last answered, or was not expected to
	appliedAt  time.Duration // when the applier last ran, or had no relay log
	failure    failure

	isEmpty         bool // the volume
	isSlow          bool // server and isTabletServing are earlier answers
	isTabletServing bool
	isGateKnown     bool
	hasTendedGate   bool
	hasSteppedAside bool
	loss            string // describes the last commits that a failover has lost
	// stalledTerm is set while the replicas wait for this primary, which has lost its volume in that term.
	stalledTerm string
	// comparedTerm is the last in which this replica was found to have no transaction that the primary lacks.
	comparedTerm string
}

// failure is an error of a replica that has applied nothing since. MySQL forgets it whenever vtorc restarts replication.
type failure struct {
	code     int64
	since    time.Duration
	executed string
}

// withTimes notes what holds now, for the decisions that depend on how long it has not.
func (v view) withTimes() view {
	if !v.isDeposed() {
		v.rightfulAt = v.now
	}
	if v.server.executed != v.failure.executed {
		v.failure = failure{}
	}
	if v.server.applyError != 0 && v.failure.code == 0 {
		v.failure = failure{code: v.server.applyError, since: v.now, executed: v.server.executed}
	}
	if v.watchedAt == 0 || v.server.version == "" || v.isIsolated() {
		v.watchedAt = v.now
	}
	if v.server.isApplying || !v.server.hasRelayLog || v.appliedAt == 0 {
		v.appliedAt = v.now
	}
	isPrimaryWriting := v.hasOtherPrimary() && v.topology.ranks[v.topology.primary] == writerRank
	isCurrent := v.isFollowing() && !v.isSlow && v.failure.code == 0
	if isCurrent || !isPrimaryWriting || v.followedAt == 0 || v.server.version == "" {
		v.followedAt = v.now
	}
	return v
}

// isStale is needed because MySQL reports no lag while replication is stopped.
func (v view) isStale() bool { return v.now-v.followedAt > maxServingLag*time.Second }

// isStuck is false on a full volume, where a copy would fail too.
func (v view) isStuck() bool {
	return v.server.applyError != 0 && v.failure.code != 0 && v.now-v.failure.since > retryTime && !v.spec.IsNearlyFull
}

func (v view) isApplierAbandoned() bool {
	return v.hasOtherPrimary() && !v.isSlow && v.now-v.appliedAt > pauseTime
}

// isStranded reports whether this is a primary that has long been unable to serve, although its replicas may still follow it.
func (v view) isStranded() bool {
	return !v.spec.IsSingle() && v.topology.primary == v.spec.Member && v.server.version != "" && v.now-v.lostAt > stallTime
}

func (v view) isAwaitedInVain() bool {
	return v.isEmpty && v.isElected() && v.stalledTerm != "" && v.stalledTerm == v.topology.term
}

// mayAbdicate reports whether replicas that have restarted may replace this primary. A restart drops the relay log, which
// can have the last copy of an acknowledged commit, so that needs an owner who accepts lost commits.
func (v view) mayAbdicate() bool { return v.isAwaitedInVain() && !v.spec.IsSynchronous }

func (v view) isIsolated() bool {
	return v.topology.ranks == nil || v.now-v.lostAt > isolationTime && !v.spec.IsSingle()
}

func (v view) isElected() bool { return !v.isIsolated() && v.topology.primary == v.spec.Member }

func (v view) isPrimary() bool { return v.isElected() && v.server.isWritable }

func (v view) hasOtherPrimary() bool {
	return !v.isIsolated() && v.topology.primary != "" && !v.isElected()
}

func (v view) isDeposed() bool { return v.hasOtherPrimary() && v.server.isWritable }

// isReplica stays true while the primary is lost, so that reads continue.
func (v view) isReplica() bool { return v.hasOtherPrimary() && v.comparedTerm != "" }

func (v view) isFollowing() bool {
	return v.server.source == v.topology.primary && v.server.isReceiving && v.server.isApplying
}

// isServing reports whether this replica can have the read endpoint, or be the target of a switchover.
func (v view) isServing() bool {
	isOpen := v.isReplica() && v.gate.tabletType == replicaTablet
	if !v.hasTendedGate { // A new agent continues what the last one announced.
		isOpen = v.topology.ranks[v.spec.Member] > 0
	}
	return isOpen && v.isTabletServing && v.server.lag <= maxServingLag && !v.isStale()
}

func (v view) lacksReplica() bool {
	return v.server.awaitsReplica && v.server.connectedReplicas == 0
}

func (v view) wantedGate() gate {
	g := gate{certificate: member.Digest(v.spec.TLS.Certificate), access: accessOf(v.spec)}
	if v.server.generation > v.spec.Generation {
		g.access = v.server.access
	}
	var a access
	switch err := json.Unmarshal([]byte(g.access), &a); {
	case err != nil || a.IsClosed:
		return gate{}
	case v.isPrimary():
		g.tabletType = primaryTablet
	case v.isReplica():
		g.tabletType = replicaTablet
	default:
		return gate{}
	}
	return g
}

// isGateRight is also true while a new agent does not know enough to disturb the clients.
func (v view) isGateRight() bool {
	isUndecided := v.now == 0 || !v.hasTendedGate && v.hasOtherPrimary() && v.isFollowing() && v.comparedTerm == ""
	return isUndecided || v.isGateKnown && v.gate == v.wantedGate()
}

func (v view) isReady() bool {
	if v.isSlow || !v.isTabletServing || v.gate.tabletType != v.wantedGate().tabletType {
		return false
	}
	isSynchronous := v.topology.durability == synchronous
	if v.isPrimary() {
		return v.server.awaitsReplica == isSynchronous && !v.lacksReplica()
	}
	_, isPrimaryPresent := v.topology.ranks[v.topology.primary]
	return v.isReplica() && v.comparedTerm == v.topology.term && v.isFollowing() && v.server.lag <= maxReadyLag &&
		isPrimaryPresent && (v.server.isAcknowledging || !isSynchronous)
}

func (v view) state() member.State {
	s := member.State{
		Version:      v.server.version,
		IsReady:      v.isReady(),
		NeedsRestart: v.server.version != "" && v.server.usableConnections != connections(v.spec),
		Databases:    []string{contract.DefaultDatabase},
		Conditions:   v.conditions(),
		Metrics:      v.metrics(),
	}
	s.IsSynchronous = s.IsReady && v.isReplica() && v.topology.durability == synchronous
	if v.isPrimary() {
		s.Term = v.topology.term
	}
	if v.isElected() { // While the primary restarts, its clients should get errors instead of silence.
		s.VirtualIPs = append(s.VirtualIPs, contract.PrimaryIP)
	}
	if v.isIsolated() || v.topology.primary == "" {
		return s
	}
	if v.topology.reader() == v.spec.Member {
		s.VirtualIPs = append(s.VirtualIPs, contract.ReadIP)
	}
	for _, peer := range v.spec.Peers {
		if _, isPresent := v.topology.ranks[peer.Name]; !isPresent && peer.Name != v.spec.Member {
			s.Unreachable = append(s.Unreachable, peer.Name)
		}
	}
	return s
}

func (v view) metrics() map[string]int64 {
	metrics := map[string]int64{}
	if v.isSlow { // An alarm would take the earlier values for current ones.
		return metrics
	}
	maps.Copy(metrics, v.server.metrics)
	if v.hasOtherPrimary() && v.isFollowing() {
		metrics[contract.MetricLagSeconds] = v.server.lag
	}
	if v.server.lag > maxReadyLag {
		metrics[protocol.MetricProgress] = v.server.position
	}
	return metrics
}

func condition(kind, reason, message string) protocol.Condition {
	return protocol.Condition{Type: kind, Reason: reason, Message: message}
}

func (v view) whyStale() string {
	if v.failure.code != 0 {
		return fmt.Sprintf("this replica cannot apply a transaction (MySQL error %d), so it serves no reads", v.failure.code)
	}
	return "this replica receives nothing from the primary, so it serves no reads"
}

func (v view) conditions() (all []protocol.Condition) {
	if v.spec.MayInitialize {
		return nil
	}
	if v.isEmpty && !v.hasOtherPrimary() {
		all = append(all, member.NoData())
	}
	if v.isAwaitedInVain() && !v.mayAbdicate() {
		all = append(all, condition("failover_blocked", "commits_at_risk",
			"the primary lost its volume while a replica restarted, so a failover may lose acknowledged commits; "+
				"to accept that, set durability to asynchronous until the database is available"))
	}
	if v.isIsolated() {
		all = append(all, condition("no_quorum", "etcd_unavailable", "this member cannot reach a majority of the members"))
	}
	if v.isPrimary() && v.lacksReplica() {
		all = append(all, condition("commits_waiting", "no_synchronous_replica", "commits wait until a replica is available"))
	}
	if v.isStale() {
		all = append(all, condition("replication_stopped", "not_following", v.whyStale()))
	}
	if v.now-v.watchedAt > 2*stallTime {
		all = append(all, condition("failover_impaired", "vtorc_down", "vtorc does not run, so this member cannot start a failover"))
	}
	if v.loss != "" {
		all = append(all, condition("commits_lost", "failover", v.loss))
	}
	return all
}
