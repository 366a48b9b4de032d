package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/actors/vm"
	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

// heldClaim is a store that gives the first claim of a cluster to the test instead of committing it.
type heldClaim struct {
	persistence.Store
	taken atomic.Bool
	// held receives a function that commits the claim, or fails it with a non-nil error.
	held chan func(error)
}

func (s *heldClaim) Submit(c persistence.Commit, done func(error)) {
	if !ofClusters(c) || !c.Claim || s.taken.Swap(true) {
		s.Store.Submit(c, done)
		return
	}
	s.held <- func(err error) {
		if err != nil {
			done(err)
			return
		}
		s.Store.Submit(c, done)
	}
}

// movable is a membership in which the test can give every cluster to another node.
type movable struct {
	cluster.Membership
	hasMoved atomic.Bool
}

func (m *movable) Nodes() []string {
	if m.hasMoved.Load() {
		return []string{"other"}
	}
	return m.Membership.Nodes()
}

// restartMovable replaces the node with one whose clusters the test can move. Its scan runs
// only once, so its actors learn of a move only from the test.
func (b *bundle) restartMovable() *movable {
	b.t.Helper()
	b.stop()
	log := slog.New(slog.DiscardHandler)
	var err error
	b.bus, err = transport.OpenEmbedded(log)
	b.must(err)
	wakes, err := transport.NewWakes(b.bus)
	b.must(err)
	solo, err := cluster.JoinSolo(b.t.Context(), b.store, "n1", "test")
	b.must(err)
	members := &movable{Membership: solo}
	b.scan = time.Hour
	b.node = b.startNode(b.store, members, wakes, log)
	b.router = b.routerOf(b.node, members, log)
	b.do(hcp.Command{Verb: hcp.VerbClusterProbe})
	return members
}

// tellCluster sends a command straight to the provider actor, so that no router repeats it.
func (b *bundle) tellCluster(c hcp.Command) <-chan error {
	b.t.Helper()
	result := make(chan error, 2)
	b.must(b.node.clusters.Tell(string(b.id), provider.Ask{Command: b.command(c), Reply: replyTo(result)}))
	return result
}

func replyTo(result chan<- error) func(hcp.Answer) {
	return func(a hcp.Answer) {
		if a.Fault != nil {
			result <- a.Fault.Error()
			return
		}
		result <- nil
	}
}

// borrowDriver asks the provider actor for its driver, as consoles and image imports do.
func (b *bundle) borrowDriver() <-chan error {
	b.t.Helper()
	result := make(chan error, 2)
	b.must(b.node.clusters.Tell(string(b.id), provider.Use{Do: func(s provider.Session, refused *hcp.Error) {
		if refused != nil {
			result <- refused
			return
		}
		_, err := s.Driver.Probe(b.t.Context())
		result <- err
	}}))
	return result
}

// flushCluster returns when the provider actor has received every message sent before.
func (b *bundle) flushCluster() {
	received := make(chan struct{})
	b.node.Inquire(b.id, provider.Inquire{Reply: func(provider.Outlook) { close(received) }})
	<-received
}

// wantReasons waits for each result and compares its reason; "" stands for success.
func (b *bundle) wantReasons(reason string, results map[string]<-chan error) {
	b.t.Helper()
	for name, result := range results {
		b.eventually(name+" is answered", func() bool { return len(result) > 0 })
		err, got := <-result, ""
		if err != nil {
			got = hcp.AsError(err).Reason
		}
		if got != reason || (err == nil) != (reason == "") {
			b.t.Errorf("%s: got %v, want reason %q", name, err, reason)
		}
	}
}

// A new owner refused every call that needs the driver with not_governed until its claim was committed.
func TestCallsWaitForTheClaimOfANewOwner(t *testing.T) {
	for name, c := range map[string]struct {
		claimErr error
		reason   string
	}{
		"committed":   {},
		"fenced":      {&persistence.Refusal{Kind: persistence.RefusedFenced, Err: hcp.Errorf(hcp.CodeConflict, "fenced", "planted")}, hcp.ReasonMoved},
		"store fails": {hcp.Errorf(hcp.CodeUnavailable, "store_full", "planted"), "store_unavailable"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBundle(t)
			created := b.create("web")
			b.final(created.Job)
			store := &heldClaim{Store: b.store, held: make(chan func(error), 1)}
			b.wrap = store
			b.restart()
			finishClaim := <-store.held
			results := map[string]<-chan error{
				"orphans":  b.tellCluster(hcp.Command{Verb: hcp.VerbClusterOrphans}),
				"inspect":  b.tellCluster(hcp.Command{Verb: hcp.VerbClusterInspect, Ref: b.vm(created.VM).Ref.ID}),
				"look":     b.tellCluster(hcp.Command{Verb: hcp.VerbClusterLook}),
				"artefact": b.tellCluster(hcp.Command{Verb: hcp.VerbClusterArtefact, Ref: "tiny-bios"}),
				"driver":   b.borrowDriver(),
			}
			b.flushCluster()
			finishClaim(c.claimErr)
			b.wantReasons(c.reason, results)
		})
	}
}

