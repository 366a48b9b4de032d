package node

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/actors/vm"
	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
	"github.com/lotuscloud/hcp/transport"
)

type boxSpec struct {
	Children int    `json:"children,omitempty" doc:"How many boxes it owns"`
	Uses     string `json:"uses,omitempty" ref:"box" doc:"Another box"`
}

type box = kind.Object[boxSpec, struct{}]

// boxNodes are nodes with the kind box, each with its own connections to one PostgreSQL database.
type boxNodes struct {
	bundle  // only for its helpers
	url     string
	db      *postgres.Store
	project hcp.ProjectID

	holdsChildren atomic.Bool // The create of an owned box waits.
	built         sync.Map    // the back end, by resource ID
	finishedOn    sync.Map    // the node that ran the last step of a create, by resource ID
}

type boxNode struct {
	*admission.Service
	members *cluster.Register
	leave   func()
}

func newBoxNodes(t *testing.T, url string) *boxNodes {
	n := &boxNodes{bundle: bundle{t: t, ids: ident.Random()}, url: url}
	n.db, n.project = n.open(), hcp.ProjectID(n.ids.New(hcp.KindProject))
	var err error
	n.bus, err = transport.OpenEmbedded(slog.New(slog.DiscardHandler))
	n.must(err)
	t.Cleanup(n.bus.Close)
	installation := hcp.Installation{Formats: map[hcp.Format]time.Time{}}
	for _, f := range n.kinds("").Formats() {
		installation.Formats[f] = clock.Real().Now()
	}
	put := func(kind persistence.RecordKind, id string, value any) {
		body, err := json.Marshal(value)
		n.must(err)
		n.must(n.db.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: persistence.Record{Kind: kind, ID: id, Body: body}}}}))
	}
	put(persistence.RecordProject, string(n.project), hcp.Project{ID: n.project, Org: testOrg, Name: "test"})
	put(persistence.RecordInstallation, "installation", installation)
	return n
}

func (n *boxNodes) open() *postgres.Store {
	store, err := postgres.Open(n.t.Context(), postgres.Config{URL: n.url, Now: clock.Real().Now})
	n.must(err)
	n.t.Cleanup(func() { _ = store.Close() })
	return store
}

func (n *boxNodes) kinds(node string) kind.Registry {
	build := func(_ context.Context, b *box) error {
		if n.built.Store(b.ID, true); b.Parent != "" && n.holdsChildren.Load() {
			return kind.Pending{}
		}
		return nil
	}
	remove := func(_ context.Context, b *box) error { n.built.Delete(b.ID); return nil }
	return kind.Registry{kind.Define(kind.Definition[boxSpec, struct{}]{Name: "box", Plural: "boxes", Summary: "A test kind",
		Create: []kind.Step[boxSpec, struct{}]{
			{Name: "build", Do: build, Undo: remove},
			{Name: "children", Children: func(b box) (children []kind.Child) {
				for i := range b.Spec.Children { // Each call has new names, so only the key prevents a duplicate.
					children = append(children, kind.Child{Slot: fmt.Sprint(i), Kind: "box", Body: map[string]any{"name": "child-" + n.ids.New(hcp.KindRequest)}})
				}
				return children
			}},
			{Name: "finish", Do: func(_ context.Context, b *box) error { n.finishedOn.Store(b.ID, node); return nil }},
		},
		Delete: []kind.Step[boxSpec, struct{}]{{Name: "remove", Do: remove}},
	})}
}

func (n *boxNodes) join(name string) boxNode {
	store, kinds, clk := n.open(), n.kinds(name), clock.Real()
	log, same := slog.New(slog.NewTextHandler(n.t.Output(), nil)).With("node", name), func(d time.Duration) time.Duration { return d }
	wakes, err := transport.NewWakes(n.bus)
	n.must(err)
	members, err := cluster.NewRegister(cluster.RegisterDeps{Store: store, Bus: n.bus, Clock: clk, Log: log, Node: name, Jitter: same,
		Policy: cluster.Policy{Heartbeat: 5 * time.Second, TTL: 30 * time.Second}})
	n.must(err)
	var node *Node
	router := cluster.NewRouter(cluster.RouterDeps{Bus: n.bus, Members: members, Clock: clk, Jitter: same, Log: log,
		Local: func(payload []byte, reply func([]byte)) { node.Take(payload, reply) }})
	service, err := admission.New(admission.Deps{Store: store, Kinds: kinds, Commander: router, Clock: clk, IDs: n.ids, Log: log})
	n.must(err)
	node, err = Start(Deps{Store: store, Bus: n.bus, Wakes: wakes, Members: members, Clock: clk, IDs: n.ids, Jitter: same, Log: log, Observer: nobody{},
		Jobs: vm.DefaultPolicy(), Cluster: provider.DefaultPolicy(), Idle: time.Minute, Scan: 100 * time.Millisecond, Kinds: kinds, Children: service})
	n.must(err)
	n.must(members.Join(context.Background()))
	leave := sync.OnceFunc(func() {
		n.must(node.Stop(context.Background()))
		n.must(members.Leave(context.Background()))
		wakes.Close()
	})
	n.t.Cleanup(leave)
	return boxNode{service, members, leave}
}

