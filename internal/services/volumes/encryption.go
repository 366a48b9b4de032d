package volumes

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/persistence"
)

// CheckKeyUsable refuses the key of existing data, unless it can open that data now.
func CheckKeyUsable(ctx context.Context, store persistence.Store, project hcp.ProjectID, id string) error {
	if err := requireEncryption(ctx, store); err != nil {
		return err
	}
	return keyvault.CheckWraps(ctx, store, project, id)
}

// CheckKeyExists is CheckKeyUsable for a record of data that nothing opens yet, so the key may be disabled.
func CheckKeyExists(ctx context.Context, store persistence.Store, project hcp.ProjectID, id string) error {
	if err := CheckKeyUsable(ctx, store, project, id); err != nil && hcp.AsError(err).Reason != "key_disabled" {
		return err
	}
	return nil
}

func requireEncryption(ctx context.Context, store persistence.Store) error {
	return catalog.RequireFormat(ctx, store, hcp.FormatEncryptedVolumes, "encrypted volumes cannot be used")
}

// requestedKey returns the ID of the key that a new volume names, or "" if it names none.
func requestedKey(ctx context.Context, store persistence.Store, o *Volume) (string, error) {
	if o.Spec.Key == "" {
		return "", nil
	}
	if err := requireEncryption(ctx, store); err != nil {
		return "", err
	}
	key, err := keyvault.FindEncryptionKey(ctx, store, o.Project, o.Spec.Key)
	return key.ID, catalog.InField(err, "/key")
}

// checkInheritedKey refuses a copy that names another key than that of its source, because its ciphertext is copied as it is.
func checkInheritedKey(ctx context.Context, store persistence.Store, o *Volume, sourceKey string) error {
	switch id, err := requestedKey(ctx, store, o); {
	case err != nil, id == "", id == sourceKey:
		return err
	case sourceKey == "":
		return hcp.InvalidField("/key", "source_not_encrypted",
			"a copy of an unencrypted disk cannot be encrypted; create an empty volume with the key, and copy the data in a guest")
	}
	return hcp.InvalidField("/key", "other_key", "a copy has the key of its source, which is "+sourceKey+"; omit key")
}
