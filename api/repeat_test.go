package api_test

import (
	"context"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
)

// repeating delivers every command twice, as whoever carries it does when no
// answer came, and gives the second answer or none at all.
type repeating struct {
	owner *owner
	lost  bool
}

func (r *repeating) Do(ctx context.Context, c hcp.Command) (hcp.Answer, error) {
	if _, err := r.owner.Do(ctx, c); err != nil {
		return hcp.Answer{}, err
	}
	a, err := r.owner.Do(ctx, c)
	if c.Verb == hcp.VerbClusterVolume { // It only checks a migration.
		return a, err
	}
	if r.lost && c.Verb != hcp.VerbClusterInspect && c.Verb != hcp.VerbClusterArtefact && !strings.HasPrefix(string(c.Verb), "cluster.check_") { // a look before the command that counts
		return hcp.Answer{}, hcp.Errorf(hcp.CodeUnavailable, "owner_unreachable", "the owner did not answer in time")
	}
	return a, err
}

// commanded are the routes whose commands change something at an actor.
func commanded() (routes []api.Route) {
	for _, r := range guardedRoutes() {
		if r.Mutates() && r.Audit == api.AuditActor && r.ID != "ops.clusters.adopt_volume" { // That one commits without an actor.
			routes = append(routes, r)
		}
	}
	return routes
}

// twice is a world behind a second server whose commands are delivered twice.
func twice(t *testing.T, lost bool) (w, repeated *world) {
	w = unchanging(t) // the marker of a slow call would count as a commit
	w.deps.Commander = &repeating{owner: w.owner, lost: lost}
	_, url := w.serve()
	return w, w.at(url)
}

// repeat sends the route's call for a fresh VM, job and cluster, and tells how many
// commits came of it.
func (w *world) repeat(r api.Route, repeated *world, headers ...string) (got reply, commits int64) {
	w.t.Helper()
	name := "web-" + w.ids.New(hcp.KindVM)[3:]
	a := w.created(name)
	w.gives(r, name)
	var cl hcp.ClusterView
	w.do("POST", "/v1/ops/clusters", w.ops, map[string]any{"name": name, "driver": "sim", "endpoint": "http://x"}).into(w.t, &cl)
	target := *repeated
	target.cluster.ID, target.volume = cl.ID, w.volume
	body := w.validBody(r)
	if text, is := body.(string); is {
		body = strings.Replace(strings.Replace(text, `"fresh"`, `"fresh-`+name+`"`, 1), `"new"`, `"new-`+name+`"`, 1)
	}
	token := w.token
	if r.Scope == hcp.ScopeOps {
		token = w.ops
	}
	vm := name
	if r.Scope == hcp.ScopeOps {
		vm = string(a.ResourceID)
	}
	if r.ID == "ops.hosts.drain" { // The new cluster has no hosts.
		target.cluster.ID = w.cluster.ID
	}
	if r.ID == "ops.clusters.adopt" { // only what is in a zone can be adopted
		target.cluster.ID = w.cluster.ID
		m := stray()
		m.Ref.ID = name
		w.shows(m)
		body = strings.NewReplacer(`"7"`, `"`+name+`"`, `"stray"`, `"adopted-`+name+`"`).Replace(wholeAdopt)
	}
	before := w.store.Stats().Commits
	got = target.do(r.Method, target.concrete(r, "demo", vm, string(a.JobID)), token, body, append(headers, "If-Match", "*")...)
	return got, w.store.Stats().Commits - before
}

// acceptedOnce asserts the one row of the request that the actor wrote.
func (w *world) acceptedOnce(r api.Route, got reply) {
	w.t.Helper()
	if rows := w.auditOf(got); len(rows) != 1 || rows[0].Result != "accepted" {
		w.t.Errorf("%s left the audit rows %+v", r.ID, rows)
	}
}

// A command that was delivered twice, because its first answer was lost on the way,
// was two commands where the caller sent no key; with one, the answer claimed to be
// a replay and the call left two audit rows.
func TestACommandDeliveredTwiceHasOneEffect(t *testing.T) {
	t.Parallel()
	w, repeated := twice(t, false)
	for _, r := range commanded() {
		for _, key := range []string{"", w.ids.New(hcp.KindCommand)} {
			if key == "" && r.KeyRequired {
				continue
			}
			var headers []string
			if key != "" {
				headers = []string{"Idempotency-Key", key}
			}
			got, commits := w.repeat(r, repeated, headers...)
			if got.status != r.Status || got.header.Get("Idempotent-Replayed") != "" || commits != 1 {
				t.Errorf("%s with the key %q: answered %d after %d commits, replayed %q: %s", r.ID, key, got.status, commits, got.header.Get("Idempotent-Replayed"), got.body)
			}
			w.acceptedOnce(r, got)
		}
	}
}

