package api_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// hookedStore runs a function once before the next key lookup, or before the next commit.
type hookedStore struct {
	persistence.Store
	beforeLookup, beforeCommit atomic.Pointer[func()]
	commitErr                  atomic.Pointer[hcp.Error]
}

func (s *hookedStore) install(d *api.Deps) { s.Store, d.Store = d.Store, s }

func runOnce(hook *atomic.Pointer[func()]) {
	if f := hook.Swap(nil); f != nil {
		(*f)()
	}
}

func (s *hookedStore) FindKey(ctx context.Context, k hcp.IdempotencyKey) (persistence.IdempotencyRecord, error) {
	runOnce(&s.beforeLookup)
	return s.Store.FindKey(ctx, k)
}

func (s *hookedStore) Commit(ctx context.Context, c persistence.Commit) error {
	if len(c.Records) > 0 || c.KeyRefusal != nil {
		runOnce(&s.beforeCommit)
	}
	if err := s.commitErr.Load(); err != nil {
		return err
	}
	return s.Store.Commit(ctx, c)
}

// keyRace sends copies of one request, which share an idempotency key, to two nodes.
type keyRace struct {
	*world
	hooks         *hookedStore
	second        *world
	beforeCommand atomic.Pointer[func()]
	isRunning     atomic.Bool // the owner refuses commands
}

func newKeyRace(t *testing.T) *keyRace {
	r := &keyRace{hooks: &hookedStore{}}
	r.world = newWorld(t, r.hooks.install)
	r.second = r.at(r.secondGateway())
	r.created("web")
	r.owner.refuse = func(hcp.Command) (hcp.Answer, error, bool) {
		runOnce(&r.beforeCommand)
		return hcp.Answer{Fault: hcp.Errorf(hcp.CodeConflict, "already_in_state", "the VM is already running").Wire()}, nil, r.isRunning.Load()
	}
	return r
}

// suspend sends a request that stops at the hook. resume lets it continue and returns its response.
func (r *keyRace) suspend(hook *atomic.Pointer[func()], send func(*world) reply) (resume func() reply) {
	reached, released, response := make(chan struct{}), make(chan struct{}), make(chan reply, 1)
	hook.Store(new(func() { close(reached); <-released }))
	release := sync.OnceFunc(func() { close(released) })
	r.t.Cleanup(release)
	go func() { response <- send(r.world) }()
	<-reached
	return func() reply { release(); return <-response }
}

func (r *keyRace) post(path, token, body string) func(*world) reply {
	return func(w *world) reply { return w.do("POST", path, token, body, "Idempotency-Key", "k") }
}

func (r *keyRace) expect(got reply, status int, reason string) {
	r.t.Helper()
	if got.status != status || reason != "" && got.problem(r.t).Reason != reason {
		r.t.Fatalf("got %d %s, want %d %s", got.status, got.body, status, reason)
	}
}

func (r *keyRace) expectStarts(want int) {
	r.t.Helper()
	jobs, err := r.store.ListJobs(r.t.Context(), persistence.JobFilter{Kind: hcp.JobStart, Page: persistence.Page{Limit: 10}})
	if err != nil || len(jobs) != want {
		r.t.Fatalf("%d start jobs, want %d; error: %v", len(jobs), want, err)
	}
}

const (
	startWeb  = "/v1/projects/demo/vms/web/start"
	startMany = "/v1/projects/demo/bulk/start"
)

