package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/persistence"
)

// link is one node's network path to the simulator.
type link struct {
	isCut    atomic.Bool
	requests atomic.Int64
	surveys  atomic.Int64 // drivers opened only to probe
}

// linked is a set of nodes that each reach the simulator through their own proxy.
type linked struct {
	*several
	links            map[string]*link
	hasFormat        atomic.Bool
	home, next, last string // in the order of the cluster's ranking
}

func newLinked(t *testing.T, holdDown time.Duration) *linked {
	l := &linked{several: newSeveral(t), links: map[string]*link{"a": {}, "b": {}, "c": {}}}
	l.hasFormat.Store(true)
	target, err := url.Parse(l.simURL)
	l.must(err)
	l.configure = func(deps *Deps) {
		path, forward := l.links[deps.Members.Self().Name], httputil.NewSingleHostReverseProxy(target)
		forward.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if path.requests.Add(1); path.isCut.Load() {
				panic(http.ErrAbortHandler)
			}
			forward.ServeHTTP(w, r)
		}))
		t.Cleanup(func() { proxy.CloseClientConnections(); proxy.Close() })
		open := deps.Openers["sim"]
		deps.Openers["sim"] = func(ctx context.Context, c drivers.Config) (drivers.Driver, error) {
			if c.Endpoint = proxy.URL; c.ProbeOnly {
				path.surveys.Add(1)
			}
			return open(ctx, c)
		}
		deps.Cluster.TakeoverDelay, deps.Cluster.TakeoverHoldDown = 100*time.Millisecond, holdDown
		deps.Installation = func() hcp.Installation {
			inst := hcp.Installation{Nodes: map[string]hcp.NodeFormats{}}
			if l.hasFormat.Load() {
				inst.Formats = map[hcp.Format]time.Time{hcp.FormatOwnerOverride: time.Unix(1, 0)}
			}
			for name := range l.links {
				inst.Nodes[name] = hcp.NodeFormats{Incarnation: deps.Members.Incarnation(name)}
			}
			return inst
		}
	}
	for name := range l.links {
		l.add(name)
	}
	l.begin("a")
	ranking := cluster.Ranking(l.regs["a"], l.id)
	l.home, l.next, l.last = ranking[0].Node, ranking[1].Node, ranking[2].Node
	l.router = l.routerOf(l.nodes[l.last], l.regs[l.last], l.nodes[l.last].deps.Log)
	return l
}

func (l *linked) record() persistence.ClusterState {
	st, err := l.store.LoadCluster(context.Background(), string(l.id))
	l.must(err)
	return st
}

func (l *linked) awaitOwner(name string) {
	l.t.Helper()
	l.eventually(name+" owns and reaches the cluster", func() bool {
		return l.owner() == name && l.reachable() && cluster.OwnerOf(l.regs[l.last], l.id) == name
	})
}

// awaitMore waits until a counter has grown by n.
func (l *linked) awaitMore(counter *atomic.Int64, n int64) {
	l.t.Helper()
	n += counter.Load()
	l.eventually("more probes are made", func() bool { return counter.Load() >= n })
}

func (l *linked) wantChanges(want ...string) {
	l.t.Helper()
	var got []string
	l.eventually("the owner changes are published", func() bool {
		events, _, err := l.store.EventsAfter(context.Background(), persistence.EventFilter{Types: []hcp.EventType{hcp.EventClusterOwnerChanged}}, 0, 10)
		l.must(err)
		got = nil
		for _, e := range events {
			got = append(got, e.Data.Reason+" "+e.Data.OldNode+e.Data.NewNode)
		}
		return len(got) >= len(want)
	})
	if !slices.Equal(got, want) {
		l.t.Errorf("the owner changes are %q, want %q", got, want)
	}
}

func (l *linked) wantUnmoved(before persistence.ClusterState) {
	l.t.Helper()
	if now := l.record(); now.Epoch != before.Epoch || now.Holder != before.Holder || (now.Cluster.Override == nil) != (before.Cluster.Override == nil) {
		l.t.Fatalf("the cluster moved from %v to %v with override %+v", before.Holder, now.Holder, now.Cluster.Override)
	}
}

