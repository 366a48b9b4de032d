package guest

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// The states of a member.
const statePrimary, stateSecondary, stateRecovering, stateCopying = 1, 2, 3, 5

// maxLag exceeds the time between the writes of an idle primary, which is up to 20 seconds.
const maxLag = 30 * time.Second

// sight is what the server has said last. Its methods do no I/O.
type sight struct {
	at        time.Duration
	committed watermark // by a majority
	durable   watermark // on this member's volume
	isEmpty   bool      // It is in no replica set.
	server    serverStatus
	set       setStatus
	databases []string
}

// watermark is a position, and since when the member has had it in its present state.
type watermark struct {
	position
	since time.Duration
}

type serverStatus struct {
	Version     string
	Connections struct{ Current, Available int64 }
	Opcounters  struct{ Insert, Query, Update, Delete int64 }
}

type setStatus struct {
	Term       int64
	OwnState   int `bson:"myState"`
	Members    []node
	IsTooStale bool `bson:"tooStale"` // No member has the log that this one needs.
	Optimes    struct {
		Committed position `bson:"lastCommittedOpTime"`
		Durable   position `bson:"durableOpTime"`
	}
	InitialSync struct {
		Bytes int64 `bson:"approxTotalBytesCopied"`
	} `bson:"initialSyncStatus"`
}

type node struct {
	Host    string `bson:"name"`
	Health  float64
	State   int
	Applied time.Time `bson:"optimeDate"`
	Durable position  `bson:"optimeDurable"`
}

func (n node) name() string {
	name, _, _ := strings.Cut(n.Host, ":")
	return name
}

// Inspect implements member.Engine. One slow answer does not move a virtual IP.
func (e *engine) Inspect(ctx context.Context, s *member.Spec) member.State {
	if e.server() == nil {
		return member.State{}
	}
	if member.IsAbsent(member.DataDir) {
		e.last = sight{isEmpty: true}
		return e.last.state(s)
	}
	now := e.clk.Mono()
	seen, err := e.look(ctx)
	if err == nil || e.clk.Mono()-e.last.at > electionTimeout {
		e.last = seen.after(e.last, now)
	}
	state := e.last.state(s)
	if err != nil {
		state.IsReady, state.Metrics = false, nil
	}
	if !e.isUnlocked.Load() {
		e.chores.Start(ctx, "unlock", time.Second, e.releaseForgottenLock)
	}
	if seen.set.IsTooStale {
		e.chores.Start(ctx, "copy again", 10*time.Second, func(ctx context.Context) error { return e.copyAgain(ctx, s) })
	}
	if state.IsReady {
		e.chores.Start(ctx, "size oplog", time.Minute, func(ctx context.Context) error { return e.sizeOplog(ctx, s) })
	}
	return state
}

func (e *engine) look(ctx context.Context) (seen sight, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	err = e.run(ctx, command("replSetGetStatus", 1), &seen.set)
	if seen.isEmpty = hasCode(err, codeNotYetInitialized); err == nil || seen.isEmpty {
		err = e.run(ctx, command("serverStatus", 1, "wiredTiger", 0, "metrics", 0, "tcmalloc", 0, "locks", 0), &seen.server)
	}
	if err != nil {
		return sight{}, err
	}
	seen.databases = e.last.databases
	if seen.first(statePrimary).Host != "" {
		if names, err := e.server().ListDatabaseNames(ctx, object{}); err == nil { // It may wait for a lock.
			seen.databases = names
		}
	}
	return seen, nil
}

// sizeOplog follows the volume. A running server accepts no less than 990 MiB.
func (e *engine) sizeOplog(ctx context.Context, s *member.Spec) error {
	var stats struct {
		MaxSize int64 `bson:"maxSize"`
	}
	size := oplogMiB(s.Machine)
	if err := runIn(ctx, e.server().Database("local"), command("collStats", "oplog.rs"), &stats); err != nil {
		return err
	}
	if size < 990 || stats.MaxSize>>20 >= size {
		return nil
	}
	return e.run(ctx, command("replSetResizeOplog", 1, "size", float64(size)), nil)
}

// after dates a sight, and the positions that have moved since the previous one.
func (v sight) after(previous sight, now time.Duration) sight {
	follow := func(old watermark, current position) watermark {
		if current == old.position && v.set.OwnState == previous.set.OwnState {
			return old
		}
		return watermark{current, now}
	}
	v.at = now
	v.committed, v.durable = follow(previous.committed, v.set.Optimes.Committed), follow(previous.durable, v.set.Optimes.Durable)
	return v
}

