// Package telemetry keeps the last log lines and the current metrics of each app in an annex, so that every node can show them
// and none delays the commits of the control plane. Start reading at Store.Add.
package telemetry

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/annex"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/persistence"
)

// schema has the times in Unix microseconds.
func schema() [][]string {
	return [][]string{{
		`create table lines (
			app     text not null,
			seq     bigint not null,
			at      bigint not null,
			replica text not null,
			content text not null,
			primary key (app, seq))`,
		`create table metrics (
			app     text primary key,
			at      bigint not null,
			content text not null)`,
	}}
}

// Store is safe for concurrent use, also by several nodes.
type Store struct{ DB *annex.DB }

// New connects to nothing.
func New(store persistence.Store, ids ident.Source) Store {
	newID := func() string { return ids.New("annex") }
	return Store{annex.New(annex.Config{Store: store, Name: "containers", Migrations: schema(), NewID: newID})}
}

// Add stores what a gateway has sent for the apps of one tenant, by their IDs.
func (s Store) Add(ctx context.Context, tenant string, now time.Time, apps map[string]workload.Telemetry) error {
	return s.DB.Write(ctx, annex.Job{Tenant: tenant, Locks: []string{tenant}, Run: func(ctx context.Context, q annex.Querier) error {
		for id, t := range apps {
			if err := addLines(ctx, q, id, t.Lines[max(len(t.Lines)-workload.KeptLines, 0):]); err != nil {
				return err
			}
			if err := setMetrics(ctx, q, id, now, t.Metrics); err != nil {
				return err
			}
		}
		return nil
	}})
}

func addLines(ctx context.Context, q annex.Querier, app string, lines []workload.Line) error {
	if len(lines) == 0 {
		return nil
	}
	var last int64
	if err := q.QueryRow(ctx, `select coalesce(max(seq), 0) from lines where app = $1`, app).Scan(&last); err != nil {
		return err
	}
	for _, line := range lines {
		last++
		_, err := q.Exec(ctx, `insert into lines values ($1, $2, $3, $4, $5)`,
			app, last, line.Time.UnixMicro(), storable(line.Replica, 63), storable(line.Text, workload.MaxLineBytes))
		if err != nil {
			return err
		}
	}
	_, err := q.Exec(ctx, `delete from lines where app = $1 and seq <= $2`, app, last-workload.KeptLines)
	return err
}

// storable cuts a text, and replaces what PostgreSQL would refuse.
func storable(text string, maxBytes int) string {
	return strings.ReplaceAll(strings.ToValidUTF8(text[:min(len(text), maxBytes)], "\uFFFD"), "\x00", "\uFFFD")
}

func setMetrics(ctx context.Context, q annex.Querier, app string, now time.Time, metrics map[string]int64) error {
	const maxBytes = 2 << 10
	content, err := json.Marshal(metrics)
	if err != nil || len(metrics) == 0 || len(content) > maxBytes {
		return err
	}
	_, err = q.Exec(ctx, `insert into metrics values ($1, $2, $3)
		on conflict (app) do update set at = excluded.at, content = excluded.content`,
		app, now.UnixMicro(), string(content))
	return err
}

// Line has a number that rises by one with each line of its app.
type Line struct {
	workload.Line
	Sequence int64
}

// Lines returns the oldest first.
func (s Store) Lines(ctx context.Context, app string) (all []Line, _ error) {
	err := s.each(ctx, `select seq, at, replica, content from lines where app = $1 order by seq`, app, func(row annex.Rows) error {
		var line Line
		var at int64
		err := row.Scan(&line.Sequence, &at, &line.Replica, &line.Text)
		line.Time = time.UnixMicro(at).UTC()
		all = append(all, line)
		return err
	})
	return all, err
}

// Metrics returns the last ones, however old. The time is zero if there are none.
func (s Store) Metrics(ctx context.Context, app string) (metrics map[string]int64, at time.Time, _ error) {
	err := s.each(ctx, `select at, content from metrics where app = $1`, app, func(row annex.Rows) error {
		var micros int64
		var content string
		if err := row.Scan(&micros, &content); err != nil {
			return err
		}
		at = time.UnixMicro(micros).UTC()
		return json.Unmarshal([]byte(content), &metrics)
	})
	return metrics, at, err
}

// each creates no annex.
func (s Store) each(ctx context.Context, query, app string, use func(annex.Rows) error) error {
	if s.DB == nil {
		return nil
	}
	if exists, err := s.DB.Exists(ctx); err != nil || !exists {
		return err
	}
	return s.DB.Read(ctx, func(q annex.Querier) error {
		rows, err := q.Query(ctx, query, app)
		if err != nil {
			return err
		}
		for err == nil && rows.Next() {
			err = use(rows)
		}
		return errors.Join(err, rows.Err(), rows.Close())
	})
}

// Forget deletes all that is stored of an app.
func (s Store) Forget(ctx context.Context, tenant, app string) error {
	if s.DB == nil {
		return nil
	}
	if exists, err := s.DB.Exists(ctx); err != nil || !exists {
		return err
	}
	return s.DB.Write(ctx, annex.Job{Tenant: tenant, Locks: []string{tenant}, Run: func(ctx context.Context, q annex.Querier) error {
		if _, err := q.Exec(ctx, `delete from lines where app = $1`, app); err != nil {
			return err
		}
		_, err := q.Exec(ctx, `delete from metrics where app = $1`, app)
		return err
	}})
}
