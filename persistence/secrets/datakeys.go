package secrets

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strconv"

	"github.com/tink-crypto/tink-go/v2/aead"
	"github.com/tink-crypto/tink-go/v2/insecurecleartextkeyset"
	"github.com/tink-crypto/tink-go/v2/keyset"
	"github.com/tink-crypto/tink-go/v2/tink"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// dataKeys are the keys as this process has loaded them. It never changes.
type dataKeys struct {
	aead    tink.AEAD
	primary uint32
	ids     map[uint32]bool
	from    string // the wrappings they were read from
	// before are the keys that the store has dropped since this process began: what it
	// still holds in memory may be sealed with them.
	before *dataKeys
}

func parseKeys(plain []byte) (*keyset.Handle, error) {
	handle, err := insecurecleartextkeyset.Read(keyset.NewJSONReader(bytes.NewReader(plain)))
	if err != nil { // the cause may quote the keys
		return nil, errKeysDamaged()
	}
	return handle, nil
}

func errKeysDamaged() error {
	return hcp.Errorf(hcp.CodeUnavailable, "key_damaged", "the data keys in the database cannot be read").WithHint("restore the database from a backup")
}

// renderKeys ends a change of the keyset.
func renderKeys(m *keyset.Manager, err error) ([]byte, error) {
	handle, herr := m.Handle()
	var buf bytes.Buffer
	if err = errors.Join(err, herr); err == nil {
		err = insecurecleartextkeyset.Write(handle, keyset.NewJSONWriter(&buf))
	}
	if err != nil {
		return nil, hcp.Errorf(hcp.CodeInternal, "key_change", "the data keys could not be generated")
	}
	return buf.Bytes(), nil
}

func newDataKeys(plain []byte, from string) (*dataKeys, error) {
	handle, err := parseKeys(plain)
	if err != nil {
		return nil, err
	}
	k := &dataKeys{from: from, primary: handle.KeysetInfo().GetPrimaryKeyId(), ids: map[uint32]bool{}}
	if k.aead, err = aead.New(handle); err != nil {
		return nil, errKeysDamaged()
	}
	for _, info := range handle.KeysetInfo().GetKeyInfo() {
		k.ids[info.GetKeyId()] = true
	}
	return k, nil
}

// after keeps what old has and k has not.
func (k *dataKeys) after(old *dataKeys) *dataKeys {
	for ; old != nil; old = old.before {
		for id := range old.ids {
			if !k.ids[id] {
				k.before = old
				return k
			}
		}
	}
	return k
}

func (k *dataKeys) open(sealed hcp.Sealed, place string) (plain []byte, err error) {
	for ; k != nil; k = k.before {
		if plain, err = k.aead.Decrypt(sealed, []byte(place)); err == nil {
			return plain, nil
		}
	}
	return nil, err
}

// knows reports whether the key that made it is at hand.
func (k *dataKeys) knows(sealed hcp.Sealed) bool {
	for id := keyOf(sealed); k != nil; k = k.before {
		if k.ids[id] {
			return true
		}
	}
	return false
}

// keyOf reads from the ciphertext which key made it; 0 when it does not say.
func keyOf(sealed hcp.Sealed) uint32 {
	if len(sealed) < 5 || sealed[0] != 1 { // Tink's prefix
		return 0
	}
	return binary.BigEndian.Uint32(sealed[1:5])
}

func keyName(id uint32) string { return strconv.FormatUint(uint64(id), 16) }
