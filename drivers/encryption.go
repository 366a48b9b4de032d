package drivers

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"net/http"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Keyring protects secrets with the keys of a project.
type Keyring interface {
	Wrap(ctx context.Context, project hcp.ProjectID, keyID string, secret []byte) (wrapped string, err error)
	Unwrap(ctx context.Context, project hcp.ProjectID, keyID, wrapped string) ([]byte, error)
	// CheckUsable fails unless the key can wrap and unwrap now.
	CheckUsable(ctx context.Context, project hcp.ProjectID, keyID string) error
	// IsLost reports whether a project, or every project if that is empty, could not unwrap even with the key enabled.
	IsLost(ctx context.Context, project hcp.ProjectID, keyID, wrapped string) (bool, error)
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
// sizes are those that the guest sees. Detaching and deleting need no key. Stop, Suspend and
// RevertSnapshot call CheckClose.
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

// IsLost is Keyring.IsLost. It is false for a plain volume, and for a call without a Keyring.
func (w WrappedPassphrase) IsLost(ctx context.Context) (bool, error) {
	if k, _ := ctx.Value(keyringKey{}).(projectKeyring); k.keyring != nil && w.Key != "" {
		return k.keyring.IsLost(ctx, k.project, w.Key, w.Ciphertext)
	}
	return false, nil
}

type reopenKey struct{}

// WithReopen tells Stop and Suspend that the VM is to run again afterwards.
func WithReopen(ctx context.Context) context.Context {
	return context.WithValue(ctx, reopenKey{}, true)
}

type lastResortKey struct{}

// AsLastResort tells a forced Stop that it stands in for a graceful one, so nobody has agreed to lose data.
func AsLastResort(ctx context.Context) context.Context {
	return context.WithValue(ctx, lastResortKey{}, true)
}

// CheckClose must pass before a driver stops a VM, which then needs its keys to open its volumes again. passphrases reads the
// headers of all its encrypted disks, with or without a record.
//
// After WithReopen, every passphrase must unwrap. Otherwise it refuses only if a key is lost, because the running guest then has
// the last access to that data, and never a stop that somebody has forced.
func CheckClose(ctx context.Context, mode hcp.StopMode, passphrases func() ([]WrappedPassphrase, error)) error {
	mustReopen, isForced := ctx.Value(reopenKey{}) != nil, mode == hcp.StopForce && ctx.Value(lastResortKey{}) == nil
	if k, _ := ctx.Value(keyringKey{}).(projectKeyring); k.keyring == nil || isForced && !mustReopen {
		return nil
	}
	all, err := passphrases()
	if err != nil && mustReopen { // A storage that has failed must not keep a guest from shutting down.
		return err
	}
	for _, w := range all {
		switch passphrase, err := w.Unwrap(ctx); {
		case err == nil:
			clear(passphrase)
		case hcp.IsKeyMissing(err):
			return hcp.AsError(err).WithHint("the VM could never open that disk again, so copy its data in the guest, and then force a stop")
		case mustReopen, hcp.AsError(err).Code.Entry().Status >= http.StatusInternalServerError:
			return err
		}
	}
	return nil
}
