package sqlstore

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Now is an expression for the database's own clock, in microseconds. Leases live
// by it alone.
type Now string

const (
	SQLiteNow   Now = "cast(unixepoch('subsec') * 1000000 as integer)"
	PostgresNow Now = "cast(extract(epoch from clock_timestamp()) * 1000000 as bigint)"
)

// Join writes the node's row with an incarnation above every one before.
func Join(ctx context.Context, q Querier, now Now, j persistence.Joining) (int64, error) {
	if j.Node == "" {
		return 0, hcp.Errorf(hcp.CodeInternal, "malformed_member", "a member has no name")
	}
	// The counter's row is also what makes two joins wait for each other.
	var incarnation int64
	if err := q.QueryRow(ctx, `update meta set value = cast(cast(value as bigint) + 1 as text) where name = 'last_incarnation'
		returning cast(value as bigint)`).Scan(&incarnation); err != nil {
		return 0, err
	}
	n, err := q.Exec(ctx, `insert into members (node, incarnation, version, peer_addr, joined_at, renewed_at, gone, gen, hears, until_at, fenced_until, why)
		values ($1, $2, $3, $4, `+string(now)+`, `+string(now)+`, 0, 1, 1, `+string(now)+` + cast($5 as bigint), 0, '')
		on conflict (node) do update set incarnation = excluded.incarnation, version = excluded.version, peer_addr = excluded.peer_addr,
		joined_at = excluded.joined_at, renewed_at = excluded.renewed_at, gone = 0, gen = 1, hears = 1, until_at = excluded.until_at, why = '',
		fenced_until = case when cast($5 as bigint) = 0 then 0 -- Without a lease, a lock shows that the former process has ended.
		when members.why = 'left' or members.until_at < members.fenced_until then members.fenced_until else members.until_at end
		where members.gone = 1 or members.incarnation = $6`,
		j.Node, incarnation, j.Version, j.PeerAddr, j.TTL.Microseconds(), j.Replaces)
	if err == nil && n == 0 {
		return 0, &persistence.Refusal{Kind: persistence.RefusedName,
			Err: hcp.Errorf(hcp.CodeConflict, "node_taken", "another process is now running as node %s", j.Node).
				WithHint("give each node a unique name with --node")}
	}
	if err != nil {
		return 0, err
	}
	return incarnation, putSite(ctx, q, j, incarnation)
}

// Renew moves the lease of a row that is still the caller's.
func Renew(ctx context.Context, q Querier, now Now, node string, incarnation int64, hears bool, ttl time.Duration) error {
	n, err := q.Exec(ctx, `update members set gen = gen + 1, hears = $1, renewed_at = `+string(now)+`, until_at = `+string(now)+` + cast($2 as bigint)
		where node = $3 and incarnation = $4 and gone = 0`, flag(hears), ttl.Microseconds(), node, incarnation)
	if err == nil && n == 0 {
		return fenced("this node is no longer a member")
	}
	return err
}

// MarkGone marks a row that counts; the row of another incarnation is left alone.
func MarkGone(ctx context.Context, q Querier, now Now, g persistence.Gone) (bool, error) {
	query := `update members set gone = 1, why = $1 where node = $2 and incarnation = $3 and gone = 0 and (cast($4 as bigint) = 0 or gen = cast($4 as bigint))`
	if g.Why == persistence.GoneExpired {
		query += ` and until_at < ` + string(now)
	}
	n, err := q.Exec(ctx, query, g.Why, g.Node, g.Incarnation, g.Gen)
	return n > 0, err
}

// PurgeMembers drops rows that are gone and whose lease ran out long ago.
func PurgeMembers(ctx context.Context, q Querier, now Now, olderThan time.Duration) (int64, error) {
	n, err := q.Exec(ctx, `delete from members where gone = 1 and until_at < `+string(now)+` - cast($1 as bigint)`, olderThan.Microseconds())
	if err != nil || n == 0 {
		return n, err
	}
	// Comparing the value spares the row of a node that joins during this statement.
	_, err = q.Exec(ctx, `delete from meta where (name, value) in (select name, value from meta
		where name like '`+metaSite+`%' and name not in (select '`+metaSite+`' || node from members))`)
	return n, err
}

// ListMembers lists by node; the durations are of the moment of the read.
func ListMembers(ctx context.Context, q Querier, now Now) ([]persistence.Member, error) {
	rows, err := q.Query(ctx, `select node, incarnation, gen, hears, version, peer_addr, joined_at, renewed_at, `+string(now)+` - renewed_at,
		until_at - `+string(now)+`, gone, why, coalesce((select value from meta where name = '`+metaSite+`' || members.node), '')
		from members order by node`)
	return collect(rows, err, func(rows Rows) (persistence.Member, error) {
		var m persistence.Member
		var joined, renewed, since, left int64
		var site string
		err := rows.Scan(&m.Node, &m.Incarnation, &m.Gen, &m.Hears, &m.Version, &m.PeerAddr, &joined, &renewed, &since, &left, &m.Gone,
			(*string)(&m.Why), &site)
		readSite(&m, site)
		m.JoinedAt, m.RenewedAt = fromMicros(joined), fromMicros(renewed)
		m.SinceRenewal, m.LeaseLeft = time.Duration(since)*time.Microsecond, time.Duration(left)*time.Microsecond
		return m, err
	})
}
