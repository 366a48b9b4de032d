//go:build linux

package guest

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

const (
	// leaseFor is how long a claim must stay unchanged before its holder counts as gone.
	leaseFor = 6 * time.Second
	// The holder renews its claim at these intervals. Without its peer, it must notice a takeover within settleFor.
	renewEvery, renewIdleEvery, renewAloneEvery = 2 * time.Second, 10 * time.Second, time.Second
	// An active member that lacks the lease reads it at readEvery. A standby only checks that it reaches Ceph.
	readEvery, readIdleEvery = 500 * time.Millisecond, 10 * time.Second
	// retryEvery limits the logins at the monitors, and the starts of the program, while they fail.
	retryEvery = 2 * time.Second
	// stalledAfter is how long the lease may make no progress before the member reports that.
	stalledAfter = 20 * time.Second
)

// claim is the content of the lease. Its version is zero before the first write, and changes with each.
type claim struct {
	Version    int64  `json:"version"`
	Holder     string `json:"holder"`
	HasClients bool   `json:"has_clients"`
}

// ledger keeps the claim in Ceph, which both members reach even if they cannot reach each other.
type ledger interface {
	// swap writes next unless that is nil or its version is outdated, and returns the claim that Ceph then has.
	swap(ctx context.Context, b nfs.Backing, next *claim) (claim, error)
	disconnect()
}

// aim is what a member wants of the lease.
type aim int

const (
	leave aim = iota
	watch
	hold
)

// standing is what a member knows of the lease. Its times are monotonic.
type standing struct {
	// isFree says that the other member serves no client, and isHeld that this one has had the lease since heldAt.
	// A standby reads too seldom to know the former.
	isFree, isHeld bool
	heldAt         time.Duration
	// answeredAt is when Ceph last answered, and settledAt when it also had no write of the member left to do.
	answeredAt, settledAt time.Duration
}

// lease keeps a member from fencing one that serves clients. It never compares the clocks of the two. It only avoids
// takeovers: the fence that protects the files is the start of the server. Only one goroutine calls step.
type lease struct {
	clk    clock.Clock
	log    *slog.Logger
	ledger ledger
	holder string // differs for each start of the agent

	aim      aim
	backing  nfs.Backing
	isActive bool
	// seen is nil unless the last call has succeeded. changedAt is when the member first saw its version.
	seen               *claim
	changedAt, triedAt time.Duration

	mu    sync.Mutex
	known standing
}

func (l *lease) standing() standing {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.known
}

func (l *lease) note(s standing) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.known = s
}

func (l *lease) step(ctx context.Context, wanted aim, want desiredState, hasClients bool) {
	if l.isActive && !want.isActive {
		known := l.standing()
		known.isFree = false
		l.note(known)
	}
	l.isActive = want.isActive
	if wanted != hold && l.aim == hold && l.seen != nil && l.seen.Holder == l.holder { // This spares the other member the wait.
		l.swap(ctx, &claim{Version: l.seen.Version})
	}
	if wanted == leave || l.aim == leave || want.backing != l.backing {
		now := l.clk.Mono()
		l.seen, l.triedAt = nil, now-readIdleEvery
		l.note(standing{answeredAt: now, settledAt: now})
	}
	if wanted != l.aim || want.backing != l.backing { // A connection outlives its key, which an adoption revokes.
		l.ledger.disconnect()
	}
	l.aim, l.backing = wanted, want.backing
	if next, pause := l.plan(want, hasClients); wanted != leave && l.clk.Mono()-l.triedAt >= pause {
		l.swap(ctx, next)
	}
}

// plan returns what the next call writes, if anything, and how long after the last one it is due.
func (l *lease) plan(want desiredState, hasClients bool) (next *claim, pause time.Duration) {
	switch {
	case l.aim != hold && !want.isActive:
		return nil, readIdleEvery
	case l.seen == nil:
		return nil, retryEvery
	case l.aim != hold || !l.standing().isFree:
		return nil, readEvery
	}
	next = &claim{Version: l.seen.Version, Holder: l.holder, HasClients: hasClients}
	switch {
	case *next != *l.seen:
		return next, 0
	case want.hasLostPeer:
		return next, renewAloneEvery
	case hasClients:
		return next, renewEvery
	}
	return next, renewIdleEvery
}

func (l *lease) swap(ctx context.Context, next *claim) {
	l.triedAt = l.clk.Mono()
	got, err := l.ledger.swap(ctx, l.backing, next)
	now, known := l.clk.Mono(), l.standing()
	if err != nil {
		if l.seen != nil {
			l.log.Warn("failed to read the lease; check that this VM reaches Ceph", "error", err)
		}
		l.seen, known.isFree = nil, known.isHeld
		l.note(known)
		return
	}
	if l.seen == nil || got.Version != l.seen.Version {
		l.changedAt = now
	}
	if next == nil || got.Version != next.Version {
		known.settledAt = now
	}
	isOwn := got.Holder == l.holder
	if isOwn && !known.isHeld {
		known.heldAt = now
	}
	isUnused := !got.HasClients || l.triedAt-l.changedAt >= leaseFor
	known.isHeld, known.isFree = isOwn, isOwn || isUnused && l.isActive
	l.seen, known.answeredAt = &got, now
	l.note(known)
}
