package system

import (
	"context"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
)

// replicated is a store that can fail over between several hosts.
type replicated interface {
	FailoverRisk(ctx context.Context) (canLose, isAllowed bool, err error)
	StandbyWait(ctx context.Context) (time.Duration, error)
}

// maxStandbyWait overlooks the pause of a switchover.
const maxStandbyWait = 5 * time.Second

// replicationTrouble reports a store whose commits wait in vain for a standby, and one whose failover can lose commits, also if
// the operator has accepted that.
func replicationTrouble(ctx context.Context, store persistence.Store) []v1.Attention {
	r, isReplicated := store.(replicated)
	if !isReplicated {
		return nil
	}
	if wait, err := r.StandbyWait(ctx); err == nil && wait > maxStandbyWait {
		return []v1.Attention{{
			Severity: v1.HealthCritical,
			Reason:   "store_standby_lost",
			Subject:  "store",
			Message:  "no changes can be saved: commits have been waiting for a PostgreSQL standby for " + clock.Coarse(wait),
			Hint:     "start a standby that synchronous_standby_names lists, and check pg_stat_replication on the primary",
		}}
	}
	canLose, isAllowed, err := r.FailoverRisk(ctx)
	if err != nil || !canLose { // storeTrouble reports a database that does not answer.
		return nil
	}
	about := v1.Attention{
		Severity: v1.HealthCritical,
		Reason:   "store_asynchronous",
		Subject:  "store",
		Message:  "HCP refuses all changes, because commits wait for no PostgreSQL standby and a failover could lose them",
		Hint:     "set synchronous_standby_names on every server, or accept the risk and restart the nodes with allow-asynchronous-standby",
	}
	if isAllowed {
		about.Severity = v1.HealthWarning
		about.Message = "commits wait for no PostgreSQL standby, so a failover can lose accepted requests; " +
			"allow-asynchronous-standby accepts that"
		about.Hint = "set synchronous_standby_names on every server, and then remove allow-asynchronous-standby"
	}
	return []v1.Attention{about}
}
