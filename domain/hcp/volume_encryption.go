package hcp

import "slices"

// EncryptionHeaderBytes is the size of the header that precedes the data of an encrypted volume. It has everything that
// opens the volume except for the key, so a copy of the volume's bytes is an encrypted volume too.
const EncryptionHeaderBytes = 2 << 20

// ReasonKeyMissing is the reason of the error for encrypted data whose key, or version of it, the project does not have.
const ReasonKeyMissing = "key_missing"

// KeyMissing returns the error with ReasonKeyMissing.
func KeyMissing(keyID string) *Error {
	return Errorf(CodeConflict, ReasonKeyMissing, "the project lacks the key %s, or the version of it that opens an encrypted disk", keyID).
		WithHint("use the project that has the key; if a restore of HCP's database has lost it, " +
			"ask the operator to import a backup of the volume, which has its passphrase")
}

// IsKeyMissing reports whether an error has ReasonKeyMissing.
func IsKeyMissing(err error) bool { return err != nil && AsError(err).Reason == ReasonKeyMissing }

// StoredBytes returns the size of a disk's raw image.
func StoredBytes(gib int, isEncrypted bool) int64 {
	if isEncrypted {
		return int64(gib)<<30 + EncryptionHeaderBytes
	}
	return int64(gib) << 30
}

// Keys returns the IDs of the keys of the VM's own volumes.
func (v VM) Keys() (ids []string) {
	for _, one := range v.Volumes {
		if one.Key != "" && !one.IsBorrowed() && !slices.Contains(ids, one.Key) {
			ids = append(ids, one.Key)
		}
	}
	return ids
}

// Keys returns the IDs of the keys of the encrypted disks.
func (b Backup) Keys() (ids []string) {
	for _, disk := range b.Disks {
		if disk.Key != "" && !slices.Contains(ids, disk.Key) {
			ids = append(ids, disk.Key)
		}
	}
	return ids
}

// CheckKeysKnown refuses a backup with a disk that nothing can open.
func (b Backup) CheckKeysKnown() error {
	if i := slices.IndexFunc(b.Disks, func(d BackupDisk) bool { return d.IsKeyLost }); i >= 0 {
		return KeyMissing(b.Disks[i].Key).WithDetail("disk", b.Disks[i].Name)
	}
	return nil
}

// EncryptedInSnapshot is the error for a snapshot of a VM that has an encrypted volume attached.
func EncryptedInSnapshot() *Error {
	return Errorf(CodeFeatureNotSupported, "encrypted_volume", "a VM snapshot cannot include an encrypted volume").
		WithHint("detach the volume first, or back up the VM instead")
}
