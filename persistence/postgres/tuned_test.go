package postgres_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

// openTuned opens a store as hcpd does.
func openTuned(t *testing.T, url string) *postgres.Store {
	t.Helper()
	s, err := postgres.Open(t.Context(), postgres.Config{URL: url, CommitDelay: time.Millisecond, PublishAtCommit: true})
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return withCompactRows(t, s)
}

func withCompactRows(t *testing.T, s *postgres.Store) *postgres.Store {
	t.Helper()
	must(t, s.UseFormats(t.Context(), hcp.Installation{Formats: map[hcp.Format]time.Time{hcp.FormatCompactRows: time.Unix(1, 0)}}))
	return s
}

func TestContractWithCompactRows(t *testing.T) {
	storetest.Run(t, func(t *testing.T) persistence.Store { return withCompactRows(t, open(t, shared.Database(t))) })
}

// live runs the statements of a VM's create, and checks that each read returns this VM's latest commit.
func live(t *testing.T, s *postgres.Store) error {
	ctx, c := t.Context(), storetest.CreateCommit(ident.Random())
	v, job, key := c.VM, &c.Jobs[0], *c.Key
	for step := range 3 {
		job.Step, v.Generation, c.Turn = step, int64(step), &persistence.Turn{Job: job.ID, Attempt: step}
		if err := s.Commit(ctx, c); err != nil {
			return err
		}
		if got, err := s.GetJob(ctx, v.Project, job.ID); err != nil || got.ID != job.ID || got.Step != step {
			return fmt.Errorf("job %s at step %d: got %s at step %d, %v", job.ID, step, got.ID, got.Step, err)
		}
		name := []string{string(v.ID), v.Name}[step%2]
		if got, err := s.GetVM(ctx, v.Project, name); err != nil || got.VM.ID != v.ID || got.VM.Generation != v.Generation {
			return fmt.Errorf("VM %s: got %s, %v", v.ID, got.VM.ID, err)
		}
		if _, err := s.GetVM(ctx, "prj_other", name); !hcp.IsCode(err, hcp.CodeNotFound) {
			return fmt.Errorf("VM of another project: %v", err)
		}
		c.Epoch, c.Seq, c.Key, c.Audit, c.Events = 1, c.Seq+1, nil, nil, c.Events[:1]
		v.Ref, v.CreateIntent, v.Runs = &hcp.ProviderRef{ID: string(v.ID)}, true, true
		c.Holds[0].Amounts = v.Holds()
	}
	if got, err := s.FindKey(ctx, key.IdempotencyKey); err != nil || string(got.Body) != string(key.Body) {
		return fmt.Errorf("response for %s: got %s, %v", v.ID, got.Body, err)
	}
	if _, isFenced := persistence.RefusalOf(s.CheckFence(ctx, persistence.Fence{VM: v.ID, Turn: *c.Turn})); !isFenced {
		return fmt.Errorf("a call for %s passed the fence without a member", v.ID)
	}
	if _, err := s.Publish(ctx, 100); err != nil {
		return err
	}
	return s.PutObserved(ctx, persistence.Governor{Cluster: v.Cluster}, []hcp.Observed{{VM: v.ID, Cluster: v.Cluster}, {VM: "vm_none"}})
}

func connectTo(t *testing.T, url string) *pgx.Conn {
	t.Helper()
	c, err := pgx.Connect(t.Context(), url)
	must(t, err)
	t.Cleanup(func() { _ = c.Close(t.Context()) })
	return c
}

// Every plan is made while the tables are empty. One that scans reads on average half of the VMs in each use.
func TestConcurrentCreatesOnANewDatabase(t *testing.T) {
	const clients, each = 16, 20
	url := shared.Database(t)
	nodes := []*postgres.Store{openTuned(t, url), openTuned(t, url)}
	must(t, nodes[0].Commit(t.Context(), storetest.LoadRoom()))
	var wg sync.WaitGroup
	for i := range clients {
		wg.Go(func() {
			for range each {
				if err := live(t, nodes[i%2]); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	for _, s := range nodes {
		must(t, s.Close()) // A backend reports its statistics when it ends.
	}
	db := connectTo(t, url)
	var scanned string
	must(t, eventually(t, func() error {
		return db.QueryRow(t.Context(), `select coalesce(string_agg(format('%s: %s', name, n), ', '), '') from (
			select indexrelname as name, idx_tup_read as n from pg_stat_user_indexes
			union all select relname, seq_tup_read from pg_stat_user_tables) as reads where n > $1
			having (select count(*) from pg_stat_activity where datname = current_database()) = 1`, 60*clients*each).Scan(&scanned)
	}))
	if scanned != "" {
		t.Errorf("too many rows were read for %d VMs: %s", clients*each, scanned)
	}
	var published, last, misplaced int
	must(t, db.QueryRow(t.Context(), `select count(pos), max(pos), count(*) filter (where pos < earlier)
		from (select pos, lag(pos) over (partition by actor order by seq) as earlier from events) as e`).Scan(&published, &last, &misplaced))
	if published != 5*clients*each || last != published || misplaced > 0 {
		t.Errorf("%d events are published up to position %d, and %d are out of order", published, last, misplaced)
	}
}

func TestACommitDoesNotWaitForAnotherPublisher(t *testing.T) {
	url := shared.Database(t)
	s, other := openTuned(t, url), connectTo(t, url)
	must(t, s.Commit(t.Context(), storetest.LoadRoom()))
	for _, step := range []struct {
		statement string
		last      int64
	}{{`begin`, 3}, {`select from meta where name = 'last_position' for update`, 3}, {`rollback`, 9}} {
		_, err := other.Exec(t.Context(), step.statement)
		must(t, err)
		must(t, s.Commit(t.Context(), storetest.CreateCommit(ident.Random())))
		if last, err := s.LastPosition(t.Context()); err != nil || last != step.last {
			t.Errorf("after %q, the last position is %d, %v; want %d", step.statement, last, err, step.last)
		}
	}
}

// Nearly every transaction updates the last position, so a frozen node is likely to hold that row.
func TestANewConnectionDoesNotWaitForAnotherPublisher(t *testing.T) {
	url := shared.Database(t)
	s := openTuned(t, url) // Its writers connect at their first commit.
	_, err := connectTo(t, url).Exec(t.Context(), `begin; update meta set value = value where name = 'last_position'`)
	must(t, err)
	must(t, s.Commit(t.Context(), storetest.LoadRoom()))
}
