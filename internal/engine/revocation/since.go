package revocation

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Narrower applies the journal to copies of resources that are outside the store.
type Narrower struct {
	sources []Source
	targets map[string]map[string]target
	last    map[string]time.Time // of the entries, by the ID of what they change
}

// NewNarrower reads the whole journal.
func NewNarrower(ctx context.Context, store persistence.Store, sources []Source) (Narrower, error) {
	entries, err := persistence.ReadRecords[entry](ctx, store, recordEntry, "")
	slices.SortFunc(entries, func(a, b entry) int { return a.compare(b.position) })
	n := Narrower{sources: sources, targets: fold(entries), last: map[string]time.Time{}}
	for _, e := range entries {
		for _, c := range e.Changes {
			n.last[c.ID] = e.Time
		}
	}
	return n, err
}

// Narrow takes from a copy what was revoked after it was read. The names of the secrets that must be destroyed are then
// in its NewSecrets.
func (n Narrower) Narrow(r *resource.Resource, readAt time.Time) (isDeleted bool, err error) {
	i := slices.IndexFunc(n.sources, func(s Source) bool { return s.name == r.Kind && s.resources != nil })
	if i < 0 || !n.last[r.ID].After(readAt) {
		return false, nil
	}
	revoked := n.targets[r.Kind][r.ID].revoked
	if revoked.Has(Exists) || revoked.Has(Purged) {
		return true, nil
	}
	_, err = n.sources[i].resources.narrow(r, revoked)
	return false, err
}
