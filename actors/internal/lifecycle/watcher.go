package lifecycle

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	periodic "github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/persistence"
)

// Watcher runs the observers of the resources whose shards this node owns. It reads their rows itself, and tells an actor
// only of a change, so a resource that stays as it is costs neither an activation nor a commit.
type Watcher struct {
	Deps
	// Tell delivers a message to a resource's actor.
	Tell func(id string, msg any) error
	// WaitEvents returns a channel with a hint whenever events may have been published, and a function to release it.
	WaitEvents func() (<-chan struct{}, func())

	running sync.WaitGroup
	mu      sync.Mutex
	slots   map[string]*semaphore.Weighted // by kind
	watched map[string]*watched            // by ID
	owners  map[string]*watched            // by the ID of a part
}

// watched is one resource. It has at most one observation at a time.
type watched struct {
	kind    *kind.Kind
	id      string
	project hcp.ProjectID
	parts   []resource.Part

	isRunning, isDue bool
}

// maxObservations bounds the observers of one kind that run at once. A stalled one takes a slot for one call timeout.
const maxObservations = 256

// unusedEvery is how often a node looks for the first resource. The node that owns that resource is told at once.
const unusedEvery = time.Minute

// Run observes until ctx ends. It reads no events until a resource with an observer exists.
func (w *Watcher) Run(ctx context.Context) {
	defer w.running.Wait()
	observed := slices.DeleteFunc(slices.Clone(w.Kinds), func(k kind.Kind) bool { return !k.IsObserved() })
	if !w.awaitUse(ctx, observed) {
		return
	}
	w.watched, w.owners, w.slots = map[string]*watched{}, map[string]*watched{}, map[string]*semaphore.Weighted{}
	for _, k := range observed {
		w.slots[k.Name] = semaphore.NewWeighted(maxObservations)
	}
	hints, release := w.WaitEvents()
	defer release()
	pos, err := w.Engine.Store.LastPosition(ctx) // The first sweeps see what was committed before it.
	for _, k := range observed {
		// Its observations outlast a round, so they run until ctx ends.
		sweep := func(context.Context) (bool, error) { return false, w.sweep(ctx, &k) }
		defer w.every(k.ObserveEvery, &k, sweep)()
	}
	w.followEvents(ctx, observed, hints, pos, err)
}

// awaitUse waits until one of the kinds has a resource. It returns false if ctx ends first.
func (w *Watcher) awaitUse(ctx context.Context, observed kind.Registry) bool {
	for _, k := range observed {
		filter := persistence.ResourceFilter{AllProjects: true, Kind: k.Name, Page: persistence.Page{Limit: 1}}
		look := func(ctx context.Context) (bool, error) {
			rows, err := persistence.ResourcesOf(w.Engine.Store).ListResources(ctx, filter)
			if len(rows) > 0 {
				w.hintInUse()
			}
			return false, err
		}
		defer w.every(unusedEvery, &k, look)()
	}
	select {
	case <-w.InUse:
		return true
	case <-ctx.Done():
		return false
	}
}

// every runs a step for a kind at once, and then at an interval.
func (w *Watcher) every(interval time.Duration, k *kind.Kind, step periodic.Step) (stop func()) {
	worker := periodic.Worker{Step: step, Every: interval, Failure: "failed to read the " + k.Plural + " to observe"}
	return worker.Start(w.Engine.Clock, w.Engine.Log)
}

// sweep observes all resources of a kind.
func (w *Watcher) sweep(ctx context.Context, k *kind.Kind) error {
	filter := persistence.ResourceFilter{AllProjects: true, Kind: k.Name, Page: persistence.Page{Limit: persistence.MaxLimit}}
	for {
		rows, err := persistence.ResourcesOf(w.Engine.Store).ListResources(ctx, filter)
		for _, r := range rows {
			w.start(ctx, watched{kind: k, id: r.ID, project: r.Project}, &r)
		}
		if ctx.Err() != nil {
			return nil
		}
		if err != nil || len(rows) < filter.Page.Limit {
			return err
		}
		last := rows[len(rows)-1]
		filter.Page.After = &persistence.Position{CreatedAt: last.CreatedAt, ID: last.ID}
	}
}