// An owner that let go refused waiting calls with not_governed, or never answered them.
func TestAnOwnerThatLetsGoRedirectsWaitingCalls(t *testing.T) {
	b := newBundle(t)
	created := b.create("web")
	b.final(created.Job)
	members := b.restartMovable()
	b.must(b.sim.Hang(t.Context(), "cluster", 0))
	t.Cleanup(func() { _, _ = b.sim.Release(context.Background(), "") })
	state, err := b.store.LoadCluster(t.Context(), string(b.id))
	b.must(err)
	state.Cluster.Endpoint += "/" // a new endpoint is tried out before it is saved
	waiting := map[string]<-chan error{
		"probe":  b.tellCluster(hcp.Command{Verb: hcp.VerbClusterProbe}),
		"update": b.tellCluster(hcp.Command{Verb: hcp.VerbClusterPut, Put: &hcp.PutCluster{Cluster: state.Cluster}}),
	}
	b.flushCluster()
	members.hasMoved.Store(true)
	b.node.clusters.TellActive(string(b.id), provider.Yield{})
	b.wantReasons(hcp.ReasonMoved, waiting)

	explained := make(chan error, 2)
	b.must(b.node.vms.Tell(string(created.VM), vm.Ask{Command: b.command(hcp.Command{Verb: hcp.VerbExplain, VM: created.VM}), Reply: replyTo(explained)}))
	b.wantReasons(hcp.ReasonMoved, map[string]<-chan error{"explain": explained, "driver": b.borrowDriver()})
}

// An owner that let go closed the driver under an image import that had already started.
func TestAnImportThatHasStartedSurvivesAHandOver(t *testing.T) {
	b := newBundle(t)
	members := b.restartMovable()
	const content, sum = "abc", "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
	b.must(b.node.ImportImage(t.Context(), b.id, func(d drivers.ImageImporter) error {
		members.hasMoved.Store(true)
		b.node.clusters.TellActive(string(b.id), provider.Yield{})
		for len(b.node.clusters.Active()) > 0 && t.Context().Err() == nil {
			<-time.After(time.Millisecond)
		}
		_, err := d.ImportImage(t.Context(), "image", sum, int64(len(content)), strings.NewReader(content))
		return err
	}))
}

func TestEveryCommandFollowsAClusterBetweenNodes(t *testing.T) {
	s := newSeveral(t, "a")
	created := s.create("web")
	s.final(created.Job)
	commands := []hcp.Command{
		{Verb: hcp.VerbClusterOrphans}, {Verb: hcp.VerbClusterLook}, {Verb: hcp.VerbClusterProbe}, {Verb: hcp.VerbClusterSweep},
		{Verb: hcp.VerbClusterInspect, Ref: s.vm(created.VM).Ref.ID}, {Verb: hcp.VerbClusterArtefact, Ref: "tiny-bios"},
		{Verb: hcp.VerbClusterMaintenance}, {Verb: hcp.VerbExplain, VM: created.VM}, {Verb: hcp.VerbRefresh, VM: created.VM},
	}
	ctx, cancel := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	defer callers.Wait()
	defer cancel()
	for _, c := range commands {
		callers.Go(func() {
			for ctx.Err() == nil && s.deliverOnce(s.command(c)) {
				<-time.After(5 * time.Millisecond)
			}
		})
	}
	name := "b"
	for i := 0; cluster.Owner(s.id, []string{"a", name}) != name; i++ {
		name = fmt.Sprintf("b%d", i)
	}
	s.add(name)
	s.eventually("the cluster moves to the new node", func() bool { return s.owner() == name })
	s.left[name]()
	s.eventually("the cluster moves back", func() bool { return s.owner() == "a" })
}

// deliverOnce checks that a command succeeds and, if it changes something, is committed exactly once.
func (s *several) deliverOnce(c hcp.Command) bool {
	c.Deadline = time.Now().Add(time.Minute)
	a, err := s.router.Do(context.Background(), c)
	if err != nil || a.Fault != nil {
		s.t.Errorf("%s: %v %+v", c.Verb, err, a.Fault)
		return false
	}
	want := 0
	if c.Verb == hcp.VerbClusterProbe || c.Verb == hcp.VerbClusterMaintenance || c.Verb == hcp.VerbRefresh {
		want = 1
	}
	rows, err := s.store.ListAudit(context.Background(), persistence.AuditFilter{RequestID: c.Call.RequestID, Kind: hcp.AuditCall, Page: persistence.Page{Limit: 10}})
	if err != nil || len(rows) != want {
		s.t.Errorf("%s left %d audit records, want %d: %v", c.Verb, len(rows), want, err)
		return false
	}
	return true
}
