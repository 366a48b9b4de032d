package auth

import (
	"context"

	"github.com/lotuscloud/hcp/persistence"
)

// StorageKeySeed returns a function that reads the key from which the secrets of storage keys are derived.
func StorageKeySeed(keys persistence.Keys, sealer persistence.Sealer) func(context.Context) ([]byte, error) {
	return func(ctx context.Context) ([]byte, error) {
		return DerivedKey(ctx, keys, sealer, "storage-key/hmac", 32)
	}
}
