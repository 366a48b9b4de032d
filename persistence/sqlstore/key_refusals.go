package sqlstore

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/packjson"
	"github.com/lotuscloud/hcp/persistence"
)

// refusalPrefix turns a key into the key of the row that records its last refusal. Clients cannot
// send a space, so releases that do not know these rows never read them, but do purge them. The
// row's created_at is both the time of the refusal, by the database's clock, and its version.
const refusalPrefix = "refused "

// keyRows reads the record of a key and its last refusal in one statement. With "key in (...)", a plan that
// PostgreSQL made for a small table would read all keys of the caller.
func keyRows(now Now) string {
	row := `fingerprint, status, vm, job, created_at, expires_at, body, ` + string(now) + `
	from idempotency where principal = $1 and project = $2 and method = $3 and path = $4 and key = `
	return `select 0, ` + row + `$5 union all select 1, ` + row + `$6`
}

// noClock is the Now of a read that does not need the age of a refusal.
const noClock Now = "cast(0 as bigint)"

func keyArgs(k hcp.IdempotencyKey) []any {
	return []any{k.Principal, k.Project, k.Method, k.Path, k.Key, refusalPrefix + k.Key}
}

// keyState is what is stored about an idempotency key. Both fields may be nil.
type keyState struct {
	accepted *persistence.IdempotencyRecord
	refused  *persistence.LastRefusal
}

func readKey(ctx context.Context, q Querier, now Now, k hcp.IdempotencyKey) (state keyState, err error) {
	rows, err := q.Query(ctx, keyRows(now), keyArgs(k)...)
	_, err = collect(rows, err, func(rows Rows) (struct{}, error) {
		r := persistence.IdempotencyRecord{IdempotencyKey: k}
		var isRefusal, created, expires, readAt int64
		err := rows.Scan(&isRefusal, &r.Fingerprint, &r.Status, (*string)(&r.VM), (*string)(&r.Job), &created, &expires, &r.Body, &readAt)
		if err != nil {
			return struct{}{}, err
		}
		if r.Body, err = packjson.Unpack(r.Body); err != nil {
			return struct{}{}, damaged("idempotent response", err)
		}
		if isRefusal == 0 {
			r.CreatedAt, r.ExpiresAt = fromMicros(created), fromMicros(expires)
			state.accepted = &r
		} else {
			state.refused = &persistence.LastRefusal{Version: created, Age: time.Duration(readAt-created) * time.Microsecond}
		}
		return struct{}{}, err
	})
	return state, err
}

// key is the idempotency key that the commit depends on, or nil.
func (p *Prepared) key() *hcp.IdempotencyKey {
	switch {
	case p.Key != nil:
		return &p.Key.IdempotencyKey
	case p.KeyRefusal != nil:
		return &p.KeyRefusal.IdempotencyKey
	}
	return p.CheckKey
}

// checkSuperseded refuses a request whose key was refused after the request arrived.
func (g *Group) checkSuperseded(_ context.Context, p *Prepared, pl *plan) (*persistence.Refusal, error) {
	if pl.keyRefused == nil || p.KeyRefusal != nil {
		return nil, nil
	}
	if seen := p.key().RefusalSeen; seen == 0 || seen == pl.keyRefused.Version {
		return nil, nil
	}
	return &persistence.Refusal{Kind: persistence.RefusedSuperseded,
		Err: hcp.Errorf(hcp.CodeConflict, hcp.ReasonSuperseded, "another request with this idempotency key was refused while this one was in progress").
			WithHint("send the request again if you still need it")}, nil
}

// UseClock sets the expression for the database's clock. The default is SQLiteNow.
func (g *Group) UseClock(now Now) { g.now = now }

func (g *Group) writeKeyRefusal(ctx context.Context, p *Prepared, _ *plan) error {
	k := p.KeyRefusal
	if k == nil {
		return nil
	}
	// Two refusals within one tick of the clock must still get different versions.
	return g.put(ctx, nil, `insert into idempotency (principal, project, method, path, key, fingerprint, status, vm, job, created_at, expires_at)
		values ($1, $2, $3, $4, $5, '', 0, '', '', `+string(g.now)+`, $6)
		on conflict (principal, project, method, path, key) do update set expires_at = excluded.expires_at,
		created_at = case when excluded.created_at > idempotency.created_at then excluded.created_at else idempotency.created_at + 1 end`,
		k.Principal, k.Project, k.Method, k.Path, refusalPrefix+k.Key, micros(k.ExpiresAt))
}
