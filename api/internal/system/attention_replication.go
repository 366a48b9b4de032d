package system

import (
	"context"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/persistence"
)

// replicated is a store that can fail over between several hosts.
type replicated interface {
	FailoverRisk(ctx context.Context) (canLose, isAllowed bool, err error)
}

// replicationTrouble reports a store whose failover can lose commits, also if the operator has accepted that.
func replicationTrouble(ctx context.Context, store persistence.Store) []v1.Attention {
	r, isReplicated := store.(replicated)
	if !isReplicated {
		return nil
	}
	canLose, isAllowed, err := r.FailoverRisk(ctx)
	if err != nil || !canLose { // storeTrouble reports a database that does not answer.
		return nil
	}
	about := v1.Attention{
		Severity: v1.HealthCritical,
		Reason:   "store_asynchronous",
		Subject:  "store",
		Message:  "commits wait for no PostgreSQL standby, so a failover can lose accepted requests",
		Hint:     "set synchronous_standby_names on every server; until then, a node starts only with allow-asynchronous-standby",
	}
	if isAllowed {
		about.Severity = v1.HealthWarning
		about.Message += "; allow-asynchronous-standby accepts that"
		about.Hint = "set synchronous_standby_names on every server, and then remove allow-asynchronous-standby"
	}
	return []v1.Attention{about}
}
