package guest

import (
	"context"

	"go.mongodb.org/mongo-driver/v2/mongo"
)

// Check implements archive.Source. It validates a clone, because a validation locks its collection.
func (e *engine) Check(ctx context.Context) error {
	return e.withClone(ctx, func() error {
		return e.offline(ctx, cloneDir, func(c *mongo.Client) error { return validate(ctx, c) })
	})
}
