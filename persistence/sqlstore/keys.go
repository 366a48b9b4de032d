package sqlstore

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// FindKey finds the record of an accepted command; the fingerprint is the
// record's, for the caller to compare.
func (r Reads) FindKey(ctx context.Context, k hcp.IdempotencyKey) (persistence.IdempotencyRecord, error) {
	state, err := readKey(ctx, r.lookups(), r.Now, k)
	switch {
	case err != nil:
		return persistence.IdempotencyRecord{}, err
	case state.accepted != nil:
		return *state.accepted, nil
	case state.refused != nil:
		return persistence.IdempotencyRecord{}, hcp.NotFound("idempotency key").WithCause(state.refused)
	}
	return persistence.IdempotencyRecord{}, hcp.NotFound("idempotency key")
}

// PurgeKeys drops at most limit expired records whose job is final, and tells how many.
func PurgeKeys(ctx context.Context, q Querier, now time.Time, limit int) (int64, error) {
	return q.Exec(ctx, `delete from idempotency where (principal, project, method, path, key) in
		(select i.principal, i.project, i.method, i.path, i.key from idempotency i
		where i.expires_at <= $1 and not exists (select 1 from jobs j where j.id = i.job and j.final = 0) order by i.expires_at limit $2)`, micros(now), limit)
}

// PurgeJobs drops at most limit final jobs that ended before, oldest first. A job that
// is its VM's last stays while a retry, an undo or a cleanup may ask for it.
func PurgeJobs(ctx context.Context, q Querier, before time.Time, limit int) (int64, error) {
	return q.Exec(ctx, `delete from jobs where id in
		(select j.id from jobs j left join vms v on v.id = j.vm left join resources r on r.id = j.vm
		where j.created_at < $1 and j.final = 1 and j.finished_at < $1
			and (v.gone = 1 or (v.id is null and r.id is null) or (coalesce(v.lifecycle, r.state) = 'active' and j.state = 'succeeded')
				or exists (select 1 from jobs n where n.vm = j.vm and n.final = 1
					and (n.finished_at > j.finished_at or (n.finished_at = j.finished_at and n.queue > j.queue))))
		order by j.created_at, j.id limit $2)`, micros(before), limit)
}

// RingKey stores fresh unless there is a key already, and returns what is stored.
func RingKey(ctx context.Context, q Querier, purpose string, fresh hcp.Sealed) (hcp.Sealed, error) {
	if _, err := q.Exec(ctx, `insert into ring_keys (purpose, sealed) values ($1, $2) on conflict (purpose) do nothing`, purpose, []byte(fresh)); err != nil {
		return nil, err
	}
	var b []byte
	err := q.QueryRow(ctx, `select sealed from ring_keys where purpose = $1`, purpose).Scan(&b)
	return hcp.Sealed(b), asRead(err, "key")
}

// ReplaceRingKey compares and sets.
func ReplaceRingKey(ctx context.Context, q Querier, purpose string, old, next hcp.Sealed) error {
	n, err := q.Exec(ctx, `update ring_keys set sealed = $1 where purpose = $2 and sealed = $3`, []byte(next), purpose, []byte(old))
	if err == nil && n == 0 {
		return &persistence.Refusal{Kind: persistence.RefusedVersion, Err: hcp.Errorf(hcp.CodeConflict, "key_moved", "another node changed the key concurrently")}
	}
	return err
}

// FindRingKey reads a key that is there already; NOT_FOUND when none is.
func (r Reads) FindRingKey(ctx context.Context, purpose string) (hcp.Sealed, error) {
	var b []byte
	err := r.DB.QueryRow(ctx, `select sealed from ring_keys where purpose = $1`, purpose).Scan(&b)
	return one(hcp.Sealed(b), err, "key")
}

// GetRecord finds by id, or by name, in one statement: how long it takes does not
// tell whether an id or a name was given, nor whether there is such a thing.
func (r Reads) GetRecord(ctx context.Context, kind persistence.RecordKind, idOrName string) (persistence.Record, error) {
	rec, err := scanRecord(r.lookups().QueryRow(ctx, `select id, name, parent, version, body from (
		select id, name, parent, version, body, 0 as turn from records where kind = $1 and id = $2
		union all select id, name, parent, version, body, 1 as turn from records where kind = $1 and name = $2 and name <> '') as found
		order by turn limit 1`, kind, idOrName), kind)
	return one(rec, err, nounOf(kind))
}

func nounOf(kind persistence.RecordKind) string {
	if kind == persistence.RecordBinding {
		return "role binding"
	}
	return string(kind)
}

func (r Reads) ListRecords(ctx context.Context, kind persistence.RecordKind, parent string) ([]persistence.Record, error) {
	var w where
	w.and("kind = ?", kind)
	w.equal("parent", parent)
	rows, err := r.DB.Query(ctx, `select id, name, parent, version, body from records`+w.String()+` order by name, id`, w.args...)
	return collect(rows, err, func(rows Rows) (persistence.Record, error) { return scanRecord(rows, kind) })
}

func scanRecord(row Row, kind persistence.RecordKind) (persistence.Record, error) {
	rec := persistence.Record{Kind: kind}
	err := row.Scan(&rec.ID, &rec.Name, &rec.Parent, &rec.Version, &rec.Body)
	return rec, err
}
