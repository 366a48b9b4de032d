package services_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	createTable = "CREATE TABLE commits (id text PRIMARY KEY)"
	insert      = "INSERT INTO commits VALUES ('%s') RETURNING left(pg_walfile_name(pg_current_wal_insert_lsn()), 8)"
	// insertLocally also succeeds on a primary that has lost its replicas, so a failover may lose it.
	insertLocally = "SET synchronous_commit = local; " + insert
)

// commit is a row that the server has acknowledged.
type commit struct {
	id, address        string
	timeline           string // Each promotion begins a greater one.
	sent, acknowledged time.Time
}

// writer inserts one row after the other at an address, and connects again after each failure.
type writer struct {
	stop func()

	login              login
	address, statement string
	conn               *pgconn.PgConn

	mu  sync.Mutex
	log []commit
}

func startWriter(t *testing.T, l login, address, statement string, every time.Duration) *writer {
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	w := &writer{login: l, address: address, statement: statement, stop: func() { cancel(); running.Wait() }}
	t.Cleanup(w.stop)
	running.Go(func() {
		for ticks := time.Tick(every); ctx.Err() == nil; <-ticks {
			w.write(ctx)
		}
		if w.conn != nil {
			_ = w.conn.Close(ctx)
		}
	})
	return w
}

// startWriting creates the table, and returns a writer to the endpoint that has had its first commit.
func (d *database) startWriting(t *testing.T) *writer {
	t.Helper()
	d.login.query(t, d.Endpoint, createTable)
	w := startWriter(t, d.login, d.Endpoint, insert, 50*time.Millisecond)
	w.awaitCommit(t)
	return w
}

func (w *writer) write(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if w.conn == nil || w.conn.IsClosed() {
		if w.conn, _ = w.login.connect(ctx, w.address); w.conn == nil {
			return
		}
	}
	c := commit{id: rand.Text(), address: w.address, sent: time.Now()}
	if values, err := column(ctx, w.conn, fmt.Sprintf(w.statement, c.id)); err == nil {
		c.timeline, c.acknowledged = values[0], time.Now()
		w.mu.Lock()
		defer w.mu.Unlock()
		w.log = append(w.log, c)
	}
}

func (w *writer) commits() []commit {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clip(w.log)
}

func (w *writer) last() commit {
	if all := w.commits(); len(all) > 0 {
		return all[len(all)-1]
	}
	return commit{}
}

// awaitCommit returns the first that was sent after the call.
func (w *writer) awaitCommit(t *testing.T) commit {
	t.Helper()
	now := time.Now()
	await(t, w.address+" takes writes", func() bool { return w.last().sent.After(now) })
	all := w.commits()
	return all[slices.IndexFunc(all, func(c commit) bool { return c.sent.After(now) })]
}

// longestPause returns the longest wait for an acknowledgment that came after a time.
func (w *writer) longestPause(since time.Time) (longest time.Duration) {
	all := w.commits()
	for i := 1; i < len(all); i++ {
		if all[i].acknowledged.After(since) {
			longest = max(longest, all[i].acknowledged.Sub(all[i-1].acknowledged))
		}
	}
	return longest.Round(100 * time.Millisecond)
}

// missing returns the commits that an address does not have.
func (l login) missing(t *testing.T, address string, commits []commit) []commit {
	t.Helper()
	has := map[string]bool{}
	for _, id := range l.query(t, address, "SELECT id FROM commits") {
		has[id] = true
	}
	return slices.DeleteFunc(slices.Clone(commits), func(c commit) bool { return has[c.id] })
}

// survives does something to a database, after which it must take writes, and each member must have every commit.
func (d *database) survives(t *testing.T, w *writer, what string, do func()) {
	t.Helper()
	began := time.Now()
	do()
	commits := w.commits()
	for _, m := range d.Members {
		await(t, m.Name+" has caught up", func() bool { // Each try has a new commit, in case that the last one is lost.
			found, _ := d.login.try(t.Context(), m.Address, "SELECT id FROM commits WHERE id = '"+w.awaitCommit(t).id+"'")
			return len(found) > 0
		})
		if lost := d.login.missing(t, m.Address, commits); len(lost) > 0 {
			t.Fatalf("%s: %s lacks %d of %d commits, first %+v", what, m.Name, len(lost), len(commits), lost[0])
		}
	}
	t.Logf("%s: writes paused for %v; all members have all %d commits after %.0f s",
		what, w.longestPause(began), len(commits), time.Since(began).Seconds())
}