// CP12: when only the owner could not reach the hypervisor, the cluster's jobs waited until they failed.
func TestPeerTakesOverJobsAndGivesTheClusterBack(t *testing.T) {
	t.Parallel()
	l := newLinked(t, 200*time.Millisecond)
	jobs := l.load(4)
	l.links[l.home].isCut.Store(true)
	l.awaitOwner(l.next)
	for _, id := range jobs {
		if j := l.final(id); j.State != hcp.JobSucceeded {
			t.Errorf("%s: %v", stepsOf(j), j.Error)
		}
	}
	l.balanced()
	l.links[l.home].isCut.Store(false)
	l.awaitOwner(l.home)
	l.wantChanges("takeover "+l.home+l.next, "failback "+l.next+l.home)
	l.eventually("only the owner has a session", func() bool {
		open, err := l.sim.Sessions(t.Context())
		return err == nil && open.Sessions <= 2 // The default owner could not log out while it was cut off.
	})
}

// CP12: nothing moves when all probes fail, or when the hypervisor then returns for all nodes.
func TestClusterStaysWhenNoNodeReachesIt(t *testing.T) {
	t.Parallel()
	l := newLinked(t, time.Hour)
	before := l.record()
	for _, name := range []string{l.last, l.next, l.home} {
		l.links[name].isCut.Store(true)
	}
	l.awaitMore(&l.links[l.last].surveys, 3)
	l.wantUnmoved(before)
	for _, name := range []string{l.home, l.next, l.last} {
		l.links[name].isCut.Store(false)
	}
	l.awaitOwner(l.home)
	l.wantUnmoved(before)
}

func TestNoPeerProbesWithoutTheFormatOrWithRejectedCredentials(t *testing.T) {
	t.Parallel()
	l := newLinked(t, time.Hour)
	l.hasFormat.Store(false)
	home := l.links[l.home]
	home.isCut.Store(true)
	l.awaitMore(&home.requests, 8)
	l.must(l.sim.Password(t.Context(), "changed"))
	l.must(l.sim.ExpireSessions(t.Context()))
	home.isCut.Store(false)
	l.eventually("the credentials are rejected", func() bool {
		reach, err := l.store.Reachability(t.Context())
		return err == nil && reach[l.id].Reason == "auth_failed"
	})
	l.hasFormat.Store(true)
	home.isCut.Store(true)
	l.awaitMore(&home.requests, 8)
	if n := l.links[l.next].surveys.Load() + l.links[l.last].surveys.Load(); n > 0 {
		t.Errorf("other nodes made %d probes", n)
	}
}

// stalled is an importer whose upload hangs until it is cancelled.
type stalled struct{ started chan<- struct{} }

func (s stalled) ImportImage(ctx context.Context, _, _ string, _ int64, _ io.Reader) (string, error) {
	s.started <- struct{}{}
	<-ctx.Done()
	return "", ctx.Err()
}

// CP12: the new owner must not start while a call of the old owner can still be sent.
func TestTakeoverWaitsForTheOldOwnersCallsAndInterruptsItsUploads(t *testing.T) {
	t.Parallel()
	l := newLinked(t, time.Hour)
	before, home := l.record(), l.nodes[l.home]
	started, finish := make(chan struct{}), make(chan struct{})
	release := sync.OnceFunc(func() { close(finish) })
	defer release()
	home.Submit(l.id, provider.Work{VM: "vm_1", Kind: hcp.JobStart, Mutates: true,
		Do:      func(context.Context, provider.Session) error { started <- struct{}{}; <-finish; return nil },
		Refused: func(err *hcp.Error) { t.Error(err); close(started) }})
	<-started
	uploaded := make(chan error, 1)
	go func() {
		uploaded <- home.ImportImage(t.Context(), l.id, func(d drivers.ImageImporter) error {
			importer := d.(interruptible)
			importer.inner = stalled{started}
			_, err := importer.ImportImage(t.Context(), "image", "", 1, nil)
			return err
		})
	}()
	<-started

	l.links[l.home].isCut.Store(true)
	if err := <-uploaded; err == nil || hcp.AsError(err).Reason != hcp.ReasonMoved {
		t.Fatalf("the upload ended with %v", err)
	}
	l.awaitMore(&l.links[l.home].requests, 5)
	l.wantUnmoved(before)
	release()
	l.awaitOwner(l.next)
	l.must(l.nodes[l.next].ImportImage(t.Context(), l.id, func(d drivers.ImageImporter) error {
		content := []byte("disk")
		_, err := d.ImportImage(t.Context(), "image", fmt.Sprintf("%x", sha256.Sum256(content)), int64(len(content)), bytes.NewReader(content))
		return err
	}))
}

