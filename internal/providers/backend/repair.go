package backend

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Repair is the last comparison that an operator has requested. Any node stores the request, and the leader its result.
type Repair struct {
	RequestedAt time.Time `json:"requested_at"`
	FinishedAt  time.Time `json:"finished_at,omitzero"`
	Repaired    int       `json:"repaired,omitempty"`
}

// RequestRepair replaces the last repair. Its time identifies the request, so it advances even if the clock does not.
func (p *Provider) RequestRepair(now time.Time) {
	p.Repair = Repair{RequestedAt: slices.MaxFunc([]time.Time{now, p.Repair.RequestedAt.Add(time.Microsecond)}, time.Time.Compare)}
}

// WithUnrepaired returns the provider with other findings of drift repair, and with the health that follows from them.
func (p Provider) WithUnrepaired(now time.Time, unrepaired []string) Provider {
	if h := p.Health; h.State == Healthy || h.State == Degraded {
		checked := slices.DeleteFunc(slices.Clone(h.Warnings), func(w string) bool { return slices.Contains(p.Unrepaired, w) })
		p.Health = h.next(now, h.Version, slices.Concat(checked, unrepaired), nil)
	}
	p.Unrepaired = unrepaired
	return p
}

// StoreState stores what was observed of a provider over a version of its record, with an event if its health differs
// from before. It does nothing if an operator or another leader has stored a newer version.
func StoreState(ctx context.Context, store persistence.Store, p Provider, version int64, before Health,
	id hcp.EventID, now time.Time,
) error {
	record, err := p.Record(version)
	if err != nil {
		return err
	}
	commit := persistence.Commit{Records: []persistence.RecordChange{record}}
	if p.Health.Differs(before) {
		event := p.HealthEvent()
		event.ID, event.Actor, event.Time = id, "hcp", now
		commit.Events = []hcp.Event{event}
	}
	err = store.Commit(ctx, commit)
	if refusal, isRefused := persistence.RefusalOf(err); isRefused && refusal.Kind == persistence.RefusedVersion {
		return nil
	}
	return err
}
