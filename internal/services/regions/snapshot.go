package regions

import (
	"bytes"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// batchSize bounds the records of one commit. PostgreSQL has room for only a few thousand locks.
const batchSize = 200

// loadSnapshot makes the shared records those of the home region. It writes only what differs, so requests go on meanwhile.
func (s *Service) loadSnapshot(ctx context.Context, state region.State) error {
	if !state.IsFollower() {
		return nil
	}
	home, err := ask[snapshot](ctx, s, state, state.Home(), verbSnapshot, state.Position)
	if err == nil {
		err = checkTerm(state, home.State.Term)
	}
	if err != nil {
		return err
	}
	local, err := region.ReadShared(ctx, s.Store)
	if err != nil {
		return err
	}
	differences := diff(local, home.Records)
	marks, isReclaimed, err := s.reclaimProjects(ctx, state, differences)
	if err != nil {
		return err
	}
	if isReclaimed {
		return s.loadSnapshot(ctx, state)
	}
	discarded, err := s.noteDiscarded(ctx, state, home)
	if err != nil {
		return err
	}
	journal, err := s.Store.ListRecords(ctx, region.RecordEntry, "")
	if err != nil {
		return err
	}
	state.Position = region.Position{}
	for batch := range slices.Chunk(slices.Concat(discarded, drop(journal...), differences, marks), batchSize) {
		if err := s.commitCopy(ctx, persistence.Commit{Records: append(batch, state.Save())}); err != nil {
			return err
		}
		state.Version++
	}
	state.Term, state.Regions, state.Promotions = home.State.Term, home.State.Regions, home.State.Promotions
	state.Position, state.Oldest = home.State.Position, home.State.Position.Seq+1
	if err := s.commit(ctx, state.Save()); err != nil {
		return err
	}
	s.Log.Info("loaded the identities of the home region", "home", state.Term.Home, "records", len(home.Records), "changed", len(differences))
	return nil
}

type recordKey struct {
	kind persistence.RecordKind
	id   string
}

// diff returns the changes that turn the local records into the wanted ones. It frees every name before it uses it again.
func diff(local []persistence.Record, wanted []region.Change) []persistence.RecordChange {
	unmatched := map[recordKey]persistence.Record{}
	for _, r := range local {
		unmatched[recordKey{r.Kind, r.ID}] = r
	}
	var deletes, unnamed, puts []persistence.RecordChange
	for _, w := range wanted {
		key := recordKey{w.Kind, w.ID}
		old, exists := unmatched[key]
		delete(unmatched, key)
		if exists && old.Name == w.Name && old.Parent == w.Parent && bytes.Equal(old.Body, w.Body) {
			continue
		}
		if exists && old.Name != w.Name {
			old.Name = ""
			unnamed = append(unnamed, persistence.RecordChange{Record: old})
			old.Version++
		}
		puts = append(puts, w.Over(old.Version))
	}
	for _, r := range slices.Backward(local) {
		if _, isGone := unmatched[recordKey{r.Kind, r.ID}]; isGone {
			deletes = append(deletes, drop(r)...)
		}
	}
	return slices.Concat(deletes, unnamed, puts)
}
