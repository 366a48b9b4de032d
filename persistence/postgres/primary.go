package postgres

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/lotuscloud/hcp/internal/clock"
)

const (
	probeLimit = 2 * dialLimit
	// rivalWait is how long a process that starts and has found a primary waits for a newer one.
	rivalWait = time.Second
)

// tracker knows which host of the store URL is the primary, and sends all connections of a process there.
// pgx would try the hosts in order, so a frozen one would use up each caller's time, and a former primary would be accepted.
//
// Whatever goes wrong with a primary leads to a new connection, so each of those has all hosts probed in the background.
// A nil tracker stands for a URL with one host, and does nothing.
type tracker struct {
	cfg   *pgx.ConnConfig
	log   *slog.Logger
	hosts []*trackedHost

	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup

	mu         sync.Mutex
	current    *term
	isStarting bool
}

type trackedHost struct {
	endpoint
	rank int // its position in the URL
	due  chan struct{}

	// The tracker's mutex guards these results of the last probe.
	err        error
	isOutdated bool
}

// term is the time for which one host is the primary. Its end closes every socket to that host.
type term struct {
	host    *trackedHost
	lineage lineage // The tracker's mutex guards it.
	ctx     context.Context
	end     context.CancelFunc
}

// trackPrimary finds the primary. Its errors are those of Open.
func trackPrimary(ctx context.Context, cfg *pgx.ConnConfig, log *slog.Logger) (*tracker, error) {
	endpoints := endpointsOf(cfg)
	if len(endpoints) == 1 {
		return nil, nil
	}
	t := &tracker{cfg: cfg.Copy(), log: log, isStarting: true}
	t.ctx, t.stop = context.WithCancel(context.Background())
	for i, e := range endpoints {
		t.hosts = append(t.hosts, &trackedHost{endpoint: e, rank: i, due: make(chan struct{}, 1)})
	}
	if err := t.start(ctx); err != nil {
		t.close()
		return nil, startError(cfg, err)
	}
	return t, nil
}

// start returns when all hosts have answered, or rivalWait after the first primary has.
func (t *tracker) start(ctx context.Context) error {
	answers := make(chan error, len(t.hosts))
	for _, h := range t.hosts {
		t.running.Go(func() {
			answers <- t.check(h, startLimit)
			t.watch(h)
		})
	}
	wait, giveUp := context.WithCancel(ctx)
	defer giveUp()
	var failures []error
	for pending := len(t.hosts); pending > 0 && wait.Err() == nil; pending-- {
		select {
		case err := <-answers:
			failures = append(failures, err)
			if err == nil {
				stop := clock.Real().AfterFunc(rivalWait, giveUp)
				defer stop()
			}
		case <-wait.Done():
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isStarting = false
	if t.current == nil {
		return errors.Join(append(failures, ctx.Err())...)
	}
	return nil
}

// watch probes a host whenever that is due.
func (t *tracker) watch(h *trackedHost) {
	clk := clock.Real()
	for {
		select {
		case <-t.ctx.Done():
			return
		case <-h.due:
		}
		began := clk.Mono()
		_ = t.check(h, probeLimit) // The host keeps the result.
		pause, cancel := context.WithTimeout(t.ctx, pauseAfter(clk.Mono()-began))
		<-pause.Done()
		cancel()
	}
}

// pauseAfter is the time between two probes of one host. It grows with the last one's duration, because on an overloaded
// server timeouts cause new connections, and the handshakes of their probes would cause further timeouts.
func pauseAfter(probe time.Duration) time.Duration {
	return min(max(3*probe, 100*time.Millisecond), 2*probeLimit)
}

// check probes a host, and makes it the primary if it has replaced the current one.
func (t *tracker) check(h *trackedHost, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(t.ctx, limit)
	defer cancel()
	found, err := probe(ctx, t.cfg, h.endpoint)

	t.mu.Lock()
	defer t.mu.Unlock()
	wasOutdated := h.isOutdated
	h.err, h.isOutdated = err, false
	if now := t.current; now != nil && now.host == h && errors.Is(err, errStandby) && found.timeline < now.lineage.timeline {
		now.lineage = found // Its promotion has been undone, so the primary that it had replaced counts again.
	}
	if err != nil {
		return fmt.Errorf("%s: %w", h, err)
	}
	switch now := t.current; {
	case now == nil:
		t.begin(h, found)
	case now.host == h:
		now.lineage = found
	case found.system == now.lineage.system && found.timeline < now.lineage.timeline:
		h.isOutdated = true
		if !wasOutdated {
			t.log.Warn("ignoring a former PostgreSQL primary that still accepts writes; stop it, or restart hcpd if it was restored on purpose",
				"host", h.String(), "timeline", found.timeline, "primary", now.host.String(), "primary_timeline", now.lineage.timeline)
		}
	case found.system == now.lineage.system && found.timeline > now.lineage.timeline,
		// The remaining hosts are equals, such as two poolers in front of one server.
		now.host.err != nil && stateOf(now.host.err) != codeTooMany,
		t.isStarting && h.rank < now.host.rank:
		t.begin(h, found)
	}
	return nil
}

// begin ends the current term, and starts that of h.
func (t *tracker) begin(h *trackedHost, found lineage) {
	if t.current != nil {
		t.current.end()
	}
	if !t.isStarting {
		t.log.Warn("the PostgreSQL primary has changed", "from", t.current.host.String(), "to", h.String(), "timeline", found.timeline)
	}
	t.current = &term{host: h, lineage: found}
	t.current.ctx, t.current.end = context.WithCancel(t.ctx)
}

// termKey is where a connection's custom data has its term.
const termKey = "term"

// aim returns the configuration for one new connection to the primary.
func (t *tracker) aim(base *pgx.ConnConfig) *pgx.ConnConfig {
	if t == nil {
		return base
	}
	for _, h := range t.hosts {
		select {
		case h.due <- struct{}{}:
		default:
		}
	}
	now, cfg := t.term(), base.Copy()
	keepOnly(cfg, now.host.endpoint)
	cfg.DialFunc = dialWithin(now.ctx, cfg.DialFunc)
	cfg.ValidateConnect = func(ctx context.Context, c *pgconn.PgConn) error {
		c.CustomData()[termKey] = now
		_, err := readLineage(ctx, c)
		return err
	}
	return cfg
}

func (t *tracker) term() *term {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.current
}

// isReplaced reports whether c leads to a host that is no longer the primary.
func isReplaced(c *pgx.Conn) bool {
	of, ok := c.PgConn().CustomData()[termKey].(*term)
	return ok && of.ctx.Err() != nil
}

// close ends the probes, and closes the sockets that are left.
func (t *tracker) close() {
	if t != nil {
		t.stop()
		t.running.Wait()
	}
}

// pinPrimary removes all hosts but the primary from cfg, for work that must not continue on another server.
func pinPrimary(ctx context.Context, cfg *pgx.ConnConfig) error {
	t, err := trackPrimary(ctx, cfg, slog.New(slog.DiscardHandler))
	if t != nil {
		keepOnly(cfg, t.term().host.endpoint)
		t.close()
	}
	return err
}
