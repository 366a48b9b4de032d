package postgres_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres"
)

func secretCommit() persistence.Commit {
	return persistence.Commit{Secrets: []persistence.SecretChange{{Name: "test", Sealed: []byte{1}}}}
}

func awaitUnwritable(t *testing.T, s *postgres.Store, reason string) {
	t.Helper()
	must(t, eventually(t, func() error {
		if err := s.CheckWritable(t.Context()); err == nil || hcp.AsError(err).Reason != reason {
			return errors.Join(fmt.Errorf("the check does not report %s", reason), err)
		}
		return nil
	}))
}

// CP4: a read-only database passed the check, and its sessions stayed read-only after the setting was removed.
func TestReadOnlyDatabaseIsReportedAndRecovers(t *testing.T) {
	url := shared.Database(t)
	s, name := open(t, url), databaseOf(t, url)
	admin := func(statements ...string) { must(t, shared.Server(t).Do(t.Context(), "postgres", statements...)) }
	before := s.Stats()
	must(t, s.CheckWritable(t.Context()))
	if s.Stats() != before {
		t.Errorf("the check of a healthy store wrote: %+v", s.Stats())
	}

	admin("alter database "+name+" set default_transaction_read_only = on",
		"select pg_terminate_backend(pid) from pg_stat_activity where datname = '"+name+"'")
	awaitUnwritable(t, s, "store_read_only")
	if err := s.Commit(t.Context(), secretCommit()); err == nil {
		t.Fatal("a read-only database accepted a commit")
	}

	admin("alter database " + name + " reset default_transaction_read_only")
	must(t, eventually(t, func() error { return s.CheckWritable(t.Context()) }))
	must(t, eventually(t, func() error { return s.Commit(t.Context(), secretCommit()) }))
}

// CP4: a database on a full disk passed the check.
func TestFullDiskIsReportedUntilSpaceReturns(t *testing.T) {
	url := shared.Database(t)
	s := open(t, url)
	do(t, url, `create function no_space() returns trigger language plpgsql as $$ begin raise disk_full; end $$`,
		`create trigger no_space before insert on secrets for each row execute function no_space()`,
		`create trigger no_space before insert on meta for each row when (length(new.value) > 1000) execute function no_space()`)
	if err := s.Commit(t.Context(), secretCommit()); err == nil {
		t.Fatal("the disk is not full")
	}
	awaitUnwritable(t, s, "disk_full")
	do(t, url, `drop function no_space cascade`)
	must(t, s.CheckWritable(t.Context()))
}
