package postgres

import (
	"context"
	"fmt"
)

// waitsForStandby is true if the primary names synchronous standbys. Whether one is connected does not matter, because
// commits wait until then.
const waitsForStandby = `btrim(current_setting('synchronous_standby_names')) <> ''`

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

// FailoverRisk reports whether a failover between the hosts of the URL could lose commits now, and whether Config allows
// that. It asks the server each time, because a promoted standby has its own settings.
func (s *Store) FailoverRisk(ctx context.Context) (canLose, isAllowed bool, _ error) {
	if s.primary == nil {
		return false, s.allowsAsynchronous, nil
	}
	err := s.pool.QueryRow(ctx, `select (not (`+waitsForStandby+`))::int`).Scan(&canLose)
	return canLose, s.allowsAsynchronous, err
}
