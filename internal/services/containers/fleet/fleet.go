// Package fleet keeps the pods of all apps as their activators want them, and tells the activators which pods are healthy. It
// creates the pods itself, without Deployments, so that it deletes only one that has no requests. While the API server is
// down, the known pods keep serving. Start reading at Fleet.pass.
package fleet

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/containers/activator"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/kubeapi"
)

const (
	// passEvery is the longest pause between two passes, and rereadEvery that between two readings of the pods.
	passEvery, rereadEvery = 500 * time.Millisecond, 5 * time.Second
	// unreachableAfter is for how long the API server may fail before that is reported.
	unreachableAfter = 30 * time.Second
)

// Deps are all required.
type Deps struct {
	Clock clock.Clock
	Dial  activator.Dial
	Links Links
	// Route makes each range of pods reachable through its node.
	Route func(ctx context.Context, pods netip.Prefix, nodes map[netip.Prefix]netip.Addr) error
	// Log gets each line of an app's replicas.
	Log func(appID string, line workload.Line)
	// NewSuffix returns random lowercase letters and digits.
	NewSuffix func() string
}

// App is an app with its activator.
type App struct {
	workload.App
	Activator *activator.App
}

// Fleet is safe for concurrent use, with one Run.
type Fleet struct {
	Deps
	// isActive is set on the one member that changes pods. The other only follows them, so that it can take over at once.
	isActive  atomic.Bool
	document  atomic.Pointer[document]
	report    atomic.Pointer[Report]
	wake      chan struct{}
	podEvents chan struct{}
	byName    sync.Map // has the replicas, for Drain

	// Only the passes use these.
	applied     *document
	cluster     *cluster
	replicas    map[string]*replica
	revisions   map[string]*revision
	activeSince time.Time
	// isStale says that the pods may have changed since readAt, or that the API server has refused a change.
	isStale bool
	readAt  time.Duration
	readErr error
}

type document struct {
	cluster *cluster
	apps    map[string]App
}

// Report is the result of a pass.
type Report struct {
	// Cluster is the ID of the cluster, unless Err says why that has not been read lately.
	Cluster   string
	Err       error
	Revisions map[string]workload.RevisionStatus
}

// New returns a fleet that does nothing until Configure.
func New(d Deps) *Fleet {
	f := &Fleet{Deps: d, wake: make(chan struct{}, 1), podEvents: make(chan struct{}, 1)}
	f.replicas, f.revisions = map[string]*replica{}, map[string]*revision{}
	f.report.Store(&Report{})
	return f
}

// Configure sets what the following passes work toward. The activators must be configured already.
func (f *Fleet) Configure(c workload.Cluster, apps map[string]App) (err error) {
	next := &document{apps: apps}
	if before := f.document.Load(); before != nil && before.cluster.Key == c.Key {
		next.cluster = before.cluster
	} else if next.cluster, err = newCluster(c, f.Dial); err != nil {
		return err
	}
	f.document.Store(next)
	f.Wake()
	return nil
}

// SetActive says whether this member has the address.
func (f *Fleet) SetActive(isActive bool) {
	if f.isActive.Swap(isActive) != isActive {
		f.Wake()
	}
}

// Wake starts a pass soon. It never blocks.
func (f *Fleet) Wake() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// Report returns that of the last pass.
func (f *Fleet) Report() Report { return *f.report.Load() }

// Run works until ctx ends.
func (f *Fleet) Run(ctx context.Context) {
	ticks, stop := f.Clock.NewTicker(passEvery)
	defer stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.podEvents:
			f.isStale = true
		case <-f.wake:
		case <-ticks:
		}
		if d := f.document.Load(); d != nil {
			f.pass(ctx, d)
		}
	}
}

func (f *Fleet) pass(ctx context.Context, d *document) {
	if f.applied != d {
		f.apply(ctx, d)
	}
	isActive := f.isActive.Load()
	if !isActive {
		f.activeSince = time.Time{}
	} else if f.activeSince.IsZero() {
		f.activeSince = f.Clock.Now()
	}
	if f.isStale || f.Clock.Mono()-f.readAt >= rereadEvery {
		f.readErr = f.read(ctx, d)
	}
	mayWrite := isActive && !f.isStale
	var err error
	if mayWrite {
		err = f.cluster.syncLogins(ctx, d.apps)
	}
	statuses, scaleErr := f.scale(ctx, d, mayWrite)
	f.followLogs(ctx)
	report := &Report{Cluster: f.cluster.ID, Err: errors.Join(err, scaleErr), Revisions: statuses}
	if f.readErr != nil && (f.Report().Cluster != f.cluster.ID || f.Clock.Mono()-f.readAt > unreachableAfter) {
		report.Cluster, report.Err = "", f.readErr
	}
	f.report.Store(report)
	if f.readErr != nil || report.Err != nil {
		Pause(ctx, f.Clock, passEvery, nil)
	}
}