// A command that was accepted and whose answer never came left two rows for one
// request: the actor's and that of the refusal.
func TestALostAnswerLeavesOneAuditRow(t *testing.T) {
	t.Parallel()
	w, repeated := twice(t, true)
	for _, r := range commanded() {
		got, commits := w.repeat(r, repeated, "Idempotency-Key", w.ids.New(hcp.KindCommand))
		if p := got.problem(t); got.status != 503 || p.Reason != "owner_unreachable" || got.header.Get("Retry-After") == "" || commits != 1 {
			t.Errorf("%s answered %d after %d commits: %s", r.ID, got.status, commits, got.body)
		}
		w.acceptedOnce(r, got)
	}
}

func TestAKeyOfOurOwnIsNoneThatACallerCanSend(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.created("web")
	r := w.do("POST", "/v1/projects/demo/vms/web/start", w.token, nil)
	key := w.owner.last().Key
	if r.status != 202 || key == nil || !strings.Contains(key.Key, " ") || key.Principal != "alice" || key.Project != w.project.ID {
		t.Fatalf("answered %d; the key is %+v", r.status, key)
	}
	for _, header := range []string{key.Key, `"` + key.Key + `"`} {
		if r := w.do("POST", "/v1/projects/demo/vms/web/start", w.token, nil, "Idempotency-Key", header); r.status != 400 {
			t.Errorf("the key %q was taken: %d", header, r.status)
		}
	}
	// Two calls without a key are two commands.
	w.do("POST", "/v1/projects/demo/vms/web/start", w.token, nil)
	if again := w.owner.last().Key; again == nil || again.Key == key.Key {
		t.Errorf("the next call's key is %+v", again)
	}
	w.do("GET", "/v1/projects/demo/vms/web/explain", w.token, nil)
	w.do("GET", "/v1/ops/clusters/"+string(w.cluster.ID)+"/orphans", w.ops, nil)
	for _, c := range w.owner.commands() {
		isQuestion := c.Verb == hcp.VerbExplain || c.Verb == hcp.VerbClusterOrphans || c.Verb == hcp.VerbClusterOrphanVolumes
		if (c.Key == nil) != isQuestion {
			t.Errorf("%s has the key %+v", c.Verb, c.Key)
		}
	}
}

// The store can lose the answer to a commit (the connection breaks at COMMIT). A
// change of the catalogue then answered 503 although it was made.
func TestACommitOfUnknownOutcomeIsRepeatedAndAppliedOnce(t *testing.T) {
	t.Parallel()
	for _, when := range []fault.When{fault.Before, fault.After} {
		for _, headers := range [][]string{nil, {"Idempotency-Key", "k"}} {
			faults := &fault.Store{}
			w := newWorld(t, func(d *api.Deps) {
				faults = fault.Wrap(d.Store)
				d.Store = faults
			})
			faults.Add(fault.Rule{Method: "Commit", Match: func(c persistence.Commit) bool { return len(c.Records) > 0 }, Nth: 1, Times: 2, When: when, Err: persistence.ErrUnknownOutcome})
			// Then it is away for a while: what was unknown stays so.
			faults.Add(fault.Rule{Method: "Commit", Match: func(c persistence.Commit) bool { return len(c.Records) > 0 }, Nth: 3, Times: 2,
				Err: hcp.Errorf(hcp.CodeUnavailable, "store_unavailable", "the database does not answer")})
			r := w.do("POST", "/v1/ops/orgs", w.ops, `{"name":"fresh"}`, headers...)
			if r.status != 201 || r.header.Get("Idempotent-Replayed") != "" {
				t.Errorf("answered %d: %s", r.status, r.body)
			}
			w.oneCallRow(r, "org", "oscar", "ok")
			rows, err := w.store.ListRecords(t.Context(), persistence.RecordOrg, "")
			must(t, err)
			found := 0
			for _, row := range rows {
				if row.Name == "fresh" {
					found++
				}
			}
			if found != 1 {
				t.Errorf("%d organisations", found)
			}
		}
	}
}
