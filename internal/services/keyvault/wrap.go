package keyvault

import (
	"cmp"
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

// Wrap encrypts a secret that only HCP may know, such as the passphrase of a volume, with a project's key.
func (r *Keyring) Wrap(ctx context.Context, project hcp.ProjectID, keyID string, secret []byte) (wrapped string, _ error) {
	k, err := findKeyByID(ctx, r.store, project, keyID)
	if err != nil {
		return "", err
	}
	return r.encrypt(ctx, k, secret, []byte{forHCP})
}

// Unwrap reverses Wrap. It returns hcp.KeyMissing only if enabling or undeleting the key would not help.
func (r *Keyring) Unwrap(ctx context.Context, project hcp.ProjectID, keyID, wrapped string) ([]byte, error) {
	k, err := findKeyByID(ctx, r.store, project, keyID)
	var secret []byte
	if err == nil {
		secret, err = r.unwrap(ctx, k, wrapped)
	}
	if err == nil {
		return secret, nil
	}
	isLost, lookErr := r.IsLost(ctx, project, keyID, wrapped)
	if isLost {
		return nil, hcp.KeyMissing(keyID)
	}
	return nil, cmp.Or(lookErr, err) // Without that answer, err could hide a lost key.
}

// unwrap falls back on the key's recovered passphrases if it lacks the version. A disabled key fails before that.
func (r *Keyring) unwrap(ctx context.Context, k Key, wrapped string) ([]byte, error) {
	secret, _, refusal := r.decrypt(ctx, k, wrapped, []byte{forHCP})
	if !hcp.IsCode(refusal, hcp.CodeInvalidRequest) {
		return secret, refusal
	}
	recovered, err := readRecovered(ctx, r.store, r.sealer, k)
	if err != nil {
		return nil, err
	}
	if passphrase, exists := recovered[wrapped]; exists {
		return []byte(passphrase), nil
	}
	return nil, refusal
}

// CheckUsable fails unless a project's key can wrap and unwrap now.
func (r *Keyring) CheckUsable(ctx context.Context, project hcp.ProjectID, keyID string) error {
	return CheckWraps(ctx, r.store, project, keyID)
}

// CheckWraps is Keyring.CheckUsable for a caller that has only the store.
func CheckWraps(ctx context.Context, store persistence.Store, project hcp.ProjectID, keyID string) error {
	k, err := findKeyByID(ctx, store, project, keyID)
	if err != nil {
		return err
	}
	return checkUsable(k, encryption)
}

// IsLost reports whether a project, or every project if that is empty, lacks the key or the version that has wrapped a secret.
// A disabled or deleted key is not lost, and neither is a secret that Recover has brought back.
// If wrapped is empty, only the key counts.
func (r *Keyring) IsLost(ctx context.Context, project hcp.ProjectID, keyID, wrapped string) (bool, error) {
	k, exists, err := findAnywhere(ctx, r.store, keyID)
	switch {
	case err != nil:
		return false, err
	case !exists, project != "" && k.Project != project:
		return true, nil
	case wrapped == "":
		return false, nil
	}
	k.Status.Disabled = false
	_, err = r.unwrap(ctx, k, wrapped)
	if hcp.IsCode(err, hcp.CodeInvalidRequest) {
		return true, nil
	}
	return false, err
}

// findKeyByID is FindKey for the key that encrypted data names. Another key may have that ID as its name.
func findKeyByID(ctx context.Context, store persistence.Store, project hcp.ProjectID, id string) (Key, error) {
	k, err := FindKey(ctx, store, project, id)
	isUnknown := hcp.IsCode(err, hcp.CodeNotFound) && hcp.AsError(err).Reason != "key_deleted" // A deleted key can come back.
	if isUnknown || err == nil && k.ID != id {
		return Key{}, hcp.KeyMissing(id)
	}
	if err != nil {
		return k, err
	}
	return k, checkConfirmed(ctx, store, k.Meta)
}

// findAnywhere returns a key of any project, even a deleted one.
func findAnywhere(ctx context.Context, store persistence.Store, id string) (k Key, exists bool, _ error) {
	for range 2 { // An undelete may happen between the two reads.
		stored, err := persistence.ResourcesOf(store).LoadResource(ctx, id)
		if err == nil && stored.Resource.Kind == KindKey && stored.Resource.State != hcp.ResourceDeleted {
			k, err = kind.Decode[KeySpec, KeyStatus](stored.Resource)
			return k, true, err
		} else if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return k, false, err
		}
		deleted, err := kind.ListDeleted(ctx, store, "", KindKey)
		if err != nil {
			return k, false, err
		}
		for _, d := range deleted {
			if d.Resource.ID == id {
				k, err = kind.Decode[KeySpec, KeyStatus](d.Resource)
				return k, true, err
			}
		}
	}
	return k, false, nil
}