// apply retires the replicas of the revisions that a new document lacks, and moves to its cluster.
func (f *Fleet) apply(ctx context.Context, d *document) {
	f.applied, f.isStale = d, true
	for _, r := range f.replicas {
		if _, isListed := d.apps[r.appID].Revisions[r.key]; !isListed && r.isConnected() {
			r.retire()
		}
	}
	if f.cluster == d.cluster {
		return
	}
	if f.cluster != nil {
		f.cluster.stopWatch()
	}
	f.cluster = d.cluster
	ctx, f.cluster.stopWatch = context.WithCancel(ctx)
	go f.cluster.api.Watch(ctx, podsPath, f.podEvents)
}

// read makes the replicas what the API server lists.
func (f *Fleet) read(ctx context.Context, d *document) error {
	f.isStale = true
	limited, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	pods, err := kubeapi.List[pod](limited, f.cluster.api, podsPath+"?labelSelector="+revisionLabel)
	if err == nil {
		err = f.route(limited, f.cluster, pods)
	}
	if err != nil {
		return err
	}
	f.isStale, f.readAt = false, f.Clock.Mono()
	gone := f.replicas
	f.replicas = map[string]*replica{}
	for _, p := range pods {
		name := p.Metadata.Name
		r := gone[name]
		if r == nil {
			r = &replica{appID: p.Metadata.Labels[appLabel], key: p.Metadata.Labels[revisionLabel]}
			f.byName.Store(name, r)
		}
		if r.pod.Status.PodIP != p.Status.PodIP || p.hasEnded() { // A pod gets a new address after its node has restarted.
			r.disconnect()
		}
		r.pod, f.replicas[name] = p, r
		delete(gone, name)
		app := d.apps[r.appID]
		if revision, isKnown := app.Revisions[r.key]; isKnown && !r.isConnected() && p.Status.PodIP != "" && !p.hasEnded() {
			f.connect(ctx, r, app.Activator, revision)
		}
	}
	for name, r := range gone {
		r.disconnect()
		if r.stopLog != nil {
			f.Clock.AfterFunc(time.Second, r.stopLog) // Its last lines may be on their way.
		}
		f.byName.Delete(name)
	}
	return nil
}

// followLogs has the active member read the log of each pod whose container has started.
func (f *Fleet) followLogs(ctx context.Context) {
	for name, r := range f.replicas {
		container := r.pod.container()
		hasLog := container.State.Running != nil || container.State.Terminated != nil || container.LastState.Terminated != nil
		if f.activeSince.IsZero() && r.stopLog != nil {
			r.stopLog()
			r.stopLog = nil
		} else if !f.activeSince.IsZero() && r.stopLog == nil && hasLog {
			var reading context.Context
			reading, r.stopLog = context.WithCancel(ctx)
			go f.followLog(reading, f.cluster, r.appID, name, f.activeSince)
		}
	}
}

// Drain retires a replica that Kubernetes is about to stop, and returns when it has no more requests.
func (f *Fleet) Drain(ctx context.Context, name string) {
	found, _ := f.byName.Load(name)
	r, isKnown := found.(*replica)
	if !isKnown {
		return
	}
	r.keptUntil.Store(int64(f.Clock.Mono() + 3*stopSeconds*time.Second))
	r.retire()
	f.Wake()
	for r.state().Running > 0 && ctx.Err() == nil {
		Pause(ctx, f.Clock, 50*time.Millisecond, nil)
	}
}

// Pause ends early with ctx, or with a value from early, which may be nil.
func Pause(ctx context.Context, clk clock.Clock, d time.Duration, early <-chan struct{}) {
	elapsed := make(chan struct{})
	defer clk.AfterFunc(d, func() { close(elapsed) })()
	select {
	case <-ctx.Done():
	case <-elapsed:
	case <-early:
	}
}