// CP14: a suspended node applied a request that had been refused on another node meanwhile.
func TestStaleCopyOfARefusedRequestDoesNotCommit(t *testing.T) {
	t.Parallel()
	for _, stage := range []string{"before the key lookup", "before the commit"} {
		t.Run(stage, func(t *testing.T) {
			r := newKeyRace(t)
			start, hook := r.post(startWeb, r.token, "{}"), &r.beforeCommand
			if stage == "before the key lookup" {
				hook = &r.hooks.beforeLookup
			}
			resume := r.suspend(hook, start)
			r.clock.pass(time.Minute)
			r.isRunning.Store(true)
			r.expect(start(r.second), 409, "already_in_state")
			r.isRunning.Store(false)
			r.expect(resume(), 409, hcp.ReasonSuperseded)
			r.expectStarts(0)
			r.expect(start(r.world), 202, "") // A later retry is validated again.
			r.expectStarts(1)
		})
	}
	t.Run("a record", func(t *testing.T) {
		r := newKeyRace(t)
		create := r.post("/v1/ops/orgs", r.ops, `{"name":"new"}`)
		resume := r.suspend(&r.hooks.beforeCommit, create)
		r.expect(r.do("POST", "/v1/ops/orgs", r.ops, `{"name":"new"}`), 201, "")
		r.expect(create(r.second), 409, "name_taken")
		r.expect(r.do("DELETE", "/v1/ops/orgs/new", r.ops, nil), 204, "")
		r.expect(resume(), 409, hcp.ReasonSuperseded)
		r.expect(create(r.second), 201, "")
	})
	t.Run("an item of a bulk operation", func(t *testing.T) {
		r := newKeyRace(t)
		start := r.post(startMany, r.token, `{"vms":["web"]}`)
		resume := r.suspend(&r.beforeCommand, start)
		r.isRunning.Store(true)
		r.expect(start(r.second), 202, "")
		r.isRunning.Store(false)
		r.expect(resume(), 409, hcp.ReasonSuperseded)
		r.expectStarts(0)
	})
	for _, stage := range []string{"before its record", "before its items"} {
		t.Run("a bulk operation "+stage, func(t *testing.T) {
			r := newKeyRace(t)
			start, hook := r.post(startMany, r.token, `{"filter":"name:web","max":1}`), &r.beforeCommand
			if stage == "before its record" {
				hook = &r.hooks.beforeCommit
			}
			resume := r.suspend(hook, start)
			r.created("web-2")
			r.expect(start(r.second), 409, "too_many")
			r.expect(resume(), 409, hcp.ReasonSuperseded)
			r.expectStarts(0)
		})
	}
}

// CP14: a client was told that its request was refused although an earlier copy had just committed.
func TestRefusalYieldsToACopyThatCommittedFirst(t *testing.T) {
	t.Parallel()
	r := newKeyRace(t)
	start := r.post(startWeb, r.token, "{}")
	r.isRunning.Store(true)
	resume := r.suspend(&r.hooks.beforeCommit, start)
	r.isRunning.Store(false)
	accepted := start(r.second)
	r.expect(accepted, 202, "")
	if got := resume(); got.status != 202 || string(got.body) != string(accepted.body) || len(r.auditOf(got)) != 1 {
		t.Errorf("got %d %s with the audit rows %+v", got.status, got.body, r.auditOf(got))
	}
}

// CP14: a refusal that is not stored stops no stale copy, so it must not look final.
func TestRefusalThatCannotBeStoredAsksForARetry(t *testing.T) {
	t.Parallel()
	r := newKeyRace(t)
	r.isRunning.Store(true)
	r.hooks.commitErr.Store(hcp.Errorf(hcp.CodeUnavailable, "disk_full", "the disk is full"))
	r.expect(r.post(startWeb, r.token, "{}")(r.world), 503, "disk_full")
}

// CP14: the refusal of an overlong path was stored, although PostgreSQL cannot index it.
func TestRefusalOfAnOverlongPathIsNotStored(t *testing.T) {
	t.Parallel()
	r := newKeyRace(t)
	r.hooks.beforeCommit.Store(new(func() { t.Error("the refusal was stored") }))
	got := r.post("/v1/projects/demo/vms/"+strings.Repeat("%C3%A9", 500)+"/start", r.token, "{}")(r.world)
	if got.status/100 != 4 || len(r.auditOf(got)) != 1 {
		t.Errorf("got %d %s with the audit rows %+v", got.status, got.body, r.auditOf(got))
	}
}
