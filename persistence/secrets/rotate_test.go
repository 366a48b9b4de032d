package secrets_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/tink-crypto/tink-go/v2/aead"
	"github.com/tink-crypto/tink-go/v2/insecurecleartextkeyset"
	"github.com/tink-crypto/tink-go/v2/keyset"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// A process that was killed while it changed the key left the whole keyset in a file
// beside it, and keys that were given up later lived on there.
func TestACopyOfTheKeysThatAKillLeftIsRemoved(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "key")
	open(t, path, true)
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{".key-1234", ".key-5678", "other"} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	open(t, path, false)
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 2 || left[0].Name() != "key" || left[1].Name() != "other" {
		t.Errorf("the folder has %v, %v", left, err)
	}
}

// A key file grew with each change of the key until hcpd could not read it any more.
func TestAKeyFileDoesNotGrowBeyondWhatIsRead(t *testing.T) {
	const most = 1 << 20
	path := filepath.Join(t.TempDir(), "key")
	m := keyset.NewManager()
	var buf bytes.Buffer
	for buf.Len() < most-2000 {
		for range max(1, (most-buf.Len())/400) { // a key takes less
			id, err := m.Add(aead.AES256GCMKeyTemplate())
			if err == nil {
				err = m.SetPrimary(id)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		handle, err := m.Handle()
		if err != nil {
			t.Fatal(err)
		}
		buf.Reset()
		if err := insecurecleartextkeyset.Write(handle, keyset.NewJSONWriter(&buf)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(path, buf.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	k := open(t, path, false)
	var err error
	for n := 0; err == nil && n < 100; n++ {
		err = k.Rotate(t.Context())
	}
	if e, is := errors.AsType[*hcp.Error](err); !is || e.Reason != "key_full" {
		t.Errorf("the change that is too much: %v", err)
	}
	open(t, path, false)
	if err := k.Forget(t.Context()); err != nil {
		t.Errorf("the old keys cannot be given up: %v", err)
	}
	if err := k.Rotate(t.Context()); err != nil {
		t.Errorf("then there is no room: %v", err)
	}
}
