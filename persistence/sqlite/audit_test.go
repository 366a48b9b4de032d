package sqlite_test

import (
	"context"
	"crypto/ed25519"
	"database/sql"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// What somebody with the database in his hands can do to the audit log is found, and
// the first row that is wrong is named.
func TestAnAuditLogThatWasTamperedWithIsNoticed(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	for name, c := range map[string]struct {
		do   []string // %[1]s to %[9]s are the ids of the rows
		kind string
		row  int // the first bad one; -1: none, a seal is
	}{
		"nothing":               {nil, "", -1},
		"one byte changed":      {[]string{`update audit set body = replace(body, '"result":"ok"', '"result":"oK"') where id = '%[4]s'`}, "row_changed", 3},
		"one column changed":    {[]string{`update audit set actor = 'mallory' where id = '%[5]s'`}, "row_changed", 4},
		"one row deleted":       {[]string{`delete from audit where id = '%[6]s'`}, "row_missing", 5},
		"two rows swapped":      {[]string{`create temp table t as select * from audit`, `update audit set body = (select body from t where id = '%[7]s') where id = '%[3]s'`, `update audit set body = (select body from t where id = '%[3]s') where id = '%[7]s'`}, "row_changed", 2},
		"the tail cut":          {[]string{`delete from audit where time >= (select time from audit where id = '%[7]s')`}, "row_missing", 6},
		"the tail and its seal": {[]string{`delete from audit where time >= (select time from audit where id = '%[7]s')`, `delete from audit_seals where n = 3`}, "tail_cut", -1},
		"a seal in the middle":  {[]string{`delete from audit where id in ('%[4]s', '%[5]s', '%[6]s')`, `delete from audit_seals where n = 2`}, "seal_missing", -1},
		"a mark and its row":    {[]string{`delete from audit where id = '%[4]s'`, `update audit_seals set marks = substr(marks, instr(marks, char(10)) + 1) where n = 2`}, "seal_changed", -1},
		"a row put in":          {[]string{`insert into audit select time, 'aud_x', kind, actor, action, project, request_id, body from audit where id = '%[2]s'`}, "stray", -1},
		"a seal's time":         {[]string{`update audit_seals set at = at + 1 where n = 1`}, "seal_changed", -1},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, path := context.Background(), filepath.Join(t.TempDir(), "hcp.db")
			store, err := sqlite.Open(ctx, sqlite.Config{Path: path, NoSync: true})
			if err != nil {
				t.Fatal(err)
			}
			ids := make([]any, 9)
			var heads []hcp.AuditHead
			at := time.UnixMicro(1_780_000_000_000_000).UTC()
			for i := range ids {
				at = at.Add(time.Second)
				row := hcp.AuditRecord{ID: hcp.AuditID(hcp.FormatID(hcp.KindAudit, [16]byte{6: 0x70, 8: 0x80, 15: byte(i)})), Kind: hcp.AuditCall, Time: at, Actor: fmt.Sprint("user-", i), Action: "vm.create", Result: "ok"}
				ids[i] = string(row.ID)
				if err := store.Commit(ctx, persistence.Commit{Audit: []hcp.AuditRecord{row}}); err != nil {
					t.Fatal(err)
				}
				if i%3 == 2 {
					heads = append(heads, seal(t, store, key, at))
				}
			}
			if err := store.Close(); err != nil {
				t.Fatal(err)
			}
			db, err := sql.Open("sqlite", path)
			if err != nil {
				t.Fatal(err)
			}
			db.SetMaxOpenConns(1)
			for _, query := range c.do {
				if _, err := db.Exec(fmt.Sprintf(query+" -- %[1]s %[2]s %[3]s %[4]s %[5]s %[6]s %[7]s %[8]s %[9]s", ids...)); err != nil {
					t.Fatal(err)
				}
			}
			if err := db.Close(); err != nil {
				t.Fatal(err)
			}
			if store, err = sqlite.Open(ctx, sqlite.Config{Path: path, NoSync: true}); err != nil {
				t.Fatal(err)
			}
			defer store.Close()
			fault := judge(t, store, heads)
			switch {
			case c.kind == "" && fault == nil:
				return
			case fault == nil:
				t.Fatal("nobody noticed")
			case fault.Kind != c.kind, c.row < 0 && fault.Row != "", c.row >= 0 && string(fault.Row) != ids[c.row]:
				t.Errorf("got %+v, want %s of row %d", fault, c.kind, c.row)
			}
			t.Log(fault.Text)
		})
	}
}

func seal(t *testing.T, store *sqlite.Store, key ed25519.PrivateKey, at time.Time) hcp.AuditHead {
	t.Helper()
	tail, err := store.AuditTail(t.Context(), 100)
	if err != nil {
		t.Fatal(err)
	}
	s := hcp.SealAudit(tail.Last, tail.Marks, at, key)
	if err := store.SealAudit(t.Context(), s, tail.Batches); err != nil {
		t.Fatal(err)
	}
	return s.AuditHead
}

func judge(t *testing.T, store *sqlite.Store, heads []hcp.AuditHead) *hcp.AuditFault {
	t.Helper()
	v, fault := hcp.NewAuditVerifier(heads[0].PublicKey, nil, heads)
	if fault != nil {
		return fault
	}
	seals, err := store.AuditSeals(t.Context(), 0, 1000)
	if err != nil {
		t.Fatal(err)
	}
	if span, err := store.AuditSpan(t.Context()); err != nil || span.Strays > 0 {
		return &hcp.AuditFault{Kind: "stray", Text: fmt.Sprint(span.Strays, err)}
	}
	for _, s := range seals {
		if fault := v.Next(s); fault != nil {
			return fault
		}
	}
	return v.End()
}
