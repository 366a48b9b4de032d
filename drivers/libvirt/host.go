package libvirt

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// host is one libvirtd and the connections to it, each class apart: what waits
// on a guest must not hold up what asks the host.
type host struct {
	name    string
	ep      endpoint
	control *link
	agent   *link
	stats   *link
	facts   *factCache
	agents  *agentCache
	panics  panicLog
	screens screenPasswords
	watched atomic.Int32 // event connections that live
	owners  owners

	statsCalls chan struct{} // Holds a token for each call in progress on stats.

	armedBoot atomic.Pointer[hcp.HostBoot] // The boot for which a scan last armed the boot counter.

	pools   poolLocks
	mu      sync.Mutex
	pending map[golibvirt.UUID]reservation // prepared here, not yet defined

	asking chan struct{} // held by the one that asks for kind
	kind   string        // domain type, "" until asked
}

type reservation struct {
	memoryMiB int64
	until     time.Time
}

func newHost(ep endpoint, now func() time.Time) *host {
	return &host{name: ep.name, ep: ep, control: newLink(ep, now), agent: newLink(ep, now),
		stats: newLink(ep, now), statsCalls: make(chan struct{}, maxStatsCalls),
		facts: newFactCache(), agents: newAgentCache(), pending: map[golibvirt.UUID]reservation{}, asking: make(chan struct{}, 1)}
}

func (h *host) close() {
	h.control.close()
	h.agent.close()
	h.stats.close()
}

// call runs one RPC that returns a value on the control connection.
func call[T any](ctx context.Context, h *host, f func(*golibvirt.Libvirt) (T, error)) (T, error) {
	return on(ctx, h.control, f)
}

func on[T any](ctx context.Context, l *link, f func(*golibvirt.Libvirt) (T, error)) (T, error) {
	out := new(T) // f may outlive the call: it writes to what nobody reads then
	var zero T
	err := l.do(ctx, func(lv *golibvirt.Libvirt) error {
		v, err := f(lv)
		*out = v
		return err
	})
	if err != nil {
		return zero, err
	}
	return *out, nil
}

// run is call without a value.
func run(ctx context.Context, h *host, f func(*golibvirt.Libvirt) error) error {
	return h.control.do(ctx, f)
}

// stream runs f on a connection of its own: a slow end of a stream would hold up
// every other call. The connection ends with f or with ctx.
func (h *host) stream(ctx context.Context, f func(*golibvirt.Libvirt) error) error {
	return h.streamTo(ctx, nil, f)
}

// streamTo is stream for a download, whose content goes to data.
func (h *host) streamTo(ctx context.Context, data io.Writer, f func(*golibvirt.Libvirt) error) error {
	s, err := h.dialStream(ctx, data)
	if err != nil {
		return err
	}
	defer s.close()
	return s.use(ctx, f)
}

func (h *host) dialStream(ctx context.Context, data io.Writer) (*session, error) {
	ctx, cancel := context.WithTimeout(ctx, h.ep.limit(dialWithin))
	defer cancel()
	s, err := openSession(ctx, withReplyFirst(h.ep, data))
	if err != nil {
		return nil, &errLink{err: err}
	}
	return s, nil
}

// use runs f on a session of dialStream.
func (s *session) use(ctx context.Context, f func(*golibvirt.Libvirt) error) error {
	if ok, err := s.enter(ctx); !ok {
		return &errLink{err: errors.Join(err, errors.New("the stream connection was lost"))}
	}
	return s.call(ctx, f)
}

// each runs f for all hosts at once and returns the error of each by its place.
func each(hosts []*host, f func(i int, h *host) error) []error {
	errs := make([]error, len(hosts))
	if len(hosts) == 1 {
		errs[0] = f(0, hosts[0])
		return errs
	}
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() { errs[i] = f(i, h) })
	}
	wg.Wait()
	return errs
}
