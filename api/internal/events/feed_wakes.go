package events

import (
	"context"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

// wakeAllEvery is the number of events after which every stream is woken, so that the streams of quiet
// projects do not fall behind the feed.
const wakeAllEvery = feedKeeps / 2

// streamWakes passes an announcement of new events only to the streams that they concern. Otherwise
// each event of one project would cost CPU time for every open stream of all the others.
type streamWakes struct {
	feed  *feed
	hints rest.Wakes

	mu      sync.Mutex
	streams map[hcp.ProjectID]map[chan struct{}]struct{} // Operators' streams have the empty ID.
	stop    func()                                       // Ends relay, which runs while there are streams.
}

// subscribe returns a channel that receives when the project may have new events.
func (w *streamWakes) subscribe(ctx context.Context, project hcp.ProjectID) (woken <-chan struct{}, stop func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.streams) == 0 {
		w.streams = map[hcp.ProjectID]map[chan struct{}]struct{}{}
		w.stop = w.start(ctx)
	}
	if w.streams[project] == nil {
		w.streams[project] = map[chan struct{}]struct{}{}
	}
	ch := make(chan struct{}, 1)
	w.streams[project][ch] = struct{}{}
	return ch, func() {
		if stopRelay := w.unsubscribe(project, ch); stopRelay != nil {
			stopRelay()
		}
	}
}

func (w *streamWakes) unsubscribe(project hcp.ProjectID, ch chan struct{}) (stopRelay func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if delete(w.streams[project], ch); len(w.streams[project]) == 0 {
		delete(w.streams, project)
	}
	if len(w.streams) > 0 {
		return nil
	}
	return w.stop
}

func (w *streamWakes) start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	hints, stopHints := w.hints.WaitEvents()
	var running sync.WaitGroup
	running.Go(func() { w.relay(ctx, hints) })
	return func() { cancel(); running.Wait(); stopHints() }
}

func (w *streamWakes) relay(ctx context.Context, hints <-chan struct{}) {
	var seen, allWokenAt int64
	for {
		select {
		case <-hints:
		case <-ctx.Done():
			return
		}
		err := w.feed.refresh(ctx)
		start, recent := w.feed.window()
		end := start + int64(len(recent))
		if err != nil || seen < start || seen > end || end-allWokenAt >= wakeAllEvery {
			w.wake(func(hcp.ProjectID) bool { return true })
			seen, allWokenAt = end, end
			continue
		}
		changed := map[hcp.ProjectID]bool{"": true}
		for _, e := range recent[seen-start:] {
			changed[e.project] = true
		}
		w.wake(func(p hcp.ProjectID) bool { return changed[p] })
		seen = end
	}
}

func (w *streamWakes) wake(isConcerned func(hcp.ProjectID) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for project, streams := range w.streams {
		if !isConcerned(project) {
			continue
		}
		for ch := range streams {
			select {
			case ch <- struct{}{}:
			default:
			}
		}
	}
}
