package revocation

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/persistence"
)

// Lookup returns what the journal has revoked of a resource. A restored store has the entries from after its backup, so
// this also knows of a resource that it has lost. It reads the whole journal.
func Lookup(ctx context.Context, store persistence.Store, kindName, id string) (Revoked, error) {
	entries, err := persistence.ReadRecords[entry](ctx, store, recordEntry, "")
	if err != nil {
		return nil, err
	}
	slices.SortFunc(entries, func(a, b entry) int { return a.compare(b.position) })
	return fold(entries)[kindName][id].revoked, nil
}
