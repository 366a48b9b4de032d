// Package annex is a service's own SQL database, for tenants' data that must not delay the commits of the control plane.
// It is a further SQLite file, or a further PostgreSQL schema with its own connections. HCP's backups have it if it has a Schema.
// Start reading at DB.Write.
package annex

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// Querier runs statements, which must suit both engines. SQLite binds parameters faster if each occurs once, in order.
type Querier = sqlstore.Querier

// Rows is the result of a query.
type Rows = sqlstore.Rows

// Host is a store that can have annexes.
type Host interface {
	HasAnnex(ctx context.Context, name string) (bool, error)
	// OpenAnnex creates the annex if there is none.
	OpenAnnex(ctx context.Context, name string) (Backend, error)
}

// Backend is an open annex.
type Backend interface {
	// Transact runs fn with these locks, which exclude other nodes, and returns when its changes have been flushed.
	// It is not safe for concurrent use.
	Transact(locks []string, fn func(context.Context, Querier) error) error
	Snapshot(ctx context.Context, fn func(Querier) error) error
	FreeBytes(ctx context.Context) (int64, error)
	Close() error
}

// Config describes an annex.
type Config struct {
	Store persistence.Store
	Name  string // of lowercase letters
	// Migrations has the statements of each version of the schema. A released version must not change.
	Migrations [][]string
	// NewID names a new annex.
	NewID func() string
}

// DB is an annex. It is created or opened by its first use, so it costs nothing until then.
type DB struct {
	cfg    Config
	opened atomic.Pointer[opened]

	opening  chan struct{} // It is a mutex that a caller can stop waiting for.
	isClosed bool
	closing  sync.Once
}

type opened struct {
	Backend
	lane *lane
}

// New connects to nothing.
func New(cfg Config) *DB { return &DB{cfg: cfg, opening: make(chan struct{}, 1)} }

// IsOpen reports whether this process has used the annex.
func (db *DB) IsOpen() bool { return db.opened.Load() != nil }

// Exists reports whether any node has used the annex.
func (db *DB) Exists(ctx context.Context) (bool, error) {
	host, isHost := db.cfg.Store.(Host)
	if db.IsOpen() || !isHost {
		return isHost, nil
	}
	return host.HasAnnex(ctx, db.cfg.Name)
}

// FreeBytes returns by how much the annex can grow. It is math.MaxInt64 if that is unknown, as on PostgreSQL.
func (db *DB) FreeBytes(ctx context.Context) (int64, error) {
	o, err := db.open(ctx)
	if err != nil {
		return 0, err
	}
	return o.FreeBytes(ctx)
}

// Write returns when the job's changes have been flushed, together with those of other jobs. After an error that is not a
// refusal, the changes may or may not be stored, and the job may still be running.
func (db *DB) Write(ctx context.Context, job Job) error {
	o, err := db.open(ctx)
	if err != nil {
		return err
	}
	return o.lane.submit(ctx, job)
}

// Read runs fn on one snapshot. It waits for no writer.
func (db *DB) Read(ctx context.Context, fn func(Querier) error) error {
	o, err := db.open(ctx)
	if err != nil {
		return err
	}
	return o.Snapshot(ctx, fn)
}

// Close finishes the jobs that are queued, and refuses further ones.
func (db *DB) Close() (err error) {
	db.closing.Do(func() {
		db.opening <- struct{}{}
		defer func() { <-db.opening }()
		db.isClosed = true
		if o := db.opened.Load(); o != nil {
			o.lane.stop()
			err = o.Close()
		}
	})
	return err
}

func (db *DB) open(ctx context.Context) (*opened, error) {
	if o := db.opened.Load(); o != nil {
		return o, nil
	}
	select {
	case db.opening <- struct{}{}:
		defer func() { <-db.opening }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	host, isHost := db.cfg.Store.(Host)
	switch o := db.opened.Load(); {
	case o != nil:
		return o, nil
	case db.isClosed:
		return nil, persistence.ErrClosed
	case !isHost:
		return nil, fmt.Errorf("the store %T cannot have an annex", db.cfg.Store)
	}
	backend, err := host.OpenAnnex(ctx, db.cfg.Name)
	if err != nil {
		return nil, err
	}
	o := &opened{Backend: backend}
	if err := backend.Transact([]string{"schema"}, db.migrate); err != nil {
		_ = backend.Close() // The first error is the cause.
		return nil, err
	}
	o.lane = startLane(backend)
	db.opened.Store(o)
	return o, nil
}

func (db *DB) migrate(ctx context.Context, q Querier) error {
	if err := identify(ctx, q, db.cfg.NewID()); err != nil {
		return err
	}
	return migrate(ctx, q, db.cfg.Name, db.cfg.Migrations)
}

// identify gives a new annex its ID.
func identify(ctx context.Context, q Querier, id string) error {
	_, err := q.Exec(ctx, `create table if not exists annex (id text not null, version bigint not null, marks bigint not null)`)
	if err != nil {
		return err
	}
	_, err = q.Exec(ctx, `insert into annex select cast($1 as text), 0, 0 where not exists (select 1 from annex)`, id)
	return err
}

func migrate(ctx context.Context, q Querier, name string, migrations [][]string) error {
	var version int
	if err := q.QueryRow(ctx, `select version from annex`).Scan(&version); err != nil || version == len(migrations) {
		return err
	}
	if version > len(migrations) {
		return errNewer(name)
	}
	for _, statement := range slices.Concat(migrations[version:]...) {
		if _, err := q.Exec(ctx, statement); err != nil {
			return err
		}
	}
	_, err := q.Exec(ctx, `update annex set version = $1`, len(migrations))
	return err
}

func errNewer(name string) error {
	return hcp.Errorf(hcp.CodeUnavailable, "schema_newer", "the database %s was written by a newer release of HCP", name).
		WithHint("run the newer release")
}
