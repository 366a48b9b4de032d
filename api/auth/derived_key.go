package auth

import (
	"context"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// DerivedKey is RingKey for a key that is stored only at its first use. It is derived from the issuer's seed, which every
// backup has, so a store that is restored from before that use gets the same key again.
func DerivedKey(ctx context.Context, keys persistence.Keys, sealer persistence.Sealer, purpose string, n int) ([]byte, error) {
	sealContext := "ring/" + purpose
	if stored, err := keys.FindRingKey(ctx, purpose); err == nil {
		return openRingKey(sealer, stored, purpose, sealContext, n)
	} else if !hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, err
	}
	seed, err := RingKey(ctx, keys, sealer, keyPurpose, keyContext, ed25519.SeedSize)
	if err != nil {
		return nil, err
	}
	derived, err := hkdf.Key(sha256.New, seed, nil, sealContext, n)
	if err != nil {
		return nil, err
	}
	return storeRingKey(ctx, keys, sealer, purpose, sealContext, derived)
}
