package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
)

const secret = "S3cr%t:/pa@ss"

func openError(t *testing.T, rawURL, reason string) *hcp.Error {
	t.Helper()
	s, err := postgres.Open(t.Context(), postgres.Config{URL: rawURL})
	if err == nil {
		_ = s.Close()
		t.Fatalf("%s: it was opened, want %s", rawURL, reason)
	}
	var e *hcp.Error
	if !errors.As(err, &e) || e.Reason != reason || e.Hint == "" || !e.Code.Known() {
		t.Fatalf("got %v, want %s with a hint", err, reason)
	}
	for _, shown := range []string{err.Error(), fmt.Sprintf("%+v %#v", e, e.Fields), e.Hint, fmt.Sprint(e.Details)} {
		for _, part := range []string{secret, url.QueryEscape(secret), "S3cr"} {
			if strings.Contains(shown, part) {
				t.Errorf("the password is shown: %s", shown)
			}
		}
	}
	return e
}

func TestWhatIsWrongWithTheDatabaseIsSaid(t *testing.T) {
	server := pgtest.Start(t, pgtest.Options{Strict: []string{"guarded"}})
	plain := server.URL("plain")
	must(t, server.Do(t.Context(), "postgres", "create role guarded login password '"+secret+"'", "create role powerless login",
		"create database plain", "create database latin encoding 'LATIN1' locale 'C' template template0", "revoke create on schema public from public"))
	must(t, server.Do(t.Context(), "plain", "revoke create on schema public from public"))
	with := func(user, password, database string) string {
		return server.URLAs(url.UserPassword(user, password), database)
	}
	elsewhere := func(change func(*url.URL)) string {
		u, err := url.Parse(with("guarded", secret, "plain"))
		must(t, err)
		change(u)
		return u.String()
	}
	for name, c := range map[string]struct {
		url, reason string
		says        []string // in message and hint
	}{
		"no URL":           {"/var/lib/hcp.db", "bad_store_url", []string{"postgres://"}},
		"a rotten URL":     {"postgres://guarded:S3cr%zz@host/db", "bad_store_url", []string{"percent-encode"}},
		"a rotten port":    {"postgres://guarded:S3cr@host:99999999/db", "bad_store_url", nil},
		"a rotten setting": {plain + "&sslmode=maybe", "bad_store_url", nil},
		"nobody listens":   {elsewhere(func(u *url.URL) { u.Host = "127.0.0.1:1" }), "store_unreachable", []string{"127.0.0.1:1", "plain"}},
		"no such host":     {elsewhere(func(u *url.URL) { u.Host = "no-such-host.invalid:5432" }), "store_unreachable", []string{"no-such-host.invalid"}},
		"wrong password":   {with("guarded", secret+"x", "plain"), "store_auth_failed", []string{"guarded", "plain", "pg_hba.conf"}},
		"no TLS there":     {elsewhere(func(u *url.URL) { u.RawQuery = "sslmode=require" }), "store_unreachable", []string{"sslmode"}},
		"no database":      {with("guarded", secret, "nothing"), "store_no_database", []string{"nothing", "createdb --encoding UTF8 --owner guarded nothing"}},
		"no rights":        {with("powerless", "", "plain"), "store_forbidden", []string{"powerless", "alter database plain owner to powerless"}},
		"encoding":         {server.URL("latin"), "store_encoding", []string{"LATIN1"}},
	} {
		e := openError(t, c.url, c.reason)
		for _, s := range c.says {
			if !strings.Contains(e.Message+" "+e.Hint, s) {
				t.Errorf("%s: %q is not in %q, hint %q", name, s, e.Message, e.Hint)
			}
		}
	}
}

func TestAPlainOwnerIsEnough(t *testing.T) {
	server := shared.Server(t)
	must(t, server.Do(t.Context(), "postgres", "drop database if exists of_owner", "drop role if exists owner_of_one",
		"create role owner_of_one login", "create database of_owner owner owner_of_one"))
	s := open(t, server.URLAs(url.User("owner_of_one"), "of_owner"))
	if g, err := s.Generation(t.Context()); err != nil || g == "" {
		t.Errorf("generation %q, %v", g, err)
	}
}

