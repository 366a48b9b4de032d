package secrets

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/tink-crypto/tink-go/v2/aead"
	"github.com/tink-crypto/tink-go/v2/insecurecleartextkeyset"
	"github.com/tink-crypto/tink-go/v2/keyset"
	"github.com/tink-crypto/tink-go/v2/tink"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/internal/text/textfile"
	"github.com/lotuscloud/hcp/persistence"
)

// KeyFile seals with the keyset of a file. It is safe for concurrent use and
// implements persistence.Sealer.
type KeyFile struct {
	path string
	keys atomic.Pointer[keys]
}

// keys are what the file holds.
type keys struct {
	handle *keyset.Handle
	aead   tink.AEAD
	digest [sha256.Size]byte // Of the file, so that an unchanged one is not parsed again.
}

var _ persistence.Sealer = (*KeyFile)(nil)

const maxKeySize = 1 << 20

// OpenKeyFile reads the keyset at path. With create it makes one when none is
// there; of several processes that do so at once one wins and all use its key.
// The error is *hcp.Error UNAVAILABLE with reason key_missing, key_exposed,
// key_unreadable or key_damaged; it names the file and what to do.
func OpenKeyFile(path string, create bool) (*KeyFile, error) {
	raw, err := read(path)
	if errors.Is(err, fs.ErrNotExist) && create {
		if err := makeKeyFile(path); err != nil {
			return nil, err
		}
		raw, err = read(path)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, trouble("key_missing", path, "is missing", "restore it from a backup; the secrets in the database cannot be decrypted without it")
	case err != nil:
		return nil, err
	}
	k := &KeyFile{path: path}
	if err := k.take(raw); err != nil {
		return k, err
	}
	return k, removeLeftovers(path)
}

// besideName is the prefix of the temporary key files that earlier releases wrote.
const besideName = ".key-"

// removeLeftovers removes what a process that was killed has written beside the key
// file: it holds whole keysets, also keys that were given up since.
func removeLeftovers(path string) error {
	if err := atomicfile.RemoveLeftover(path); err != nil {
		return trouble("key_leftover", path, "has a temporary copy that cannot be removed", "give the user that runs hcpd write permission on its directory").WithCause(err)
	}
	entries, err := os.ReadDir(filepath.Dir(path))
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), besideName) || !e.Type().IsRegular() || e.Name() == filepath.Base(path) {
			continue
		}
		if gone := os.Remove(filepath.Join(filepath.Dir(path), e.Name())); !errors.Is(gone, fs.ErrNotExist) {
			err = errors.Join(err, gone)
		}
	}
	if err != nil {
		return trouble("key_leftover", path, "has old copies next to it that cannot be removed", "remove the files "+besideName+"* in its directory").WithCause(err)
	}
	return nil
}

// take makes the content of the file what k seals with.
func (k *KeyFile) take(raw []byte) error {
	handle, err := insecurecleartextkeyset.Read(keyset.NewJSONReader(textfile.NewReader(bytes.NewReader(raw))))
	if err != nil {
		// The cause stays out: a parser may quote what it read.
		return trouble("key_damaged", k.path, "does not contain a keyset", "restore it from a backup; do not edit it")
	}
	primitive, err := aead.New(handle)
	if err != nil {
		return trouble("key_damaged", k.path, "contains the wrong type of keyset", "restore it from a backup; it must contain AEAD keys")
	}
	k.keys.Store(&keys{handle, primitive, sha256.Sum256(raw)})
	return nil
}

