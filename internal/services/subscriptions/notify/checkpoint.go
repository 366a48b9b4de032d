package notify

import (
	"context"

	"github.com/lotuscloud/hcp/persistence"
)

// checkpoint stores the cursors of all subscriptions in one record, so that an idle one needs no writes of its own.
// It only saves reading: a subscription's cursor is the later of its state's and this one.
type checkpoint struct {
	Position int64            `json:"position"`
	Behind   map[string]int64 `json:"behind,omitempty"` // the cursors of those that have not reached Position
}

func readCheckpoint(ctx context.Context, store persistence.Catalogue) (record[checkpoint], error) {
	return readRecord[checkpoint](ctx, store, persistence.RecordCursor, "notify")
}

// cursor is also right for a subscription that the checkpoint does not know, because that one starts after Position.
func (c checkpoint) cursor(subscription string) int64 {
	if cursor, isBehind := c.Behind[subscription]; isBehind {
		return cursor
	}
	return c.Position
}

// saveCheckpoint overwrites that of another leader, which is safe because each is true by itself.
func (s *Service) saveCheckpoint(ctx context.Context, c checkpoint) error {
	saved, err := readCheckpoint(ctx, s.Store)
	if err != nil {
		return err
	}
	saved.value = c
	if err := s.Store.Commit(ctx, persistence.Commit{Records: saved.change()}); !isConflict(err) {
		return err
	}
	return nil
}
