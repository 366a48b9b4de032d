package guest

import (
	"cmp"
	"context"
	"os"

	"go.mongodb.org/mongo-driver/v2/mongo"
)

// Check implements archive.Source. It validates a clone, because a validation locks its collection.
func (e *engine) Check(ctx context.Context) error {
	e.snapshotMu.Lock()
	defer e.snapshotMu.Unlock()
	defer func() { _ = os.RemoveAll(cloneDir) }() // So does the next one.
	if err := cmp.Or(os.RemoveAll(cloneDir), e.clone(ctx)); err != nil {
		return err
	}
	return e.offline(ctx, cloneDir, func(c *mongo.Client) error { return validate(ctx, c) })
}
