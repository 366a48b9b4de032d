package regions

import (
	"cmp"
	"context"
	"fmt"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// Promotion makes this region the home.
type Promotion struct {
	State    region.State
	Records  []persistence.RecordChange
	Warnings []string
}

// handOver asks the home region to end its term, if it has no changes after Position.
type handOver struct {
	Position region.Position `json:"position"`
	Next     region.Term     `json:"next"`
}

var errHomeIsBusy = hcp.Errorf(hcp.CodeUnavailable, "home_region_busy", "the home region changed identities during the promotion").
	WithHint("retry the promotion")

// Promote prepares the promotion of this region. A home region that answers hands over, so that no change is lost.
func (s *Service) Promote(ctx context.Context, in v1.PromoteRegion, isDryRun bool) (p Promotion, _ error) {
	isCurrent := s.catchUp(ctx) == nil
	state, err := region.Read(ctx, s.Store)
	switch {
	case err != nil, !state.IsJoined():
		return p, cmp.Or(err, error(errNoCloud))
	case state.Position.Seq == 0:
		return p, hcp.Errorf(hcp.CodeConflict, "copy_incomplete", "this region does not have a complete copy of the identities").
			WithHint("promote another region")
	case state.IsHome() && state.Ahead == "":
		return Promotion{State: state}, nil
	}
	next := region.Term{Epoch: state.Term.Epoch + 1, Home: state.Self}
	mustHandOver := false
	for _, g := range s.greetAll(ctx, state) {
		isHome := g.Name == state.Term.Home
		if g.err != nil {
			if isHome && g.disowns() && !in.Force {
				return p, hcp.Errorf(hcp.CodeConflict, reasonUnknownRegion, "the home region does not know this region, and would never follow it").
					WithHint("run hcpctl region leave, and join again")
			}
			if g.Name == state.Ahead && !in.DiscardNewer {
				return p, hcp.Errorf(hcp.CodeConflict, "region_behind", "region %q has changes that this region does not have", g.Name).
					WithHint("promote that region when it is back, or repeat with --discard-newer to undo those changes")
			}
			if isHome && !in.Force {
				return p, hcp.Errorf(hcp.CodeConflict, "home_region_unreachable", "the home region cannot hand over: %s", hcp.AsError(g.err).Message).
					WithHint("repeat with --force; any change that it has made since this region's last copy is then discarded")
			}
			p.Warnings = append(p.Warnings, fmt.Sprintf("region %q does not answer; when it returns, it discards changes that only it has", g.Name))
			continue
		}
		next.Epoch = max(next.Epoch, g.Term.Epoch+1)
		if isHome && isCurrent && state.IsFollower() {
			mustHandOver = true
			continue
		}
		switch r, err := s.relate(ctx, state, g.Position); {
		case err != nil:
			return p, err
		case r == hasMore && !in.DiscardNewer:
			return p, hcp.Errorf(hcp.CodeConflict, "region_behind", "region %q has changes that this region does not have", g.Name).
				WithHint("promote that region instead; if each has changes that the other lacks, repeat with --discard-newer to undo its changes")
		}
	}
	if !mustHandOver { // The other regions would load its grants, and withhold none of them.
		if err := s.checkNothingWithheld(ctx, "this region"); err != nil {
			return p, err
		}
	}
	if mustHandOver && !isDryRun {
		if _, err := ask[nothing](ctx, s, state, state.Home(), verbHandOver, handOver{state.Position, next}); err != nil {
			return p, err
		}
	}
	p.State, p.Records = enter(state, next, region.Region{})
	return p, nil
}

// enter returns the state and the records with which a region begins a later term. home is needed if it is not known yet.
func enter(state region.State, term region.Term, home region.Region) (region.State, []persistence.RecordChange) {
	state.Term, state.Ahead = term, ""
	if state.IsHome() {
		return state.Append(state.Next(nil, nil))
	}
	if home.Name == term.Home {
		state.Regions = state.With(home)
	}
	return state, []persistence.RecordChange{state.Save()}
}

// serveHandOver ends this region's term. If the reply is lost, its successor learns of the new one from its next survey.
func (s *Service) serveHandOver(ctx context.Context, e envelope, h handOver) (nothing, error) {
	return nothing{}, s.update(ctx, func(state region.State) error {
		if !state.IsHome() || state.Position != h.Position || h.Next.Home != e.From || !h.Next.IsAfter(state.Term) {
			return errHomeIsBusy
		}
		_, records := enter(state, h.Next, region.Region{})
		return s.Store.Commit(ctx, s.audited(e.From, "ops.region.hand_over", "region/"+e.From, records))
	})
}