// CP12: the stored override outranks a stale cache, survives an update and lapses with its node.
func TestOverrideStandsUntilItsNodeLeaves(t *testing.T) {
	t.Parallel()
	l := newLinked(t, time.Hour)
	l.links[l.home].isCut.Store(true)
	l.awaitOwner(l.next)
	l.links[l.home].isCut.Store(false)
	before := l.record()
	l.do(hcp.Command{Verb: hcp.VerbClusterPut, Put: &hcp.PutCluster{Cluster: hcp.Cluster{ID: l.id, Name: "renamed", Driver: "sim", Endpoint: l.simURL}}})

	// A restarted default owner that never learns of the override believes that it owns the cluster.
	l.left[l.home]()
	configure := l.configure
	l.configure = func(deps *Deps) {
		configure(deps)
		deps.Members = uninformed{deps.Members.(*cluster.Register)}
		deps.Scan = time.Hour
	}
	l.add(l.home)
	l.eventually("the default owner claims to own the cluster", func() bool { return l.nodes[l.home].Owns(l.id) })
	refused := make(chan *hcp.Error, 1)
	l.nodes[l.home].Submit(l.id, provider.Work{VM: "vm_1", Kind: hcp.JobStart,
		Do:      func(context.Context, provider.Session) error { refused <- nil; return nil },
		Refused: func(err *hcp.Error) { refused <- err }})
	if <-refused == nil {
		t.Error("the default owner ran work in spite of the override")
	}
	l.wantUnmoved(before)

	l.left[l.next]()
	l.awaitOwner(l.home)
	l.wantChanges("takeover "+l.home+l.next, "override_lapsed "+l.next+l.home)
	if o := l.record().Cluster.Override; o != nil {
		t.Errorf("the lapsed override is still stored: %+v", o)
	}
}

// uninformed is a membership whose cache of overrides stays empty.
type uninformed struct{ *cluster.Register }

func (uninformed) SetOverrides([]persistence.ClusterState) {}

func TestClusterCanBeDeletedWhileItIsTakenOver(t *testing.T) {
	t.Parallel()
	l := newLinked(t, time.Hour)
	l.links[l.home].isCut.Store(true)
	l.awaitOwner(l.next)
	l.do(hcp.Command{Verb: hcp.VerbClusterDelete})
	l.eventually("no node keeps the override", func() bool {
		return !slices.ContainsFunc([]string{l.home, l.next, l.last}, func(name string) bool { return l.regs[name].Override(l.id) != cluster.Node{} })
	})
	if c := l.record().Cluster; !c.Deleted || c.Override != nil {
		t.Errorf("the record is %+v", c)
	}
}

func TestPeerProbeChangesNothingAndLogsOut(t *testing.T) {
	t.Parallel()
	l := newLinked(t, time.Hour)
	before, err := l.sim.Sessions(t.Context())
	l.must(err)
	from := peers{node: l.nodes[l.home], provider: &provider.Deps{Policy: provider.DefaultPolicy()}}
	_, err = from.ProbeFrom(l.nodes[l.next].Holder(), l.id)
	l.must(err)
	after, err := l.sim.Sessions(t.Context())
	l.must(err)
	if after.Sessions != before.Sessions || after.Logins != before.Logins+1 {
		t.Errorf("the sessions went from %+v to %+v", before, after)
	}
	counts, err := l.sim.Counts(t.Context())
	l.must(err)
	for op, count := range counts.Ops {
		if count.Effects > 0 && op != simapi.OpLogin && op != simapi.OpLogout {
			t.Errorf("%s had %d effects", op, count.Effects)
		}
	}
}
