package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// waitsForStandby is true if the primary names synchronous standbys. Whether one is connected does not matter, because
// commits wait until then.
const waitsForStandby = `btrim(current_setting('synchronous_standby_names')) <> ''`

// askAsynchronous returns 1 if commits wait for no standby.
const askAsynchronous = `select (not (` + waitsForStandby + `))::int`

// checkReplication refuses a URL that allows a failover to a standby that may lack acknowledged commits.
func (s server) checkReplication(where string, hasSeveralHosts, isAllowed bool) error {
	if !hasSeveralHosts || s.waitsForStandby || isAllowed {
		return nil
	}
	message := fmt.Sprintf("the store's URL has several hosts, but commits in %s wait for no standby, "+
		"so a failover can lose requests that HCP has accepted", where)
	return unavailable("store_asynchronous", message, nil).
		WithHint("set synchronous_standby_names on every server, or accept the risk with --allow-asynchronous-standby")
}

// requiresStandby reports whether a commit is refused unless it waits for a standby.
func (s *Store) requiresStandby() bool { return s.primary != nil && !s.allowsAsynchronous }

// refuseAsynchronous takes the result of askAsynchronous. Each transaction asks, because a reload changes the setting of
// sessions that are open. Tenants see the error, so it names no host.
func refuseAsynchronous(result sqlstore.Row) error {
	var isAsynchronous bool
	if err := result.Scan(&isAsynchronous); err != nil || !isAsynchronous {
		return err
	}
	return unavailable("store_asynchronous", "the database accepts no changes, because it has no standby that would keep them", nil).
		WithHint("retry later; an operator finds the remedy in hcpctl system status")
}

// StandbyWait returns for how long the oldest commit of HCP's role has been waiting for a standby. Such a primary serves
// reads and passes CheckWritable, which commits nothing.
func (s *Store) StandbyWait(ctx context.Context) (time.Duration, error) {
	const query = `select coalesce(extract(epoch from clock_timestamp() - min(query_start)) * 1000, 0)::bigint
		from pg_stat_activity where datname = current_database() and wait_event = 'SyncRep'`
	var milliseconds int64
	err := s.pool.QueryRow(ctx, query).Scan(&milliseconds)
	return time.Duration(milliseconds) * time.Millisecond, err
}

// FailoverRisk reports whether a failover between the hosts of the URL could lose commits now, and whether Config allows
// that. It asks the server each time, because a promoted standby has its own settings.
func (s *Store) FailoverRisk(ctx context.Context) (canLose, isAllowed bool, _ error) {
	if s.primary == nil {
		return false, s.allowsAsynchronous, nil
	}
	err := s.pool.QueryRow(ctx, askAsynchronous).Scan(&canLose)
	return canLose, s.allowsAsynchronous, err
}
