package sqlite_test

import (
	"database/sql"
	"errors"
	"path/filepath"
	"testing"

	"github.com/pressly/goose/v3"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence/migrations"
)

// VMs that were there before storage and running VMs were counted drifted for ever,
// and audit rows of before the chain could be changed by anybody.
func TestAnUpgradeBringsTheBooksUpToDate(t *testing.T) {
	path := filepath.Join(t.TempDir(), "hcp.db")
	db, err := sql.Open("sqlite", path)
	if err != nil {
		t.Fatal(err)
	}
	old, err := goose.NewProvider(goose.DialectSQLite3, db, migrations.FS, goose.WithLogger(goose.NopLogger()))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := old.UpTo(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	insert := `insert into vms (id, epoch, seq, event_seq, org, project, owner, zone, cluster, name, holds_name, lifecycle, activity, power, power_at, state, state_cut, gone,
		has_ref, ref_id, quota_class, vcpus, memory_mib, disk_gib, turn_job, turn_step, turn_attempt, labels, created_at, body)
		values ($1, 1, 1, 0, 'o', 'p', 'alice', 'z', '', $1, 1, 'active', '', $2, 0, $2, 'unknown', 0, 0, '', 1, 2, 512, 10, '', '', 0, '', 1,
		'{"id":"' || $1 || '","holding":true,"power":"' || $2 || '","created_at":"1970-01-01T00:00:00.000001Z"}')`
	for vm, power := range map[string]string{"vm_a": "running", "vm_b": "stopped", "vm_c": "paused"} {
		if _, err := db.Exec(insert, vm, power); err != nil {
			t.Fatal(err)
		}
		for resource, n := range map[string]int{"vms": 1, "vcpus": 2, "memory_mib": 512} {
			if _, err := db.Exec(`insert into quota_holds (vm, resource, amount, org, project, holder) values ($1, $2, $3, 'o', 'p', 'p/alice')`, vm, resource, n); err != nil {
				t.Fatal(err)
			}
			for scope, id := range map[string]string{"org": "o", "project": "p", "user": "p/alice"} {
				if _, err := db.Exec(`insert into quota_counters (scope, id, resource, cap, used) values ($1, $2, $3, null, $4)
					on conflict (scope, id, resource) do update set used = used + excluded.used`, scope, id, resource, n); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	if _, err := db.Exec(`insert into audit (time, id, kind, actor, action, project, request_id, body) values (1, 'aud_1', 'call', 'alice', 'vm.create', 'p', 'r', '{}')`); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}

	s := open(t, path, true)
	var former string
	if db, err = sql.Open("sqlite", path); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(db.QueryRow(`select value from meta where name = 'former_schema'`).Scan(&former), db.Close()); err != nil || former != "2" {
		t.Errorf("the release of before may come back if it knew schema %q, want 2: %v", former, err)
	}
	drift, err := s.VerifyQuota(t.Context(), "")
	if err != nil || len(drift) != 0 {
		t.Errorf("the books drift: %+v, %v", drift, err)
	}
	use, err := s.Quota(t.Context(), hcp.SubjectsOf("o", "p", "alice"))
	if err != nil {
		t.Fatal(err)
	}
	for _, u := range use {
		if u.Lines[0].Used != 3 || u.Lines[3].Used != 30 || u.Lines[5].Used != 2 {
			t.Errorf("%s uses %+v", u.Subject.Scope, u.Lines)
		}
	}
	st, err := s.LoadVM(t.Context(), "vm_a")
	if err != nil || !st.VM.Runs {
		t.Errorf("a running VM does not count as running: %+v, %v", st.VM, err)
	}
	if err := s.SignNotes(t.Context(), []byte("key")); err != nil {
		t.Fatal(err)
	}
	tail, err := s.AuditTail(t.Context(), 10)
	if err != nil || len(tail.Marks) != 1 || tail.Marks[0].ID != "aud_1" || tail.Marks[0].Hash != hcp.HashAudit("{}") {
		t.Errorf("the old audit rows wait for no seal: %+v, %v", tail, err)
	}
}