func (n *boxNodes) submit(through boxNode, verb, target, body string) (hcp.Answer, error) {
	id := n.ids.New(hcp.KindRequest)
	return through.Submit(n.t.Context(), resource.Request{Project: n.project, Kind: "box", Verb: verb, Target: target, Body: json.RawMessage(body),
		Call: hcp.Call{RequestID: hcp.RequestID(id), Actor: "tester", Scope: hcp.ScopeTenant},
		Key:  &hcp.IdempotencyKey{Principal: "tester", Project: n.project, Key: id, Fingerprint: id}})
}

// succeeds waits for the job of an accepted request.
func (n *boxNodes) succeeds(answer hcp.Answer, err error) hcp.Answer {
	n.t.Helper()
	n.must(err)
	var job hcp.Job
	n.eventually("the job ends", func() bool {
		job, err = n.db.GetJob(n.t.Context(), "", answer.Job)
		return err != nil || job.State.Final()
	})
	if job.State != hcp.JobSucceeded {
		n.t.Fatalf("%s: %v, %v", stepsOf(job), job.Error, err)
	}
	return answer
}

// expect compares the number of resources, and checks their edges, quota and back end.
func (n *boxNodes) expect(want int) {
	n.t.Helper()
	all, err := n.db.ListResources(n.t.Context(), persistence.ResourceFilter{Project: n.project, Page: persistence.Page{Limit: persistence.MaxLimit}})
	n.must(err)
	drift, err := n.db.VerifyQuota(n.t.Context(), "")
	n.must(err)
	exists, built := map[string]bool{}, n.countBuilt()
	for _, r := range all {
		exists[r.ID] = true
	}
	for _, r := range all {
		for _, e := range r.Edges {
			if !exists[e.Target] {
				n.t.Errorf("%s refers to %s, which does not exist", r.Name, e.Target)
			}
		}
	}
	if len(all) != want || built != want || len(drift) > 0 {
		n.t.Fatalf("got %d resources, %d objects in the back end and the quota drift %v, want %d", len(all), built, drift, want)
	}
}

func (n *boxNodes) countBuilt() (count int) {
	for range n.built.Range {
		count++
	}
	return count
}

func TestResourcesOnTwoNodes(t *testing.T) {
	t.Parallel()
	var server pgtest.Shared
	t.Cleanup(func() { _ = server.Close() })

	t.Run("a parent's job follows its shard", func(t *testing.T) {
		n := newBoxNodes(t, server.Database(t))
		a := n.join("a")
		n.holdsChildren.Store(true)
		first, err := n.submit(a, "create", "", `{"name": "first", "children": 4}`)
		n.must(err)
		n.eventually("a child is being built", func() bool { return n.countBuilt() > 1 })
		name := "b"
		for i := 0; cluster.Owner(resource.Shard(string(first.VM)), []string{"a", name}) != name; i++ {
			name = fmt.Sprint("b", i)
		}
		b := n.join(name)
		n.eventually("the first node knows the second", func() bool { return len(a.members.Nodes()) == 2 })
		n.holdsChildren.Store(false)
		n.succeeds(first, nil)
		if node, _ := n.finishedOn.Load(string(first.VM)); node != name {
			t.Errorf("the job ended on node %v, want %s", node, name)
		}
		n.expect(5)

		remove, err := n.submit(a, "delete", "first", "")
		b.leave() // The shard moves back during the delete.
		n.succeeds(remove, err)
		n.expect(0)
	})

	t.Run("a delete races a new reference", func(t *testing.T) {
		n := newBoxNodes(t, server.Database(t))
		a, b := n.join("a"), n.join("b")
		n.eventually("the nodes know each other", func() bool { return len(a.members.Nodes()) == 2 && len(b.members.Nodes()) == 2 })
		kept := 0
		for round := range 20 {
			parent := n.succeeds(n.submit(a, "create", "", fmt.Sprintf(`{"name": "parent-%d"}`, round)))
			var remove, create hcp.Answer
			var removeErr, createErr error
			var both sync.WaitGroup
			both.Go(func() { remove, removeErr = n.submit(a, "delete", string(parent.VM), "") })
			both.Go(func() {
				create, createErr = n.submit(b, "create", "", fmt.Sprintf(`{"name": "child-%d", "uses": %q}`, round, parent.VM))
			})
			both.Wait()
			switch {
			case removeErr == nil && hcp.IsCode(createErr, hcp.CodeNotFound):
				n.succeeds(remove, nil)
			case createErr == nil && removeErr != nil && hcp.AsError(removeErr).Reason == "in_use":
				n.succeeds(create, nil)
				kept += 2
			default:
				t.Fatalf("the delete got %v and the create %v, want exactly one to be refused", removeErr, createErr)
			}
			n.expect(kept)
		}
		t.Logf("the create won %d of 20 races", kept/2)
	})
}
