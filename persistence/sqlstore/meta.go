package sqlstore

import (
	"context"
	"encoding/json"
	"strconv"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Names in the meta table.
const (
	metaLastPos    = "last_position"
	metaGeneration = "generation"
	metaIdentity   = "identity"
)

func meta(ctx context.Context, q Querier, name string) (string, error) {
	var value string
	err := q.QueryRow(ctx, `select value from meta where name = $1`, name).Scan(&value)
	if err == ErrNoRows {
		return "", nil
	}
	return value, err
}

func metaInt(ctx context.Context, q Querier, name string) (int64, error) {
	value, err := meta(ctx, q, name)
	if err != nil || value == "" {
		return 0, err
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		return 0, damaged("counter", err)
	}
	return n, nil
}

const upsertMeta = `insert into meta (name, value) values ($1, $2) on conflict (name) do update set value = excluded.value`

func putMeta(ctx context.Context, q Querier, name, value string) error {
	_, err := q.Exec(ctx, upsertMeta, name, value)
	return err
}

// Generation identifies this database's history.
func (r Reads) Generation(ctx context.Context) (string, error) {
	return meta(ctx, r.lookups(), metaGeneration)
}

// Schema reads what goose keeps.
func (r Reads) Schema(ctx context.Context) (version int64, err error) {
	err = r.DB.QueryRow(ctx, `select max(version_id) from goose_db_version`).Scan(&version)
	return version, err
}

// Opening is what an engine knows of a database that it opens.
type Opening struct {
	Identity string // differs for a copy
	Fresh    string // the generation to give when it needs one
	// Restored says why the database is taken to be from an earlier time than what
	// HCP has done since; empty: it is not.
	Restored string
	// IsStoreOnly becomes hcp.Freeze.StoreOnly. SQLite's lock file does not show that, because a copy of a directory in use
	// can have a later one than its database.
	IsStoreOnly bool
	Freeze      hcp.FreezeID // of observe mode, should it be needed
	Now         time.Time
}

// SettleGeneration gives the database a fresh generation when it has none, when
// the identity is not the one it was last opened with (it is a copy), or when it is
// known to have gone back in time. Then it also puts HCP into observe mode: what was
// done after the backup is at the hypervisors and not in the database.
func SettleGeneration(ctx context.Context, q Querier, o Opening) error {
	known, err := meta(ctx, q, metaIdentity)
	if err != nil || known == o.Identity && o.Restored == "" {
		return err
	}
	if err := putMeta(ctx, q, metaGeneration, o.Fresh); err != nil {
		return err
	}
	if o.Restored != "" && known != "" {
		if err := observe(ctx, q, o); err != nil {
			return err
		}
	}
	return putMeta(ctx, q, metaIdentity, o.Identity)
}

// observe writes the freeze of observe mode, unless it stands.
func observe(ctx context.Context, q Querier, o Opening) error {
	f := hcp.Observe(o.Freeze, o.Restored, o.Now)
	f.StoreOnly = o.IsStoreOnly
	body, err := json.Marshal(f)
	if err != nil {
		return err
	}
	_, err = q.Exec(ctx, `insert into records (kind, id, name, parent, version, body) select $1, $2, $3, '', 1, $4
		where not exists (select 1 from records where kind = $1 and name = $3)`, persistence.RecordFreeze, string(f.ID), f.Key(), body)
	return err
}

// KnownIdentity is the identity with which the database was last opened; empty:
// it is new.
func KnownIdentity(ctx context.Context, q Querier) (string, error) { return meta(ctx, q, metaIdentity) }

// LastPositionOf is the last position given, read within a writer's transaction.
func LastPositionOf(ctx context.Context, q Querier) (int64, error) {
	return metaInt(ctx, q, metaLastPos)
}

// FirstFreeEvent is the number of the next event row.
func FirstFreeEvent(ctx context.Context, q Querier) (int64, error) {
	var n int64
	err := q.QueryRow(ctx, `select coalesce(max(n), 0) + 1 from events`).Scan(&n)
	return n, err
}

// AsRead lets every caller see a missing row the same way.
func asRead(err error, kind string) error {
	if err == ErrNoRows {
		return hcp.NotFound(kind)
	}
	return err
}
