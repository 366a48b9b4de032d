package selfservice

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/persistence"
)

// isShared reports whether all regions of a cloud have the grant.
func (g Grant) isShared() bool { return g.Kind != KindConsumer }

// WithholdsShared reports whether any role binding or access key is withheld.
func WithholdsShared(ctx context.Context, store persistence.Catalogue, now time.Time) (bool, error) {
	w, err := ReadWithheld(ctx, store)
	if err != nil {
		return false, err
	}
	grants, err := w.List(ctx, store, now)
	return slices.ContainsFunc(grants, Grant.isShared), err
}

// ConfirmShared returns the change after which no role binding or access key is withheld, or none if that is so already.
// It is for a region that has just received the home's current ones. w must have been read before it asked for them.
func (w Withheld) ConfirmShared(ctx context.Context, store persistence.Catalogue, now time.Time) ([]persistence.RecordChange, error) {
	grants, err := w.List(ctx, store, now)
	if err != nil || !w.hasAllShared() && !slices.ContainsFunc(grants, Grant.isShared) {
		return nil, err
	}
	w.ConfirmedFor = w.restore
	return []persistence.RecordChange{w.Keep(slices.DeleteFunc(grants, Grant.isShared))}, nil
}
