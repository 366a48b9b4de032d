package admission

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

// reserve waits for the create's turn in its placement group, its GPU pool and the project's reservations, and chooses
// the reservation to take from. Turns order the creates of one process. Between processes, the commit decides.
func (s *Service) reserve(ctx context.Context, p *plan) (err error) {
	if p.vm.Group != nil && p.leaveGroup == nil {
		if p.leaveGroup, err = s.awaitTurn(ctx, string(p.vm.Group.ID), "this placement group"); err != nil {
			return err
		}
	}
	if p.gpus.pool != "" && p.leaveGPUs == nil {
		if p.leaveGPUs, err = s.awaitTurn(ctx, "GPUs of "+p.gpus.pool, "this GPU pool"); err != nil {
			return err
		}
	}
	if p.tries == 0 && !p.mayTake {
		if err := s.lookForReserved(ctx, p); err != nil {
			return err
		}
	}
	if p.mayTake && p.leaveReservations == nil {
		if p.leaveReservations, err = s.awaitTurn(ctx, "reservations of "+string(p.In.ID), "this project's reservations"); err != nil {
			return err
		}
	}
	return s.findReserved(ctx, p)
}

func (s *Service) awaitTurn(ctx context.Context, key, what string) (leave func(), err error) {
	if leave, err = s.turns.Take(ctx, key); err != nil {
		return nil, hcp.Errorf(hcp.CodeUnavailable, "timeout", "too many requests are waiting for %s", what).WithHint(RepeatHint).WithCause(err)
	}
	return leave, nil
}

// endTurns lets the next create proceed.
func (p *plan) endTurns() {
	if p.leaveReservations != nil {
		p.leaveReservations()
	}
	if p.leaveGPUs != nil {
		p.leaveGPUs()
	}
	if p.leaveGroup != nil {
		p.leaveGroup()
	}
}

// lookForReserved notes whether the project had something reserved for such a VM.
func (s *Service) lookForReserved(ctx context.Context, p *plan) error {
	rows, err := s.Catalog.Reservations.List(ctx)
	p.mayTake = slices.ContainsFunc(rows, func(r catalog.Row[hcp.Reservation]) bool { return p.takesFrom(r.Value, s.Clock.Now()) })
	return err
}

// isMoved reports whether the record had changed when the create was to be accepted.
func isMoved(err error) bool {
	return hcp.IsCode(err, hcp.CodePreconditionFailed) && hcp.AsError(err).Reason == "version_moved"
}

func (p *plan) takesFrom(r hcp.Reservation, now time.Time) bool {
	return r.Serves(p.vm.Project, p.vm.Flavor, p.zones, now)
}

// findReserved chooses the reservation that the create takes from: the one that ends first.
func (s *Service) findReserved(ctx context.Context, p *plan) error {
	p.reserved, p.reservedFor = nil, 0
	if !p.mayTake {
		return nil
	}
	rows, err := s.Catalog.ReservationsOf(ctx, p.In.ID, s.Clock.Now())
	if err != nil {
		return err
	}
	if err := s.emptiestZoneFirst(ctx, p, rows); err != nil {
		return err
	}
	for i, r := range slices.Backward(rows) {
		if p.takesFrom(r.Value, s.Clock.Now()) {
			p.reserved = &rows[i]
			p.reservedFor += r.Value.Remaining()
		}
	}
	return nil
}

// isHeld reports whether the create has reserved capacity on the cluster.
func (p *plan) isHeld(cluster hcp.ClusterID) bool {
	return p.reserved != nil && p.reserved.Value.Left[cluster] > 0
}

// heldFirst prefers clusters with reserved capacity, unless the rule of a placement group prefers another.
func (p *plan) heldFirst(ranked []hcp.Candidate) {
	if p.reserved == nil || p.vm.Group != nil && !p.vm.Group.SpreadsZones() {
		return
	}
	slices.SortStableFunc(ranked, func(a, b hcp.Candidate) int {
		if order := p.request.ZoneCrowd(a.Zone.ID) - p.request.ZoneCrowd(b.Zone.ID); order != 0 {
			return order
		}
		switch heldA, heldB := p.isHeld(a.Cluster), p.isHeld(b.Cluster); {
		case heldA == heldB:
			return 0
		case heldA:
			return -1
		}
		return 1
	})
}

// use is the part of a create on that cluster in its reservation; nil: none.
func (p *plan) use(at hcp.Candidate) *hcp.ReservationUse {
	if p.reserved == nil {
		return nil
	}
	r := p.reserved.Value
	if p.vm.Group != nil && p.vm.Group.SpreadsZones() && at.Zone.ID != r.Zone { // The group has kept the VM out of that zone.
		return nil
	}
	return &hcp.ReservationUse{Next: r.Take(at.Cluster), Version: p.reserved.Version, From: r.Source(at.Cluster)}
}
