//go:build linux

package guest

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

const (
	// settleFor lets the former gateway cut off its clients before it is fenced, so that they get no errors.
	settleFor = 1500 * time.Millisecond
	// probeEvery is the pause between the probes of a server that works, and probeTimeout bounds each.
	probeEvery, probeTimeout = 2 * time.Second, 5 * time.Second
	// giveUpAfter is how long a server may hang. Its peer may have a better way to Ceph.
	giveUpAfter = time.Minute
	// restFor is how long a member whose server has failed leaves the address to its peer.
	restFor = 15 * time.Second
)

// server is the NFS server. Its start fences the one on the other member.
type server interface {
	start(ctx context.Context, group string, b nfs.Backing) error
	stop(context.Context) error
	probe(context.Context) error
}

type phase int32

const (
	unknown phase = iota // An earlier agent may have left the server running.
	stopped
	starting
	serving
	hanging
	resting
)

// wish is what the document and the election ask of the server.
type wish struct {
	group                 string
	backing               nfs.Backing
	isActive, hasLostPeer bool
}

// supervisor runs the server while the member is active. Only one goroutine calls step.
type supervisor struct {
	clk    clock.Clock
	log    *slog.Logger
	server server
	relay  *relay
	state  atomic.Int32

	backing nfs.Backing // of the running server
	// passiveAt is when the member last was not active, and goodAt when the server last started, answered or failed.
	passiveAt, goodAt time.Duration
}

func (s *supervisor) phase() phase { return phase(s.state.Load()) }

func (s *supervisor) step(ctx context.Context, w wish) {
	now, is := s.clk.Mono(), s.phase()
	if !w.isActive {
		s.passiveAt = now
	}
	switch {
	case is == resting:
		if now-s.goodAt >= restFor {
			s.halt(ctx, stopped)
		}
	case is == unknown, is != stopped && (!w.isActive || w.backing != s.backing):
		s.halt(ctx, stopped)
	case is == stopped && !w.isActive:
		s.relay.shut()
	case is == stopped:
		// A member that is cut off from the subnet is active too. No client reaches it, so it does not fence the one that serves.
		if now-s.passiveAt >= settleFor && (!w.hasLostPeer || s.relay.hasClients()) {
			s.backing, s.goodAt = w.backing, now
			s.state.Store(int32(starting))
			if err := s.server.start(ctx, w.group, w.backing); err != nil {
				s.fail(ctx, err)
			}
		}
	case is != serving || now-s.goodAt >= probeEvery:
		s.check(ctx)
	}
}

func (s *supervisor) check(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	err := s.server.probe(limited)
	switch now, hasServed := s.clk.Mono(), s.phase() != starting; {
	case err == nil:
		s.goodAt = now
		s.state.Store(int32(serving))
		s.relay.open()
	case errors.Is(err, errExport), hasServed && errors.Is(err, syscall.ECONNREFUSED), now-s.goodAt >= giveUpAfter:
		s.fail(ctx, err)
	case hasServed:
		s.state.Store(int32(hanging))
	}
}

func (s *supervisor) fail(ctx context.Context, cause error) {
	s.log.Warn("the NFS server does not work; check that this VM reaches Ceph", "error", cause)
	s.goodAt = s.clk.Mono()
	s.halt(ctx, resting)
}

func (s *supervisor) halt(ctx context.Context, next phase) {
	s.relay.shut()
	if err := s.server.stop(ctx); err != nil { // No client reaches it, and the next start replaces it.
		s.log.Warn("failed to stop the NFS server", "error", err)
	}
	s.state.Store(int32(next))
}
