package secrets

import (
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"slices"
	"strconv"

	"github.com/tink-crypto/tink-go/v2/aead"
	"github.com/tink-crypto/tink-go/v2/keyset"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

// ID names the key that the file seals with now.
func (k *KeyFile) ID() string {
	return "file:" + strconv.FormatUint(uint64(k.keys.Load().handle.KeysetInfo().GetPrimaryKeyId()), 16)
}

// Wrap and Unwrap make the file a KeyEncryptionKey.
func (k *KeyFile) Wrap(_ context.Context, plain []byte, place string) (hcp.Sealed, error) {
	return k.Seal(plain, place)
}

func (k *KeyFile) Unwrap(_ context.Context, wrapped hcp.Sealed, place string) ([]byte, error) {
	return k.Open(wrapped, place)
}

// Rotate adds a fresh key to the file and seals with it from now on. The old ones
// stay: what they sealed still opens.
func (k *KeyFile) Rotate(context.Context) error {
	return k.rewrite(func(m *keyset.Manager, _ []uint32) error {
		id, err := m.Add(aead.AES256GCMKeyTemplate())
		if err != nil {
			return err
		}
		return m.SetPrimary(id)
	})
}

// Forget drops every key but the one that the file seals with.
func (k *KeyFile) Forget(context.Context) error {
	info := k.keys.Load().handle.KeysetInfo()
	if len(info.GetKeyInfo()) == 1 {
		return nil
	}
	return k.rewrite(func(m *keyset.Manager, stored []uint32) (err error) {
		for _, key := range info.GetKeyInfo() {
			if key.GetKeyId() != info.GetPrimaryKeyId() && slices.Contains(stored, key.GetKeyId()) {
				err = errors.Join(err, m.Delete(key.GetKeyId()))
			}
		}
		return err
	})
}

// rewrite changes the keyset in the file, which another node that shares the file may have changed since k read it.
func (k *KeyFile) rewrite(change func(m *keyset.Manager, stored []uint32) error) error {
	unwritable := trouble("key_unreadable", k.path, "cannot be replaced", "give the user that runs hcpd write permission on its directory")
	file, err := atomicfile.Lock(k.path)
	if err != nil {
		return unwritable.WithCause(err)
	}
	defer file.Unlock()
	handle, err := k.currentKeyset()
	if err != nil {
		return err
	}
	m := keyset.NewManagerFromHandle(handle)
	if err = change(m, keyIDs(handle)); err == nil {
		handle, err = m.Handle()
	}
	if err != nil {
		return hcp.Errorf(hcp.CodeInternal, "key_change", "the keys of %s could not be rotated", k.path)
	}
	raw, err := encodeKeyset(k.path, handle)
	if err != nil {
		return err
	}
	if err := file.Write(raw, atomicfile.OwnerOnly); err != nil {
		return unwritable.WithCause(err)
	}
	return k.take(raw)
}

func keyIDs(handle *keyset.Handle) (ids []uint32) {
	for _, key := range handle.KeysetInfo().GetKeyInfo() {
		ids = append(ids, key.GetKeyId())
	}
	return ids
}

// currentKeyset returns the keyset in the file. If the file is missing, it returns the one in memory. It refuses
// a file without the key in use, because taking that keyset would make the stored secrets unreadable.
func (k *KeyFile) currentKeyset() (*keyset.Handle, error) {
	inUse := k.keys.Load()
	raw, err := read(k.path)
	if errors.Is(err, fs.ErrNotExist) || sha256.Sum256(raw) == inUse.digest {
		return inUse.handle, nil
	}
	stored := &KeyFile{path: k.path}
	if err == nil {
		err = stored.take(raw)
	}
	if err != nil {
		return nil, err
	}
	handle := stored.keys.Load().handle
	if slices.Contains(keyIDs(handle), inUse.handle.KeysetInfo().GetPrimaryKeyId()) {
		return handle, nil
	}
	return nil, trouble("key_damaged", k.path, "no longer contains the key that this node uses",
		"restore the file, or restart hcpd if the file was replaced on purpose")
}
