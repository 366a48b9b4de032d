package guest

import (
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

const (
	// maxLag exceeds a WAL segment, because the primary skips the rest of one whenever it archives.
	maxLag = 32 * mib
	// electionTime is how long etcd may be silent while it elects a leader.
	electionTime = 5 * time.Second
)

// view is all that is known at one moment. Its methods do no I/O.
type view struct {
	state
	observer
	machine              member.Machine
	isEmpty              bool  // the volume
	progress             int64 // changes while WAL is replayed
	isLeaderLost         bool
	backupErr, verifyErr error
}

func (v view) isPrimary() bool {
	hasKey := v.cluster.leader == v.spec.Member && v.isolated < leaderTTL
	return v.server.PrimaryTimeline > 0 && (hasKey || v.spec.IsSingle())
}

func (v view) hasOtherLeader() bool {
	return v.isolated == 0 && v.cluster.leader != "" && v.cluster.leader != v.spec.Member
}

// isDeposed reports whether PostgreSQL takes writes without the leader key, as it does if Patroni hangs.
func (v view) isDeposed() bool {
	isCertain := v.isolated == 0 || v.isolated >= leaderTTL
	return v.server.PrimaryTimeline > 0 && !v.isSlow && !v.isPrimary() && isCertain
}

func (v view) isReconciled() bool { return v.reconciledTimeline == v.server.PrimaryTimeline }

func (v view) lag() int64 {
	return max(v.cluster.members[v.cluster.leader].Position-v.server.Replayed, 0)
}

func (v view) lacksReplica() bool { return v.spec.IsSynchronous && len(v.cluster.synchronous) == 0 }

func (v view) isReady() bool {
	if v.isSlow || v.isolated > electionTime || v.lacksReplica() || v.cluster.members[v.spec.Member].State != "running" {
		return false
	}
	if v.isPrimary() {
		return v.isReconciled() && v.committedTimeline == v.server.PrimaryTimeline
	}
	timeline := v.server.StreamingTimeline
	return timeline > 0 && timeline == v.cluster.members[v.cluster.leader].Timeline && v.lag() <= maxLag && !v.isLeaderLost
}

// isSteady is false whenever this member may be about to become the primary.
func (v view) isSteady() bool {
	return v.isEmpty || v.isReady() && v.isolated == 0 && len(v.spec.Tasks) == 0
}

func (v view) virtualIPs() []string {
	var names []string
	// While the primary shuts down or restarts, its clients should get errors instead of silence.
	isRestarting := v.server.Version == "" && v.cluster.leader == v.spec.Member && v.isolated == 0
	if v.isPrimary() || isRestarting {
		names = append(names, contract.PrimaryIP)
	}
	isServing := v.isPrimary() || v.server.Version != "" && v.isolated <= electionTime
	if isServing && (v.spec.IsSingle() || v.cluster.reader(v.spec.IsSynchronous) == v.spec.Member) {
		names = append(names, contract.ReadIP)
	}
	return names
}

func (v view) status() contract.Status {
	status := contract.Status{
		Version:       v.server.Version,
		Timeline:      max(v.server.PrimaryTimeline, v.server.StreamingTimeline),
		IsSynchronous: v.isolated <= electionTime && slices.Contains(v.cluster.synchronous, v.spec.Member),
		NeedsRestart:  v.server.NeedsRestart,
	}
	if b := v.spec.Backups; b != nil {
		status.Bucket, status.RetentionDays = b.Bucket, b.RetentionDays
	}
	if v.isPrimary() {
		status.Databases = v.server.Databases
		status.IsBackingUp = v.isBackingUp
		status.Backups = member.ListBackups(v.backups)
		status.VerifiedAt = v.verifiedAt
	}
	return status
}

func (v view) report() protocol.Report {
	report := protocol.Report{IsReady: v.isReady(), IsLeader: v.isPrimary(), Conditions: v.conditions(), Metrics: v.metrics()}
	for _, peer := range v.spec.Peers {
		_, isPresent := v.cluster.members[peer.Name]
		isLost := !isPresent || peer.Name == v.cluster.leader && v.isLeaderLost
		if isLost && peer.Name != v.spec.Member && v.cluster.isInitialized && v.isolated <= electionTime {
			report.Unreachable = append(report.Unreachable, peer.Name)
		}
	}
	return report
}

func (v view) metrics() map[string]int64 {
	metrics := map[string]int64{}
	if !v.isSlow { // An alarm would take the earlier values for current ones.
		maps.Copy(metrics, v.server.Metrics)
	}
	// A replica that has caught up still replays heartbeats, which is no progress.
	if v.progress > 0 && (v.server.Version == "" || v.lag() > maxLag) {
		metrics["recovery_progress"] = v.progress
	}
	if v.hasOtherLeader() && v.server.Version != "" {
		metrics[contract.MetricLagBytes] = v.lag()
	}
	if !v.isPrimary() {
		return metrics
	}
	for _, b := range v.backups {
		metrics[contract.MetricArchiveBytes] += b.Bytes
	}
	if v.restorableUntil > 0 {
		metrics[contract.MetricRestorableUntil] = v.restorableUntil
	}
	return metrics
}

func (v view) conditions() []protocol.Condition {
	var all []protocol.Condition
	add := func(kind, reason, message string) {
		all = append(all, protocol.Condition{Type: kind, Reason: reason, Message: member.Shorten(message)})
	}
	if v.machine.IsNearlyFull {
		add("read_only", "disk_full", "the data volume is nearly full, so transactions are read-only; add storage")
	}
	if v.isEmpty && !v.spec.MayInitialize && v.cluster.leader == "" {
		add("no_data", "empty_volume", "the data volume is empty, and this member has found no primary to copy")
	}
	if v.isPrimary() && v.catalogErr != nil {
		add("change_failed", "sql_error", "a user, logical database or extension is not in force: "+v.catalogErr.Error())
	}
	if v.isolated > electionTime && !v.spec.MayInitialize {
		add("no_quorum", "etcd_unavailable", "this member cannot reach a majority of the members")
	}
	if v.isPrimary() && v.lacksReplica() && !v.spec.MayInitialize {
		add("commits_waiting", "no_synchronous_replica", "commits wait until a replica is available")
	}
	if v.server.IsArchiveLate {
		add("archive_behind", "object_storage_unavailable",
			"object storage is unreachable, full or slow; the write-ahead log stays on the data volume until it is archived")
	}
	if v.backupErr != nil {
		add("backup_failed", "archive_error", "the backups cannot be read or written: "+v.backupErr.Error())
	}
	if v.isPrimary() && v.damage != nil {
		add("data_damaged", "checksum_mismatch", v.damage.Error())
	}
	if v.verifyErr != nil {
		add("backup_unverified", "trial_restore_failed", "the trial restore failed: "+v.verifyErr.Error())
	}
	return all
}
