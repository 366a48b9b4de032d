// Package messages keeps the messages of queues in an annex, with the same SQL on SQLite and PostgreSQL. It knows no resources
// and no clock: each call brings its queue's settings and the time. Start reading at the schema, and then at Store.Send.
package messages

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/annex"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
)

// MaxBatch is the most messages that one call sends or receives.
const MaxBatch = 100

// schema has the times in Unix milliseconds.
//
// A message refers to its queue by a random number, so that a purge or an adoption changes one row.
//
// A receive looks only at gates, in the order of visible_at. Every message without a group is a gate. A group has exactly one:
// the message that hides it for longest, which is its first or one in flight. So a receive never reads past blocked messages.
func schema() [][]string {
	return [][]string{{
		`create table queues (
			id           text primary key,
			num          bigint not null,
			name         text not null,
			project      text not null,
			fifo         bigint not null,
			forced_at    bigint not null default 0,
			last_seq     bigint not null,
			depth        bigint not null,
			size         bigint not null,
			expired      bigint not null,
			last_failure text not null)`,
		`create table messages (
			queue             bigint not null,
			seq               bigint not null,
			gate              bigint not null,
			visible_at        bigint not null,
			receives          bigint not null default 0,
			token             bigint not null default 0,
			first_received_at bigint not null default 0,
			entered_at        bigint not null,
			size              bigint not null,
			grp               text not null,
			id                text not null,
			sent_at           bigint not null,
			details           text not null,
			body              text not null,
			primary key (queue, seq))`,
		`create index gates on messages (queue, visible_at, seq) where gate = 1`,
		`create index followers on messages (queue, visible_at) where gate = 0`,
		`create index groups on messages (queue, grp, seq) where grp <> ''`,
		`create table sends (
			key        text primary key,
			expires_at bigint not null,
			result     text not null)`,
		`create index expiring_sends on sends (expires_at)`,
	}}
}

const annexName = "messages"

// Schema describes the messages to HCP's backups.
func Schema() annex.Schema { return annex.Schema{Name: annexName, Migrations: schema()} }

// Store is safe for concurrent use, also by several nodes.
type Store struct {
	DB     *annex.DB
	random func() int64
}

// New connects to nothing. random returns positive numbers that cannot be guessed.
func New(store persistence.Store, ids ident.Source, random func() int64) *Store {
	db := annex.New(annex.Config{Store: store, Name: annexName, Migrations: schema(), NewID: func() string { return ids.New("annex") }})
	return &Store{DB: db, random: random}
}

// Queue has the settings of a queue. A webhook has a queue too, and a topic has one that stays empty.
type Queue struct {
	ID      string
	Noun    string // of its kind
	Name    string
	Project hcp.ProjectID
	IsFIFO  bool
	MaxSize int64
}

// write runs fn with the locks of the queues, and saves the rows that it has changed.
func (s *Store) write(ctx context.Context, now time.Time, size int, queues []Queue, fn func(*tx) error) error {
	job := annex.Job{Tenant: string(queues[0].Project), Bytes: size}
	for _, q := range queues {
		job.Locks = append(job.Locks, q.ID)
	}
	job.Run = func(ctx context.Context, q annex.Querier) error {
		t := &tx{ctx: ctx, q: q, now: now.UnixMilli(), random: s.random}
		if err := fn(t); err != nil {
			return err
		}
		return t.saveQueues()
	}
	return s.DB.Write(ctx, job)
}

func (s *Store) read(ctx context.Context, now time.Time, fn func(*tx) error) error {
	return s.DB.Read(ctx, func(q annex.Querier) error { return fn(&tx{ctx: ctx, q: q, now: now.UnixMilli()}) })
}

// tx is one job's part of a transaction, or a snapshot.
type tx struct {
	ctx    context.Context
	q      annex.Querier
	now    int64
	random func() int64
	queues []*queueRow
}

func (t *tx) exec(statement string, args ...any) error {
	_, err := t.q.Exec(t.ctx, statement, args...)
	return err
}

// each scans every row of a query into dest, and calls next until that returns false.
func (t *tx) each(query string, args, dest []any, next func() bool) error {
	rows, err := t.q.Query(t.ctx, query, args...)
	if err != nil {
		return err
	}
	defer func() { _ = rows.Close() }() // Err has its error.
	for rows.Next() {
		if err := rows.Scan(dest...); err != nil || !next() {
			return err
		}
	}
	return rows.Err()
}

// tuples returns a list such as ($3, $4), ($5, $6) for the arguments that follow the first skip.
func tuples(args []any, skip, width int) string {
	var b strings.Builder
	for i := range len(args) - skip {
		switch {
		case i == 0:
			b.WriteString("($")
		case i%width == 0:
			b.WriteString("), ($")
		default:
			b.WriteString(", $")
		}
		b.WriteString(strconv.Itoa(skip + i + 1))
	}
	b.WriteByte(')')
	return b.String()
}

// list returns the operand of an IN with the arguments that follow the first skip.
func list(args []any, skip int) string { return tuples(args, skip, len(args)) }

func number(b bool) int64 {
	if b {
		return 1
	}
	return 0
}
