package region

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// RecordEntry is the kind of the journal's entries. Every region keeps them, so that any can become the home.
const RecordEntry persistence.RecordKind = "region_entry"

// JournalLength is how many entries a region keeps. A region that is further behind loads a snapshot.
const JournalLength = 1000

// Entry is one commit of the home region.
type Entry struct {
	Position
	// Previous is the hash of the entry before it.
	Previous string   `json:"previous"`
	Changes  []Change `json:"changes,omitempty"`
	// Regions is the new list of regions, if it has changed.
	Regions []Region `json:"regions,omitempty"`
}

func entryID(seq int64) string { return fmt.Sprintf("%016d", seq) }

// ReadEntry returns an entry, or false if the journal does not have it.
func ReadEntry(ctx context.Context, store persistence.Catalogue, seq int64) (e Entry, isKept bool, _ error) {
	r, err := store.GetRecord(ctx, RecordEntry, entryID(seq))
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return e, false, nil
	}
	if err == nil {
		err = json.Unmarshal(r.Body, &e)
	}
	return e, err == nil, err
}

// Next returns the entry with which the home region continues the journal. regions is nil if they stay the same.
func (s State) Next(changes []Change, regions []Region) Entry {
	e := Entry{Position: Position{Seq: s.Position.Seq + 1, Term: s.Term}, Previous: s.Position.Hash, Changes: changes, Regions: regions}
	encoded, _ := json.Marshal(e) // The bodies were encoded by HCP.
	sum := sha256.Sum256(encoded)
	e.Hash = hex.EncodeToString(sum[:16])
	return e
}

// Append returns the changes that add the entry to the journal and advance the state to it, and the state after them.
// They belong in the commit that applies e.Changes.
func (s State) Append(e Entry) (State, []persistence.RecordChange) {
	changes := []persistence.RecordChange{Put(RecordEntry, entryID(e.Seq), 0, e)}
	if e.Seq-s.Oldest >= JournalLength {
		oldest := persistence.Record{Kind: RecordEntry, ID: entryID(s.Oldest), Version: 1}
		changes = append(changes, persistence.RecordChange{Record: oldest, Delete: true})
		s.Oldest++
	}
	if e.Regions != nil {
		home := s.Home()
		s.Regions = e.Regions
		if e.Term != s.Term { // The present home may have joined or moved after this entry.
			s.Regions = s.With(home)
		}
	}
	if e.Term != s.Position.Term {
		s.Promotions = append(slices.Clip(s.Promotions), e.Position)
	}
	s.Position = e.Position
	changes = append(changes, s.Save())
	s.Version++
	return s, changes
}

// Store is the part of persistence.Store that Commit needs.
type Store interface {
	persistence.Catalogue
	Commit(context.Context, persistence.Commit) error
}

// Commit is Store.Commit for whoever may change a shared record. The home region adds the change to its journal, and
// any other region refuses it.
func Commit(ctx context.Context, store Store, c persistence.Commit) error {
	changes := sharedChanges(c.Records)
	if len(changes) == 0 {
		return store.Commit(ctx, c)
	}
	s, err := Read(ctx, store)
	for err == nil {
		if err := s.CheckWritable(); err != nil {
			return err
		}
		attempt := c
		attempt.Records = slices.Concat(s.journal(changes), c.Records)
		result := store.Commit(ctx, attempt)
		if !IsOutdated(result) {
			return result
		}
		before := s.Version
		s, err = Read(ctx, store)
		if err == nil && s.Version == before { // It was one of the caller's records that had changed.
			return result
		}
	}
	return err
}

// journal returns what a commit of shared records also changes. Outside a cloud, it inserts and deletes the state, which
// changes nothing but fails if the installation has joined one meanwhile.
func (s State) journal(changes []Change) []persistence.RecordChange {
	if !s.IsJoined() {
		return []persistence.RecordChange{s.Save(), State{Version: 1}.Delete()}
	}
	_, records := s.Append(s.Next(changes, nil))
	return records
}

// IsOutdated reports whether a commit was refused because a record had changed since it was read.
func IsOutdated(err error) bool {
	refusal, isRefused := persistence.RefusalOf(err)
	return isRefused && refusal.Kind == persistence.RefusedVersion
}