// waitingCommits returns the condition of a primary whose commits wait. The heartbeats do not show a member whose volume hangs.
func (v sight) waitingCommits(s *member.Spec) []protocol.Condition {
	waiting := func(reason, message string) []protocol.Condition {
		return []protocol.Condition{{Type: "commits_waiting", Reason: reason, Message: message}}
	}
	switch {
	case s.IsSynchronous && v.first(stateSecondary).Host == "":
		return waiting("no_synchronous_replica", "commits wait until a replica is available")
	case v.at-v.durable.since > maxLag:
		return waiting("storage_stalled", "the primary cannot write to its data volume, so commits may wait")
	case s.IsSynchronous && v.at-v.committed.since > maxLag:
		return waiting("no_synchronous_replica", "commits wait, because no replica confirms them")
	}
	return nil
}

// first is zero if no member that answers is in that state.
func (v sight) first(state int) node {
	if i := slices.IndexFunc(v.set.Members, func(n node) bool { return n.Health > 0 && n.State == state }); i >= 0 {
		return v.set.Members[i]
	}
	return node{}
}

// reader is the first replica that is not far behind, or else the primary.
func (v sight) reader() node {
	primary := v.first(statePrimary)
	for _, n := range v.set.Members {
		if n.Health > 0 && n.State == stateSecondary && primary.Applied.Sub(n.Applied) <= maxLag {
			return n
		}
	}
	return primary
}

func (v sight) state(s *member.Spec) member.State {
	state := member.State{Version: v.server.Version, Metrics: v.metrics()}
	var self node
	var lost []string
	for _, n := range v.set.Members {
		if n.name() == s.Member {
			self = n
		} else if n.Health == 0 {
			lost = append(lost, n.name())
		}
	}
	hasQuorum := self.Host != "" && 2*len(lost) < len(v.set.Members)
	primary := v.first(statePrimary)
	stored := time.Unix(int64(v.set.Optimes.Durable.Time.T), 0) // A replica applies the log in memory while its volume hangs.
	lag := max(primary.Applied.Sub(self.Applied), primary.Applied.Sub(stored), 0)
	var waiting []protocol.Condition
	switch {
	case self.State == statePrimary:
		waiting = v.waitingCommits(s)
		state.Term, state.IsReady = strconv.FormatInt(v.set.Term, 10), hasQuorum && waiting == nil
		state.VirtualIPs, state.Databases = []string{contract.PrimaryIP}, v.logicalDatabases(s)
	case self.State == stateSecondary && primary.Host != "":
		state.IsReady = lag <= maxLag
		state.IsSynchronous = state.IsReady && s.IsSynchronous
		state.Metrics[contract.MetricLagSeconds] = int64(lag.Seconds())
	}
	if progress := max(v.set.InitialSync.Bytes, self.Applied.Unix()); progress > 0 && lag > maxLag {
		state.Metrics[protocol.MetricProgress] = progress
	}
	if hasQuorum {
		state.Unreachable = lost
		if v.reader().Host == self.Host {
			state.VirtualIPs = append(state.VirtualIPs, contract.ReadIP)
		}
	}
	switch {
	case s.MayInitialize:
	case v.isEmpty:
		state.Conditions = []protocol.Condition{member.NoData()}
	case self.Host != "" && !hasQuorum:
		state.Conditions = []protocol.Condition{
			{Type: "no_quorum", Reason: "members_unreachable", Message: "this member cannot reach a majority of the members"},
		}
	default:
		state.Conditions = waiting
	}
	return state
}

// logicalDatabases includes the listed ones, which MongoDB knows only once they have a collection.
func (v sight) logicalDatabases(s *member.Spec) []string {
	names := slices.AppendSeq(slices.Clone(v.databases), maps.Keys(s.Databases))
	names = slices.DeleteFunc(names, func(name string) bool { return name == "admin" || name == "config" || name == "local" })
	slices.Sort(names)
	names = slices.Compact(names)
	const fitting = 250 // in a report
	return names[:min(len(names), fitting)]
}

func (v sight) metrics() map[string]int64 {
	if v.server.Version == "" {
		return map[string]int64{}
	}
	connections, operations := v.server.Connections, v.server.Opcounters
	return map[string]int64{
		"connections":        connections.Current,
		"usable_connections": connections.Current + connections.Available,
		"inserts_total":      operations.Insert,
		"queries_total":      operations.Query,
		"updates_total":      operations.Update,
		"deletes_total":      operations.Delete,
	}
}