// read examines the file it has opened, not the name: they could differ.
func read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err != nil {
		return nil, trouble("key_unreadable", path, "cannot be opened", "change its owner to the user that runs hcpd").WithCause(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, trouble("key_unreadable", path, "cannot be inspected", "change its owner to the user that runs hcpd").WithCause(err)
	}
	switch mode := info.Mode(); {
	case !mode.IsRegular():
		return nil, trouble("key_unreadable", path, "is not a regular file", "give a regular file with --key-file")
	case isExposed(info, os.Geteuid()):
		return nil, trouble("key_exposed", path, fmt.Sprintf("is readable by other users (mode %04o)", mode.Perm()),
			"run: chmod 600 "+path+", and rotate the credentials if others had access")
	case info.Size() == 0:
		return nil, trouble("key_damaged", path, "is empty", "restore it from a backup, or remove it if nothing was ever encrypted with it")
	}
	raw, err := io.ReadAll(io.LimitReader(f, maxKeySize))
	if err != nil {
		return nil, trouble("key_unreadable", path, "cannot be read", "check the disk").WithCause(err)
	}
	return raw, nil
}

// isExposed reports whether others than the user self can read the file. A service manager that
// hands root's file to a service lets it read as a group: that is no exposure.
func isExposed(info fs.FileInfo, self int) bool {
	allowed := fs.FileMode(0o700)
	if stat, ok := info.Sys().(*syscall.Stat_t); ok && stat.Uid == 0 && self != 0 {
		allowed = 0o740
	}
	return info.Mode().Perm()&^allowed != 0
}

// makeKeyFile creates the key file unless another process has done so first.
func makeKeyFile(path string) (err error) {
	defer func() {
		var own *hcp.Error
		if err != nil && !errors.As(err, &own) {
			err = trouble("key_unreadable", path, "cannot be created", "give the user that runs hcpd write permission on its directory").WithCause(err)
		}
	}()
	file, err := atomicfile.Lock(path)
	if err != nil {
		return err
	}
	defer file.Unlock()
	handle, err := keyset.NewHandle(aead.AES256GCMKeyTemplate())
	if err != nil {
		return err
	}
	raw, err := encodeKeyset(path, handle)
	if err != nil {
		return err
	}
	if err := file.Create(raw); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// encodeKeyset returns the content of the key file at path for a keyset.
func encodeKeyset(path string, handle *keyset.Handle) ([]byte, error) {
	var buf bytes.Buffer
	if err := insecurecleartextkeyset.Write(handle, keyset.NewJSONWriter(&buf)); err != nil {
		return nil, err
	}
	if buf.Len() > maxKeySize {
		return nil, trouble("key_full", path, "would exceed the maximum size that hcpd reads", "discard the old keys first: hcpctl system rotate-key --forget")
	}
	return buf.Bytes(), nil
}

func trouble(reason, path, what, hint string) *hcp.Error {
	return hcp.Errorf(hcp.CodeUnavailable, reason, "the key file %s %s", path, what).WithHint(hint)
}

// Seal encrypts plain for one place.
func (k *KeyFile) Seal(plain []byte, context string) (hcp.Sealed, error) {
	b, err := k.keys.Load().aead.Encrypt(plain, []byte(context))
	if err != nil {
		return nil, hcp.Errorf(hcp.CodeInternal, "seal_failed", "a secret could not be encrypted")
	}
	return b, nil
}

// Open decrypts what was sealed for the same place with a key of this keyset.
func (k *KeyFile) Open(sealed hcp.Sealed, context string) ([]byte, error) {
	b, err := k.keys.Load().aead.Decrypt(sealed, []byte(context))
	if err != nil {
		return nil, hcp.Errorf(hcp.CodeUnavailable, "unseal_failed", "a secret for %s cannot be decrypted with the key file %s", context, k.path).
			WithHint("use the key file that it was encrypted with, or save the secret again")
	}
	return b, nil
}

// Export returns the content of a key file with the same keys.
func (k *KeyFile) Export() ([]byte, error) { return encodeKeyset(k.path, k.keys.Load().handle) }

// String keeps the key out of logs.
func (k *KeyFile) String() string { return "[key file " + k.path + "]" }

// GoString keeps the key out of %#v.
func (k *KeyFile) GoString() string { return k.String() }
