package api_test

import (
	"slices"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/internal/clock"
)

// noTimeouts is a clock whose timers of a minute or more never fire, so a request that
// returns did not return because it timed out. It records the periods of its tickers.
type noTimeouts struct {
	clock.Clock
	mu      sync.Mutex
	periods []time.Duration
}

func (c *noTimeouts) install(d *api.Deps) { c.Clock, d.Clock = d.Clock, c }

func (c *noTimeouts) AfterFunc(d time.Duration, f func()) func() bool {
	if d >= time.Minute {
		return func() bool { return true }
	}
	return c.Clock.AfterFunc(d, f)
}

func (c *noTimeouts) NewTicker(d time.Duration) (<-chan time.Time, func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.periods = append(c.periods, d)
	return c.Clock.NewTicker(d)
}

func (c *noTimeouts) hasTicker(period time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Contains(c.periods, period)
}

// manualClock moves and ticks only when the test says so. It serves a server without
// streams or waits, whose only ticker is that of its background work.
type manualClock struct {
	standing
	ticks chan time.Time
}

func (c *manualClock) install(d *api.Deps) {
	c.shifted, c.at, c.ticks = d.Clock.(*shifted), d.Clock.Now(), make(chan time.Time)
	d.Clock = c
}

func (c *manualClock) NewTicker(time.Duration) (<-chan time.Time, func()) { return c.ticks, func() {} }

// advance moves the clock and returns when the background work has run at the new time:
// the second tick is received only after the first one was handled.
func (c *manualClock) advance(d time.Duration) {
	c.move(d)
	c.ticks <- c.Now()
	c.ticks <- c.Now()
}

// stopClock makes time pass only when the test moves the clock, so no rate limit refills by itself.
func stopClock(d *api.Deps) { d.Clock = &standing{shifted: d.Clock.(*shifted), at: d.Clock.Now()} }

// heldClock holds back the timers and tickers of one duration until the test calls release.
type heldClock struct {
	clock.Clock
	duration time.Duration
	released chan struct{}
	release  func()
}

func holdTimers(d time.Duration) *heldClock {
	released := make(chan struct{})
	return &heldClock{duration: d, released: released, release: sync.OnceFunc(func() { close(released) })}
}

func (c *heldClock) install(d *api.Deps) { c.Clock, d.Clock = d.Clock, c }

func (c *heldClock) AfterFunc(d time.Duration, f func()) func() bool {
	if d != c.duration {
		return c.Clock.AfterFunc(d, f)
	}
	return c.Clock.AfterFunc(d, func() { <-c.released; f() })
}

func (c *heldClock) NewTicker(d time.Duration) (<-chan time.Time, func()) {
	if d == c.duration {
		<-c.released
	}
	return c.Clock.NewTicker(d)
}
