package regions

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/persistence"
)

// relation says how another region's version of the shared records relates to this region's.
type relation int

const (
	// isAncestor means that the journal leads from there to here, possibly with no entry at all.
	isAncestor relation = iota
	// isTooOld means that the journal no longer reaches back to there.
	isTooOld
	// hasMore means that the other region has changes which this one does not.
	hasMore
)

func (s *Service) relate(ctx context.Context, state region.State, other region.Position) (relation, error) {
	switch {
	case other == state.Position:
		return isAncestor, nil
	case other.Seq == 0:
		return isTooOld, nil
	case other.Seq >= state.Position.Seq, other.Seq >= firstDiscarded(state.Promotions, other):
		return hasMore, nil
	}
	next, isKept, err := region.ReadEntry(ctx, s.Store, other.Seq+1)
	switch {
	case !isKept:
		return isTooOld, err
	case next.Previous != other.Hash:
		return hasMore, nil
	}
	return isAncestor, nil
}

// firstDiscarded returns from which entry on a promotion has replaced the term of a position. If none has, that is the
// entry after the position.
func firstDiscarded(promotions []region.Position, p region.Position) int64 {
	if i := slices.IndexFunc(promotions, func(start region.Position) bool { return start.Term.IsAfter(p.Term) }); i >= 0 {
		return promotions[i].Seq
	}
	return p.Seq + 1
}

// changes is the home region's reply to a pull.
type changes struct {
	Term    region.Term    `json:"term"`
	Entries []region.Entry `json:"entries"`
	HasMore bool           `json:"has_more"`
	// NeedsSnapshot is true if no entries lead from the follower's position to the home's.
	NeedsSnapshot bool `json:"needs_snapshot"`
	// Withholds is true if the home itself withholds roles or keys after a restore, and so cannot vouch for them.
	Withholds bool `json:"withholds,omitempty"`
}

// maxPulled bounds the changes in one reply, which has at least one entry.
const maxPulled = 500

// readAsHome returns the state, and how a follower's position relates to it. It refuses to lead a follower back to an
// older version within one term: that takes a promotion, which is an operator's decision.
func (s *Service) readAsHome(ctx context.Context, follower region.Position) (region.State, relation, error) {
	state, err := region.Read(ctx, s.Store)
	if err != nil {
		return state, 0, err
	}
	if !state.IsHome() {
		return state, 0, hcp.Errorf(hcp.CodeConflict, region.ReasonNotHome, "region %q is not the home region", state.Self)
	}
	r, err := s.relate(ctx, state, follower)
	if err == nil && r == hasMore && !state.Term.IsAfter(follower.Term) {
		err = hcp.Errorf(hcp.CodeConflict, "home_region_behind", "the home region %q has lost changes that this region has", state.Self).
			WithHint("run hcpctl region promote in this region")
	}
	return state, r, err
}

func (s *Service) servePull(ctx context.Context, _ envelope, after region.Position) (changes, error) {
	state, r, err := s.readAsHome(ctx, after)
	out := changes{Term: state.Term, NeedsSnapshot: r != isAncestor}
	if err != nil || out.NeedsSnapshot {
		return out, err
	}
	for seq, size := after.Seq+1, 0; seq <= state.Position.Seq; seq++ {
		if size >= maxPulled {
			out.HasMore = true
			break
		}
		entry, isKept, err := region.ReadEntry(ctx, s.Store, seq)
		if !isKept {
			return changes{Term: state.Term, NeedsSnapshot: true}, err
		}
		out.Entries = append(out.Entries, entry)
		size += 1 + len(entry.Changes)
	}
	out.Withholds, err = selfservice.WithholdsShared(ctx, s.Store, s.Clock.Now())
	return out, err
}

// snapshot is all shared records at one position.
type snapshot struct {
	// State is the home region's.
	State   region.State    `json:"state"`
	Records []region.Change `json:"records"`
	// Hashes are those of the positions that its journal has, by their number.
	Hashes map[int64]string `json:"hashes"`
}

// serveSnapshot does not stop changes. It reads the records, and replays the entries that were added meanwhile.
func (s *Service) serveSnapshot(ctx context.Context, _ envelope, follower region.Position) (out snapshot, _ error) {
	before, _, err := s.readAsHome(ctx, follower)
	if err != nil {
		return out, err
	}
	records, err := region.ReadShared(ctx, s.Store)
	if err != nil {
		return out, err
	}
	for _, r := range records {
		out.Records = append(out.Records, region.ChangeOf(r))
	}
	if out.State, err = region.Read(ctx, s.Store); err != nil {
		return out, err
	}
	outdated := hcp.Errorf(hcp.CodeUnavailable, "snapshot_outdated", "region %q changed too much while it made a snapshot", before.Self)
	if out.State.Term != before.Term {
		return out, outdated
	}
	for seq := before.Position.Seq + 1; seq <= out.State.Position.Seq; seq++ {
		entry, isKept, err := region.ReadEntry(ctx, s.Store, seq)
		if !isKept {
			return out, outdated.WithCause(err)
		}
		out.Records = replay(out.Records, entry.Changes)
	}
	journal, err := persistence.ReadRecords[region.Entry](ctx, s.Store, region.RecordEntry, "")
	out.Hashes = map[int64]string{}
	for _, entry := range journal {
		out.Hashes[entry.Seq-1], out.Hashes[entry.Seq] = entry.Previous, entry.Hash
	}
	return out, err
}

func replay(records, changes []region.Change) []region.Change {
	for _, change := range changes {
		records = slices.DeleteFunc(records, func(r region.Change) bool { return r.Kind == change.Kind && r.ID == change.ID })
		if !change.IsDelete() {
			records = append(records, change)
		}
	}
	return records
}
