// Package agent is the loop of hcp-agent. It fetches a member's document from hcpd, stores it, has a System and a Role
// apply it, and reports their state. It needs hcpd only for changes, and must never treat a document's value as code.
// Start reading at Run.
package agent

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// System is the operating system of a member.
type System interface {
	// Prepare does for a valid document what roles rely on. It is idempotent.
	Prepare(ctx context.Context, d protocol.Document) error
	// Hold keeps the named virtual IPs for a few more seconds, and drops the others.
	Hold(virtualIPs []string) error
	// GrowVolume makes the file system fill the data volume.
	GrowVolume(ctx context.Context) error
	// Metrics returns those that every agent reports.
	Metrics() map[string]int64
}

// Fault is an error whose reason and message tenants may see. Other errors only go to the log.
type Fault struct {
	Reason, Message string
	// IsInProgress says that nothing has failed, and that the work only takes long.
	IsInProgress bool
}

func (f Fault) Error() string { return f.Message }

// Options are all required.
type Options struct {
	Seed protocol.Seed
	// StateDir has the key and the documents. Only root may read it.
	StateDir string
	System   System
	Roles    map[string]Role // by service
	Clock    clock.Clock
	Log      *slog.Logger
}

const (
	observeEvery = 500 * time.Millisecond
	retryEvery   = time.Second
	growEvery    = 3 * time.Second
)

// exchange sends a report, and returns a document or nothing.
type exchange func(context.Context, protocol.Report) ([]byte, error)

type agent struct {
	Options
	store             *store
	failures          *failures
	syncNow, applyNow signal
	// hasTried is set once Role.Apply has returned. Until then, the role may not know that it should keep an address.
	hasTried atomic.Bool
	// skips is the number of observations to leave out. Only observe uses it.
	skips int

	mu       sync.Mutex
	role     Role // nil until the system is prepared
	observed protocol.Report
}

// Run works until ctx ends. It leaves the engines running, and the virtual IPs to expire.
func Run(ctx context.Context, o Options) error {
	c, err := newClient(o.Seed, o.StateDir, o.Clock.Now)
	if err != nil {
		return err
	}
	defer c.http.CloseIdleConnections()
	for _, role := range o.Roles {
		if caller, isCaller := role.(Caller); isCaller {
			caller.UseCalls(newCaller(c).call)
		}
	}
	return run(ctx, o, c.exchange)
}

func run(ctx context.Context, o Options, hcpd exchange) error {
	stored, err := openStore(o.StateDir)
	if err != nil {
		return err
	}
	a := &agent{Options: o, store: stored, failures: newFailures(o.Clock, o.Log), syncNow: make(signal, 1), applyNow: make(signal, 1)}
	a.observed.Applied = stored.get().applied()
	var inForce *protocol.Document
	var loops sync.WaitGroup
	loops.Go(func() { a.repeat(ctx, protocol.SyncEvery, a.syncNow, func() { a.sync(ctx, hcpd) }) })
	loops.Go(func() { a.repeat(ctx, retryEvery, a.applyNow, func() { inForce = a.converge(ctx, inForce) }) })
	loops.Go(func() { a.repeat(ctx, observeEvery, nil, func() { a.observe(ctx) }) })
	loops.Go(func() { a.repeat(ctx, growEvery, nil, func() { a.failures.record(growing, a.System.GrowVolume(ctx)) }) })
	loops.Wait()
	return nil
}

// repeat calls work at once, and again after each pause or signal.
func (a *agent) repeat(ctx context.Context, pause time.Duration, early signal, work func()) {
	due := make(signal, 1)
	for ctx.Err() == nil {
		work()
		stop := a.Clock.AfterFunc(pause, due.raise)
		select {
		case <-ctx.Done():
		case <-due:
		case <-early:
		}
		stop()
	}
}

// signal wakes a loop. It has a buffer of one.
type signal chan struct{}

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}
