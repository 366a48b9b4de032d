package guest

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/etcd"
	"github.com/lotuscloud/hcp/internal/services/databases/member"
)

// stallTime is how long a program may not answer, a session may block replication, or a primary may be without its etcd.
const stallTime = 30 * time.Second

// watchPrograms restarts those that hang. vtorc does not replace a primary as long as the replicas hear from its MySQL.
func (e *engine) watchPrograms(ctx context.Context) {
	for unit, url := range map[string]string{
		tabletUnit:   tabletHealthURL,
		gateUnit:     gateHealthURL,
		failoverUnit: failoverHealthURL,
		etcdUnit:     "http://" + etcdAddress + "/version",
	} {
		e.chores.Start(ctx, "watch "+unit, 5*time.Second, func(ctx context.Context) error { return e.killIfHung(ctx, unit, url) })
	}
	e.chores.Start(ctx, "watch queries", 5*time.Second, e.killIfRefusing)
}

// killIfHung leaves a program alone that refuses the connection, because it is stopped or starting.
func (e *engine) killIfHung(ctx context.Context, unit, url string) error {
	for range 3 { // A VM that was paused misses only one answer.
		asking, cancel := context.WithTimeout(ctx, stallTime/3)
		_, err := e.head(asking, url)
		cancel()
		if err == nil && unit == failoverUnit {
			e.update(func(v *view) { v.watchedAt = v.now })
		}
		if !errors.Is(err, context.DeadlineExceeded) {
			return nil
		}
	}
	e.log.Warn("killing a program, because it does not answer", "unit", unit)
	return member.Systemctl(ctx, "kill", "--signal=KILL", unit)
}

// killIfRefusing restarts a primary's vttablet that refuses queries, as it does after a demotion that has stopped halfway.
func (e *engine) killIfRefusing(ctx context.Context) error {
	err := e.chores.Await(ctx, stallTime, "vttablet to serve", func() (bool, error) {
		if !e.current().isPrimary() {
			return true, nil
		}
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		status, _ := e.head(ctx, tabletQueryURL) // The query waits while the tenant uses the whole pool.
		return status != http.StatusInternalServerError, nil
	})
	if err == nil {
		return nil
	}
	e.log.Warn("killing vttablet, because it refuses queries")
	return member.Systemctl(ctx, "kill", "--signal=KILL", tabletUnit)
}

// stepAside stops a primary that cannot serve without its etcd, for example on a stalled volume, so that vtorc replaces it.
func (e *engine) stepAside(ctx context.Context) error {
	if !e.doOthersHaveQuorum(ctx, e.current().spec) {
		return nil
	}
	e.serverMu.Lock()
	defer e.serverMu.Unlock()
	if !e.current().isStranded() {
		return nil
	}
	e.log.Warn("stopping MySQL, because only the other members have a majority")
	e.update(func(v *view) { v.hasSteppedAside = true })
	// A shutdown would wait for the volume.
	return cmp.Or(member.Systemctl(ctx, "stop", "--no-block", serverUnit), member.Systemctl(ctx, "kill", "--signal=KILL", serverUnit))
}

func (e *engine) doOthersHaveQuorum(ctx context.Context, s *member.Spec) bool {
	client := &http.Client{Transport: &http.Transport{DialContext: e.dial, TLSClientConfig: s.ClientTLS}}
	defer client.CloseIdleConnections()
	for _, peer := range s.Peers {
		url, request := "https://"+net.JoinHostPort(peer.Address, "2379"), map[string][]byte{"key": []byte(shardKey)}
		if peer.Name != s.Member && (etcd.Client{HTTP: client}).Call(ctx, url, "kv/range", request, nil) == nil {
			return true
		}
	}
	return false
}

func (e *engine) comeBack(ctx context.Context) error {
	err := e.startServer(ctx)
	e.update(func(v *view) { v.hasSteppedAside = err != nil })
	return err
}

// blockersQuery finds the sessions of tenants for whose locks on tables or rows replication waits.
const blockersQuery = `SELECT DISTINCT holder.processlist_id AS id FROM (
		SELECT wanted.owner_thread_id AS waiter, held.owner_thread_id AS holder
		FROM performance_schema.metadata_locks wanted JOIN performance_schema.metadata_locks held
			ON wanted.object_type = held.object_type AND wanted.object_schema <=> held.object_schema
			AND wanted.object_name <=> held.object_name
		WHERE wanted.lock_status = 'PENDING' AND held.lock_status = 'GRANTED'
		UNION ALL SELECT requesting_thread_id, blocking_thread_id FROM performance_schema.data_lock_waits
	) waits
	JOIN performance_schema.threads waiter ON waiter.thread_id = waits.waiter AND waiter.name LIKE 'thread/sql/replica%'
	JOIN performance_schema.threads holder ON holder.thread_id = waits.holder AND holder.processlist_user = 'vitess'`

// endBlockers ends the sessions that keep a replica from applying the log, which also prevents every failover.
func (e *engine) endBlockers(ctx context.Context) error {
	sessions, err := query(ctx, e.db, blockersQuery)
	if err != nil {
		return err
	}
	now, since := e.clk.Mono(), map[int64]time.Duration{}
	for _, session := range sessions {
		id := session.number("id")
		since[id] = cmp.Or(e.blockingSince[id], now)
		if now-since[id] >= stallTime {
			e.log.Warn("ending a session, because it blocks replication", "session", id)
			_, _ = e.db.ExecContext(ctx, "KILL ?", id) // It may have ended.
		}
	}
	e.blockingSince = since
	return nil
}

// resumeApplier is needed because a failover waits for every relay log, and vtorc repairs no replica while the primary is dead.
// vtorc itself leaves an applier stopped if its restart of a blocked replica times out. The receiver must stay as the failover left it.
func (e *engine) resumeApplier(ctx context.Context) error {
	e.log.Warn("resuming the replication applier, because a failover would wait for it")
	return execute(ctx, e.db, "START REPLICA SQL_THREAD")
}
