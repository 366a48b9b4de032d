package revocation

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/persistence"
)

// LastRevoked returns when each object in the journal last lost access. A copy of it from before then must not return.
func LastRevoked(ctx context.Context, store persistence.Store) (map[string]time.Time, error) {
	entries, err := persistence.ReadRecords[entry](ctx, store, recordEntry, "")
	last := map[string]time.Time{}
	for _, e := range entries {
		for _, c := range e.Changes {
			if !c.IsLifted && e.Time.After(last[c.ID]) {
				last[c.ID] = e.Time
			}
		}
	}
	return last, err
}
