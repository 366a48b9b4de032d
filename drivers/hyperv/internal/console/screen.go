package console

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/internal/rfbserver"
)

const (
	// The pause between captures starts at minPause after a change or input, and doubles up to maxPause.
	minPause, maxPause = 100 * time.Millisecond, 2 * time.Second
	// failureLimit is how long captures may fail, as they do when a live migration switches hosts.
	failureLimit = 20 * time.Second
)

// screen is the state that the sessions of one VM share.
type screen struct {
	hub     *Hub
	key     string
	ctx     context.Context
	stop    context.CancelCauseFunc
	vm      atomic.Pointer[VM]
	display *rfbserver.Display
	// ready is closed after the first capture.
	ready chan struct{}
	// gotInput wakes the poller.
	gotInput chan struct{}
	// inputGate keeps the sessions of one VM from filling the queue of the host's gate.
	inputGate gate
	sessions  int // Guarded by hub.mu.
	// logged is the last return value of a capture that was logged.
	logged uint32
}

func newScreen(h *Hub, key string, vm VM) *screen {
	s := &screen{hub: h, key: key, display: rfbserver.NewDisplay(rfbserver.NewFrame(1024, 768)),
		ready: make(chan struct{}), gotInput: make(chan struct{}, 1), inputGate: make(gate, 1)}
	s.ctx, s.stop = context.WithCancelCause(h.ctx)
	s.vm.Store(&vm)
	return s
}

// poll keeps the display current, and returns why it cannot continue.
func (s *screen) poll() error {
	first, _ := s.display.Frame()
	p := newPicture(first)
	if _, err := s.capture(&p); err != nil {
		return err
	}
	close(s.ready)
	pause, lastSuccess := minPause, s.hub.clock.Mono()
	for {
		s.hub.pause(s.ctx, minPause, nil) // Input shortens only the rest of the pause.
		hadInput := s.hub.pause(s.ctx, pause-minPause, s.gotInput)
		changed, err := s.capture(&p)
		switch {
		case s.ctx.Err() != nil:
			return s.ctx.Err()
		case err == nil:
			lastSuccess = s.hub.clock.Mono()
		case s.hub.clock.Mono()-lastSuccess > failureLimit:
			return err
		default:
			if err := s.relocate(s.ctx); hcp.IsCode(err, hcp.CodeConflict) {
				return err
			}
		}
		if pause = min(2*pause, maxPause); changed || hadInput {
			pause = minPause
		}
	}
}

func (s *screen) capture(p *picture) (changed bool, err error) {
	vm := *s.vm.Load()
	var c Capture
	err = s.hub.Read(s.ctx, vm.Host(), func(ctx context.Context) (err error) {
		c, err = vm.Capture(ctx, p.Known)
		return err
	})
	if c.ReturnValue != 0 && c.ReturnValue != s.logged {
		s.logged = c.ReturnValue
		s.hub.log.Warn("the host returned no picture for a console", slog.String("vm", s.key), slog.String("host", vm.Host()),
			slog.Uint64("return_value", uint64(c.ReturnValue)))
	}
	if err != nil || len(c.Bands) == 0 {
		return false, err
	}
	if err := p.apply(c); err != nil {
		return false, err
	}
	s.display.Show(p.frame)
	return true, nil
}

// relocate finds the VM again after it has moved or its notes have changed.
func (s *screen) relocate(ctx context.Context) error {
	vm := *s.vm.Load()
	return s.hub.Read(ctx, vm.Host(), func(ctx context.Context) error {
		found, err := vm.Relocate(ctx)
		if err == nil {
			s.vm.Store(&found)
		}
		return err
	})
}
