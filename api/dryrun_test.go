package api_test

import (
	"database/sql"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// unchanging is a world in which nothing is written but by calls.
func unchanging(t *testing.T) *world {
	return kindWorld(t, func(d *api.Deps) { d.Clock = idle{d.Clock} })
}

// tables are the rows of every table of the store, as text.
func (w *world) tables() map[string][]string {
	w.t.Helper()
	db, err := sql.Open("sqlite", "file:"+filepath.Join(w.dir, "hcp.db")+"?mode=ro")
	must(w.t, err)
	defer db.Close()
	names, err := db.Query(`select name from sqlite_master where type = 'table'`)
	must(w.t, err)
	defer names.Close()
	out := map[string][]string{}
	for names.Next() {
		var name string
		must(w.t, names.Scan(&name))
		out[name] = w.rows(db, name)
	}
	must(w.t, names.Err())
	return out
}

func (w *world) rows(db *sql.DB, table string) (out []string) {
	w.t.Helper()
	rows, err := db.Query("select * from " + table)
	must(w.t, err)
	defer rows.Close()
	columns, err := rows.Columns()
	must(w.t, err)
	cells, into := make([]any, len(columns)), make([]any, len(columns))
	for i := range cells {
		into[i] = &cells[i]
	}
	for rows.Next() {
		must(w.t, rows.Scan(into...))
		out = append(out, fmt.Sprintf("%s", cells))
	}
	must(w.t, rows.Err())
	slices.Sort(out)
	return out
}

// changed names the tables that differ.
func changed(before, after map[string][]string) (names []string) {
	for name := range after {
		if !slices.Equal(before[name], after[name]) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// afterRefusal are the tables in which a refusal is noted, as that of any call.
var afterRefusal = []string{"audit", "audit_unsealed"}

// Every call that changes something can be tried: then it is answered as it would be, and
// no table of the store has changed. Or it says why it cannot.
func TestEveryRouteCanBeTriedOrSaysWhyNot(t *testing.T) {
	t.Parallel()
	w := unchanging(t)
	for _, r := range guardedRoutes() {
		if !r.Mutates() {
			if got := w.callQuery(r, "?dry_run=true", "x", "x", w.token); r.Action.NeedsToken() && got.status < 400 {
				t.Errorf("%s changes nothing and takes dry_run", r.ID)
			}
			continue
		}
		a := w.created("vm-" + strings.ReplaceAll(r.ID, ".", "-"))
		vm, job, token := string(a.ResourceID), string(a.JobID), w.token
		if r.Scope == hcp.ScopeOps {
			token = w.ops
		}
		w.prepare(r)
		w.gives(r, vm)
		before := w.tables()
		got := w.callQuery(r, "?dry_run=true", vm, job, token)
		touched := changed(before, w.tables())
		if r.NoDryRun != "" {
			if p := got.problem(t); p.Reason != "no_dry_run" || !strings.Contains(p.Detail, r.NoDryRun) {
				t.Errorf("%s answered %d: %s", r.ID, got.status, got.body)
			}
			if slices.ContainsFunc(touched, func(name string) bool { return !slices.Contains(afterRefusal, name) }) {
				t.Errorf("%s was refused, and changed %s", r.ID, touched)
			}
			continue
		}
		if bad := w.callQuery(r, "?dry_run=yes", vm, job, token); bad.status != http.StatusBadRequest {
			t.Errorf("%s?dry_run=yes answered %d: %s", r.ID, bad.status, bad.body)
		}
		real := w.callQuery(r, "?dry_run=false", vm, job, token)
		if real.status >= 400 {
			if want, is := real.problem(t), got.problem(t); want.Code != is.Code || want.Reason != is.Reason {
				t.Errorf("%s is refused with %s, its dry run with %s", r.ID, want.Reason, is.Reason)
			}
			w.restore(r)
			continue
		}
		want := http.StatusOK
		if real.status == http.StatusNoContent {
			want = real.status
		}
		if got.status != want || len(touched) > 0 || got.header.Get("Location") != "" {
			t.Errorf("the dry run of %s answered %d and changed %s: %s", r.ID, got.status, touched, got.body)
		}
		w.restore(r)
	}
}

// callQuery is callRoute with a query.
func (w *world) callQuery(r api.Route, query, vm, job, token string) reply {
	w.t.Helper()
	if r.Stream || r.Socket {
		return reply{status: http.StatusBadRequest}
	}
	return w.send(r, w.concrete(r, "demo", vm, job)+query, token)
}

// What the real call is refused for, its dry run is refused for, with the same words.
func TestADryRunIsRefusedAsTheCallWouldBe(t *testing.T) {
	t.Parallel()
	w := unchanging(t)
	w.created("web")
	vms, one := "/v1/projects/demo/vms", "/v1/projects/demo/vms/web"
	w.commit(persistence.Commit{Addresses: []persistence.AddressChange{{Network: frontID, IP: "10.0.0.5", VM: "vm_gone"}}})
	body := func(more string) string { return `{"name":"next","image":"debian","flavor":"small"` + more + `}` }
	cases := []struct {
		name, method, path, token, body string
		before                          func()
		headers                         []string
		reason                          string
	}{
		{name: "name", method: "POST", path: vms, body: `{"name":"web","image":"debian","flavor":"small"}`, reason: "name_taken"},
		{name: "address", method: "POST", path: vms, body: body(`,"networks":["front"],"addresses":{"front":"10.0.0.5"}`), reason: "address_taken"},
		{name: "If-Match", method: "PATCH", path: one, body: `{"description":"x"}`, headers: []string{"If-Match", `"99"`}, reason: "etag_mismatch"},
		{name: "no If-Match", method: "PATCH", path: one, body: `{"description":"x"}`, reason: "if_match_missing"},
		{name: "name of a record", method: "POST", path: "/v1/ops/flavors", token: w.ops, body: `{"name":"small","vcpus":1,"memory_mib":64,"disk_gib":1}`, reason: "name_taken"},
		{name: "in use", method: "DELETE", path: "/v1/ops/projects/demo", token: w.ops, reason: "in_use"},
		{name: "role", method: "POST", path: vms, token: w.issue("vera", hcp.ScopeTenant), body: body(""), reason: "not_found"},
		{name: "policy", method: "POST", path: vms, body: body(""), reason: "policy_denied", before: func() {
			w.do("POST", "/v1/ops/policies", w.ops, `{"name":"none","deny":"vm.name == 'next'"}`)
		}},
		{name: "quota", method: "POST", path: vms, body: `{"name":"more","image":"debian","flavor":"small"}`, reason: "quota_exceeded", before: func() {
			w.do("PUT", "/v1/ops/quotas/project/demo", w.ops, `{"limits":{"vms":1}}`)
		}},
		{name: "capacity", method: "POST", path: vms, body: `{"name":"more","image":"debian","flavor":"small"}`, reason: "no_room", before: func() {
			w.do("PUT", "/v1/ops/quotas/project/demo", w.ops, `{"limits":{"vms":"unlimited"}}`)
			w.commit(persistence.Commit{Capacity: []persistence.CapacityLimit{{Cluster: w.cluster.ID}}})
			w.clock.pass(time.Second) // the picture of the clusters is older than it may be
		}},
		{name: "freeze", method: "POST", path: one + "/stop", reason: "frozen", before: func() {
			w.do("POST", "/v1/ops/freezes", w.ops, `{"scope":"project","target":"demo","reason":"a move"}`)
		}},
	}
	for _, c := range cases {
		if c.before != nil {
			c.before()
		}
		var said []string
		for _, query := range []string{"?dry_run=true", ""} {
			token := c.token
			if token == "" {
				token = w.token
			}
			var in any
			if c.body != "" {
				in = c.body
			}
			r := w.do(c.method, c.path+query, token, in, append([]string{"Idempotency-Key", w.ids.New(hcp.KindCommand)}, c.headers...)...)
			if r.status < 400 {
				t.Errorf("%s%s: answered %d: %s", c.name, query, r.status, r.body)
				continue
			}
			p := r.problem(t)
			said = append(said, fmt.Sprint(p.Code, " ", p.Reason, " ", p.Detail, " ", p.Details))
		}
		if len(said) == 2 && (said[0] != said[1] || !strings.Contains(said[0], " "+c.reason+" ")) {
			t.Errorf("%s: the dry run says %q, the call %q", c.name, said[0], said[1])
		}
	}
}

// A dry run said of each of many VMs that it fits, though all together did not.
func TestADryRunOfManyJudgesThemBehindEachOther(t *testing.T) {
	t.Parallel()
	w := unchanging(t)
	many := func() (b v1.Bulk) {
		w.do("POST", "/v1/projects/demo/bulk/create?dry_run=true", w.token, `{"count":4,"vm":{"name":"many","image":"debian","flavor":"small"}}`,
			"Idempotency-Key", w.ids.New(hcp.KindCommand)).into(t, &b)
		return b
	}
	states := func(b v1.Bulk) (out []string) {
		for _, it := range b.Items {
			state := string(it.State)
			if it.Error != nil {
				state = string(it.Error.Code)
			}
			out = append(out, state)
		}
		return out
	}
	if got := states(many()); !slices.Equal(got, []string{"queued", "queued", "queued", "queued"}) {
		t.Errorf("with room for all: %s", got)
	}
	w.do("PUT", "/v1/ops/quotas/project/demo", w.ops, `{"limits":{"vms":2}}`)
	if got := states(many()); !slices.Equal(got, []string{"queued", "queued", "QUOTA_EXCEEDED", "QUOTA_EXCEEDED"}) {
		t.Errorf("with a quota of two: %s", got)
	}
	w.do("PUT", "/v1/ops/quotas/project/demo", w.ops, `{"limits":{"vms":"unlimited"}}`)
	w.commit(persistence.Commit{Capacity: []persistence.CapacityLimit{{Cluster: w.cluster.ID, Limit: hcp.Sizes{VCPUs: 3, MemoryMiB: 1 << 20, DiskGiB: 1 << 20}}}})
	w.clock.pass(time.Second) // the picture of the clusters is older than it may be
	if got := states(many()); !slices.Equal(got, []string{"queued", "queued", "queued", "NO_CAPACITY"}) {
		t.Errorf("with room for three: %s", got)
	}
}