func TestNodesThatStartAtOnceMigrateOnce(t *testing.T) {
	for range 3 {
		rawURL, err := shared.Server(t).Database()
		must(t, err)
		var wg sync.WaitGroup
		generations := make([]string, 4)
		for i := range generations {
			wg.Go(func() {
				s, err := postgres.Open(t.Context(), postgres.Config{URL: rawURL})
				if err != nil {
					t.Error(err)
					return
				}
				generations[i], err = s.Generation(t.Context())
				if err := errors.Join(err, s.Close()); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		for _, g := range generations {
			if g == "" || g != generations[0] {
				t.Errorf("the nodes disagree on the generation: %v", generations)
			}
		}
	}
}

func TestANewerSchemaIsRefused(t *testing.T) {
	rawURL := shared.Database(t)
	do(t, rawURL, "insert into goose_db_version (version_id, is_applied) values (99999, true)")
	if e := openError(t, rawURL, "schema_newer"); !strings.Contains(e.Message, "99999") {
		t.Errorf("the message does not name the schema: %s", e.Message)
	}
}

// During an upgrade a node of the release before that was restarted stayed away.
func TestI10_TheReleaseBeforeStartsOnTheNewSchema(t *testing.T) {
	rawURL := shared.Database(t)
	s, err := postgres.Open(t.Context(), postgres.Config{URL: rawURL})
	must(t, err)
	must(t, s.Close())
	const newest = "(select max(version_id)::text from goose_db_version)"
	do(t, rawURL, "insert into meta (name, value) values ('former_schema', "+newest+")",
		"insert into goose_db_version (version_id, is_applied) values (99999, true)")
	s, err = postgres.Open(t.Context(), postgres.Config{URL: rawURL})
	must(t, err)
	must(t, s.Close())
	do(t, rawURL, "update meta set value = '99998' where name = 'former_schema'")
	openError(t, rawURL, "schema_newer") // two releases on
}

// do runs statements on the database of a URL.
func do(t *testing.T, rawURL string, statements ...string) {
	t.Helper()
	must(t, shared.Server(t).Do(context.Background(), databaseOf(t, rawURL), statements...))
}

func databaseOf(t *testing.T, rawURL string) string {
	t.Helper()
	u, err := url.Parse(rawURL)
	must(t, err)
	return strings.TrimPrefix(u.Path, "/")
}

func TestTextsCompareByTheirBytesWhateverTheDatabaseSays(t *testing.T) {
	// In most languages "a" comes before "B", and pages of ids would come in another
	// order than on SQLite.
	server := shared.Server(t)
	must(t, server.Do(t.Context(), "postgres", "drop database if exists linguistic", "create database linguistic template template0 locale_provider icu icu_locale 'en-US' locale 'C.UTF-8'"))
	s := open(t, server.URL("linguistic"))
	for _, name := range []string{"b", "A", "a", "B", "Ä", "_"} {
		must(t, s.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: persistence.Record{Kind: persistence.RecordZone, ID: "z" + name, Name: name}}}}))
	}
	records, err := s.ListRecords(t.Context(), persistence.RecordZone, "")
	must(t, err)
	var got string
	for _, r := range records {
		got += r.Name
	}
	if got != "AB_abÄ" {
		t.Errorf("got the order %q", got)
	}
	// A later migration that adds a text must say so too.
	must(t, server.Do(t.Context(), "linguistic", `do $$ begin
		if exists (select 1 from information_schema.columns where table_schema = 'public' and data_type = 'text' and collation_name is distinct from 'C') then
			raise exception 'a column of type text has no collation "C"';
		end if;
	end $$`))
}

func TestACopyAndARestoreAreNewHistories(t *testing.T) {
	server := shared.Server(t)
	rawURL := shared.Database(t)
	generation := func(rawURL string) string {
		t.Helper()
		s, err := postgres.Open(t.Context(), postgres.Config{URL: rawURL})
		must(t, err)
		defer func() { must(t, s.Close()) }()
		g, err := s.Generation(t.Context())
		must(t, err)
		return g
	}
	first := generation(rawURL)
	if again := generation(rawURL); again != first {
		t.Error("a restart of a node changed the generation")
	}
	must(t, server.Do(t.Context(), "postgres", "drop database if exists copied", "create database copied template "+databaseOf(t, rawURL)))
	if other := generation(server.URL("copied")); other == first {
		t.Error("a copy has the generation of its original")
	}
	// What pg_restore --clean does: the tables are made anew.
	do(t, rawURL, "create table restored (like events including all)", "insert into restored select * from events", "drop table events", "alter table restored rename to events")
	restored := generation(rawURL)
	if restored == first {
		t.Error("a database restored in place kept its generation: old cursors would skip events")
	}
	if again := generation(rawURL); again != restored {
		t.Error("a restart after the restore changed the generation")
	}
}

func TestARestoreUnderARunningNodeIsNoticed(t *testing.T) {
	// An image of the whole server that was put back looks like the same database; a
	// node that went on knows positions that it does not.
	rawURL := shared.Database(t)
	s := open(t, rawURL)
	must(t, s.Commit(t.Context(), persistence.Commit{Events: []hcp.Event{{ID: "evt_1", Type: hcp.EventSecurityAlert}, {ID: "evt_2", Type: hcp.EventSecurityAlert}}}))
	_, err := s.Publish(t.Context(), 10)
	must(t, err)
	first, err := s.Generation(t.Context())
	must(t, err)
	cut := "select pg_terminate_backend(pid) from pg_stat_activity where datname = current_database() and pid <> pg_backend_pid()"
	do(t, rawURL, cut)
	must(t, eventually(t, func() error {
		return s.Commit(t.Context(), persistence.Commit{Audit: []hcp.AuditRecord{{ID: "aud_1"}}})
	}))
	if g, err := s.Generation(t.Context()); err != nil || g != first {
		t.Errorf("a lost connection changed the generation: %v", err)
	}
	do(t, rawURL, "update events set pos = null where pos = 2", "update meta set value = '1' where name = 'last_position'", cut)
	must(t, eventually(t, func() error {
		return s.Commit(t.Context(), persistence.Commit{Audit: []hcp.AuditRecord{{ID: "aud_2"}}})
	}))
	second, err := s.Generation(t.Context())
	must(t, err)
	if second == first {
		t.Error("the database went back, and its generation stayed")
	}
	do(t, rawURL, cut)
	must(t, eventually(t, func() error {
		return s.Commit(t.Context(), persistence.Commit{Audit: []hcp.AuditRecord{{ID: "aud_3"}}})
	}))
	if g, err := s.Generation(t.Context()); err != nil || g != second {
		t.Errorf("one restore changed the generation twice: %v", err)
	}
}
