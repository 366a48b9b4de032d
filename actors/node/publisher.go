package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

// publisher gives committed events their gap-free positions and tells readers.
// It gathers for a moment: one flush for many commits.
type publisher struct {
	store persistence.EventLog
	wakes *transport.Wakes
	clock clock.Clock
	log   *slog.Logger
	dirty chan struct{}
	quit  chan struct{}
	done  chan struct{}
	abort context.CancelFunc // ends the calls to the store
}

const (
	publishGather = 25 * time.Millisecond
	publishBatch  = 2000
	publishAtMost = 5 * time.Second // re-read although nobody said that there is something
	// publishOnStop is how long a stop waits for the last events. The rest is stored, and another node or the next start publishes it.
	publishOnStop = 2 * time.Second
)

func newPublisher(store persistence.EventLog, wakes *transport.Wakes, clk clock.Clock, log *slog.Logger) *publisher {
	return &publisher{store: store, wakes: wakes, clock: clk, log: log, dirty: make(chan struct{}, 1),
		quit: make(chan struct{}), done: make(chan struct{})}
}

// wake says that there may be events to publish; it never blocks.
func (p *publisher) wake() {
	select {
	case p.dirty <- struct{}{}:
	default:
	}
}

// PublishEvents gives their positions to events that were committed without an actor. It does not wait for that.
func (n *Node) PublishEvents() { n.publisher.wake() }

func (p *publisher) start() {
	ctx, abort := context.WithCancel(context.Background())
	p.abort = abort
	go p.run(ctx)
}

func (p *publisher) stop() {
	defer p.abort()
	close(p.quit)
	stopTimer := p.clock.AfterFunc(publishOnStop, p.abort)
	defer stopTimer()
	<-p.done
}

func (p *publisher) run(ctx context.Context) {
	defer close(p.done)
	net, stopNet := p.clock.NewTicker(publishAtMost)
	defer stopNet()
	for {
		p.publish(ctx)
		select {
		case <-p.dirty:
		case <-net:
		case <-p.quit:
			p.publish(ctx)
			return
		}
		gathered := make(chan struct{})
		p.clock.AfterFunc(publishGather, func() { close(gathered) })
		select {
		case <-gathered:
		case <-p.quit:
			p.publish(ctx)
			return
		}
		select {
		case <-p.dirty: // The next round covers the commits that came meanwhile.
		default:
		}
	}
}

func (p *publisher) publish(ctx context.Context) {
	for {
		call, cancel := context.WithTimeout(ctx, 10*time.Second)
		n, err := p.store.Publish(call, publishBatch)
		cancel()
		faultlog.Warn(p.log, err, "failed to publish events")
		if err != nil {
			return
		}
		if n > 0 {
			p.wakes.Send(transport.Wake{Events: true})
		}
		if n < publishBatch {
			return
		}
	}
}
