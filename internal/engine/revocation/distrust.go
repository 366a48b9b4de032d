package revocation

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// recordDistrust has the ID of the observe mode whose restore no journal covers.
const recordDistrust persistence.RecordKind = "journal_distrusted"

// Distrust notes in a store that has just been restored that the journal may lack its end. It then holds whichever node
// starts first, although that node's own journal has no gap.
func Distrust(ctx context.Context, store persistence.Store) error {
	freeze, err := store.GetRecord(ctx, persistence.RecordFreeze, hcp.Freeze{Observe: true}.Key())
	if err != nil {
		return err
	}
	if _, exists, err := readRecord(ctx, store, recordDistrust, freeze.ID); exists || err != nil {
		return err
	}
	return store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{region.Put(recordDistrust, freeze.ID, 0, struct{}{})}})
}
