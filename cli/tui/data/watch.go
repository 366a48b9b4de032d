package data

import (
	"context"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clock"
)

// Heard are events that came in one bundle.
type Heard struct {
	Events []v1.Event `json:"events"`
	Count  int        `json:"count"` // with those that the bundle had no room for
}

// Link says how the stream of events stands. Up comes again and again while it lives.
type Link struct {
	Up      bool     `json:"up"`
	Ended   bool     `json:"ended,omitempty"` // nobody tries again: the caller may not, or no longer
	Trouble *Trouble `json:"trouble,omitempty"`
}

const (
	// bundleEvery bounds how often the screen hears of events.
	bundleEvery = 100 * time.Millisecond
	// bundleSize is what a bundle holds; of the rest it is only told that there was more.
	bundleSize = 200
	// aliveEvery bounds how often the screen hears that the stream lives.
	aliveEvery = 5 * time.Second
)

// Watch streams the events of all that the caller sees until ctx ends or the server
// refuses for good. It is the only connection that stays open.
func (s *Source) Watch(ctx context.Context, clk clock.Clock, tell func(any)) {
	b := &bundler{clock: clk, tell: tell}
	watch := s.project.WatchEvents
	if s.ops != nil {
		watch = s.ops.WatchEvents
	}
	for cursor := ""; ; {
		err := watch(ctx, client.WatchEvents{Cursor: cursor, Heard: b.heard}, func(r client.Received) error {
			b.add(r.Event)
			return nil
		})
		if ctx.Err() != nil {
			return
		}
		trouble := TroubleOf(err)
		if trouble == nil || trouble.Code != "CURSOR_EXPIRED" {
			tell(Link{Ended: true, Trouble: trouble})
			if trouble == nil || trouble.Code != "UNAUTHORIZED" || s.AwaitToken == nil {
				return
			}
			s.AwaitToken(ctx)
		}
		cursor = "" // what was missed is read from the lists: they follow a link that comes back
	}
}

// bundler hands events on in bundles.
type bundler struct {
	clock clock.Clock
	tell  func(any)

	mu     sync.Mutex
	bundle Heard
	isUp   bool
	toldAt time.Time
}

func (b *bundler) add(e v1.Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.bundle.Count == 0 {
		b.clock.AfterFunc(bundleEvery, b.flush)
	}
	if b.bundle.Count++; b.bundle.Count <= bundleSize {
		b.bundle.Events = append(b.bundle.Events, e)
	}
}

func (b *bundler) flush() {
	b.mu.Lock()
	full := b.bundle
	b.bundle = Heard{}
	b.mu.Unlock()
	b.tell(full)
}

func (b *bundler) heard(err error) {
	b.mu.Lock()
	now := b.clock.Now()
	isNews := b.isUp != (err == nil) || err == nil && now.Sub(b.toldAt) >= aliveEvery
	if isNews {
		b.isUp, b.toldAt = err == nil, now
	}
	b.mu.Unlock()
	if isNews {
		b.tell(Link{Up: err == nil, Trouble: TroubleOf(err)})
	}
}
