package drivers

import (
	"context"
	"crypto/rand"
	"encoding/hex"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Keyring protects secrets with the keys of a project.
type Keyring interface {
	Wrap(ctx context.Context, project hcp.ProjectID, keyID string, secret []byte) (wrapped string, err error)
	Unwrap(ctx context.Context, project hcp.ProjectID, keyID, wrapped string) ([]byte, error)
}

// WrappedPassphrase is what a driver stores with an encrypted volume. Its fields are a stored format.
type WrappedPassphrase struct {
	Key        string `json:"key"` // the key's ID
	Ciphertext string `json:"ciphertext"`
}

type keyringKey struct{}

type projectKeyring struct {
	keyring Keyring
	project hcp.ProjectID
}

// WithKeyring lets a driver whose cluster has the capability encrypted_volumes create and open the encrypted volumes of
// one project. keyring may be nil.
//
// CreateVolume and CreateVolumeIn encrypt a volume whose VolumeRecord has a Key. The driver stores the WrappedPassphrase
// in the volume's header, and unwraps it each time that a host has to open the volume. Every call that reads, writes or
// copies the volume handles the header and the ciphertext as they are, which are hcp.StoredBytes together. All other
// sizes are those that the guest sees. Stopping, detaching and deleting need no key.
func WithKeyring(ctx context.Context, keyring Keyring, project hcp.ProjectID) context.Context {
	return context.WithValue(ctx, keyringKey{}, projectKeyring{keyring, project})
}

func keyringOf(ctx context.Context) (projectKeyring, error) {
	if k, _ := ctx.Value(keyringKey{}).(projectKeyring); k.keyring != nil {
		return k, nil
	}
	return projectKeyring{}, hcp.Errorf(hcp.CodeFeatureNotSupported, "no_key_vault", "encrypted volumes need the key vault").
		WithHint("ask the operator to check the key vault")
}

// NewPassphrase returns 256 random bits as text, and their wrapped form.
func NewPassphrase(ctx context.Context, keyID string) ([]byte, WrappedPassphrase, error) {
	k, err := keyringOf(ctx)
	if err != nil {
		return nil, WrappedPassphrase{}, err
	}
	random := make([]byte, 32)
	_, _ = rand.Read(random) // Read never fails.
	passphrase := hex.AppendEncode(nil, random)
	ciphertext, err := k.keyring.Wrap(ctx, k.project, keyID, passphrase)
	return passphrase, WrappedPassphrase{Key: keyID, Ciphertext: ciphertext}, err
}

// Unwrap returns the passphrase. It fails if the key is disabled, or belongs to another project than the call.
func (w WrappedPassphrase) Unwrap(ctx context.Context) ([]byte, error) {
	k, err := keyringOf(ctx)
	if err != nil {
		return nil, err
	}
	return k.keyring.Unwrap(ctx, k.project, w.Key, w.Ciphertext)
}