// followEvents observes each resource that an event is about, or whose part that is. The sweeps make up for missed events.
// err is the error of reading pos.
func (w *Watcher) followEvents(ctx context.Context, observed kind.Registry, hints <-chan struct{}, pos int64, err error) {
	for {
		select {
		case <-hints:
		case <-ctx.Done():
			return
		}
		if err != nil { // The position may have been purged, or be that of a store that has been replaced.
			pos, err = w.Engine.Store.LastPosition(ctx)
		}
		for isBehind := err == nil; isBehind; {
			var events []hcp.Event
			events, pos, err = w.Engine.Store.EventsAfter(ctx, persistence.EventFilter{}, pos, persistence.MaxLimit)
			for _, e := range events {
				w.notice(ctx, observed, e)
			}
			isBehind = len(events) == persistence.MaxLimit
		}
	}
}

func (w *Watcher) notice(ctx context.Context, observed kind.Registry, e hcp.Event) {
	id := e.Subject[strings.LastIndexByte(e.Subject, '/')+1:]
	if k, isObserved := observed.OfID(id); isObserved && e.Type != hcp.EventUsageReported {
		w.start(ctx, watched{kind: &k, id: id, project: e.Project}, nil)
	}
	w.mu.Lock()
	owner := w.owners[id]
	w.mu.Unlock()
	if owner != nil {
		w.start(ctx, watched{kind: owner.kind, id: owner.id, project: owner.project}, nil)
	}
}

// start observes a resource in the background, after the observation that is running. row is nil if it must be read.
func (w *Watcher) start(ctx context.Context, of watched, row *resource.Resource) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.watched[of.id]
	switch isOwn := w.Engine.Owns(resource.Shard(of.id)); {
	case r != nil && r.isRunning:
		r.isDue = true
		return
	case !isOwn:
		w.forget(r)
		return
	case r == nil:
		r = &of
		w.watched[r.id] = r
	}
	r.isRunning = true
	w.running.Go(func() {
		for isDue := true; isDue && w.slots[r.kind.Name].Acquire(ctx, 1) == nil; row = nil {
			seen, err := w.observe(ctx, r, row)
			w.slots[r.kind.Name].Release(1)
			isDue = w.finish(r, seen, err)
		}
	})
}

// finish reports whether the resource must be observed again.
func (w *Watcher) finish(r *watched, row resource.Resource, err error) (isDue bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if hcp.IsCode(err, hcp.CodeNotFound) {
		w.forget(r)
		return false
	}
	isSame := func(a, b resource.Part) bool { return a.ID == b.ID }
	if err == nil && !slices.EqualFunc(r.parts, row.Parts, isSame) {
		w.forget(r)
		r.parts, w.watched[r.id] = row.Parts, r
		for _, p := range r.parts {
			w.owners[p.ID] = r
		}
		r.isDue = true // An event of a new part may have passed unnoticed meanwhile.
	}
	r.isRunning, r.isDue = r.isDue, false
	return r.isRunning
}

func (w *Watcher) forget(r *watched) {
	if r == nil {
		return
	}
	delete(w.watched, r.id)
	for _, p := range r.parts {
		delete(w.owners, p.ID)
	}
}

// observe calls the observer once, and returns the row that it saw. The error is that of reading the row.
func (w *Watcher) observe(ctx context.Context, of *watched, row *resource.Resource) (resource.Resource, error) {
	if row == nil {
		st, err := persistence.ResourcesOf(w.Engine.Store).GetResource(ctx, of.project, of.kind.Name, of.id)
		if err != nil {
			return st.Resource, err
		}
		row = &st.Resource
	}
	if !isObservable(*row) {
		return *row, nil
	}
	o := w.Deps.observe(ctx, of.kind, *row, false)
	if ctx.Err() == nil && o.changes(*of.kind, *row, w.Engine.Clock.Now()) {
		_ = w.Tell(of.id, o) // The next observation finds the same change.
	}
	return *row, nil
}
