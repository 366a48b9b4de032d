package splice

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/crypto/poly1305" //nolint:staticcheck // restic's format needs Poly1305 on its own.
	"golang.org/x/crypto/scrypt"
)

const (
	nonceBytes = aes.BlockSize
	sealBytes  = nonceBytes + poly1305.TagSize

	// maxScryptCost is N×r for 256 MiB. It keeps a damaged key file from exhausting the memory.
	maxScryptCost = 1 << 21
)

// key encrypts with AES-256 in counter mode, and authenticates the ciphertext with Poly1305-AES.
type key struct {
	data, mac cipher.Block
	r         []byte
}

func newKey(encrypt, k, r []byte) (key, error) {
	if len(encrypt) != 32 || len(k) != 16 || len(r) != 16 {
		return key{}, errors.New("the key has an invalid size")
	}
	data, _ := aes.NewCipher(encrypt) // Both sizes are valid.
	mac, _ := aes.NewCipher(k)
	return key{data, mac, r}, nil
}

func (k key) oneTimeKey(nonce []byte) *[32]byte {
	var key [32]byte
	copy(key[:], k.r)
	k.mac.Encrypt(key[16:], nonce)
	return &key
}

// seal appends a nonce, the ciphertext and its tag.
func (k key) seal(to, content []byte) []byte {
	start := len(to)
	to = slices.Grow(to, len(content)+sealBytes)[:start+nonceBytes+len(content)]
	nonce, ciphertext := to[start:start+nonceBytes], to[start+nonceBytes:]
	_, _ = rand.Read(nonce) // It never fails.
	cipher.NewCTR(k.data, nonce).XORKeyStream(ciphertext, content)
	var tag [poly1305.TagSize]byte
	poly1305.Sum(&tag, ciphertext, k.oneTimeKey(nonce))
	return append(to, tag[:]...)
}

// open decrypts in place.
func (k key) open(sealed []byte) ([]byte, error) {
	if len(sealed) < sealBytes {
		return nil, errors.New("it is missing or too short")
	}
	end := len(sealed) - poly1305.TagSize
	nonce, content := sealed[:nonceBytes], sealed[nonceBytes:end]
	if !poly1305.Verify((*[poly1305.TagSize]byte)(sealed[end:]), content, k.oneTimeKey(nonce)) {
		return nil, errors.New("it is not authentic")
	}
	cipher.NewCTR(k.data, nonce).XORKeyStream(content, content)
	return content, nil
}

func (r *Repository) masterKey(ctx context.Context) (key, error) {
	names, err := r.list(ctx, "keys")
	if err != nil {
		return key{}, err
	}
	for _, name := range names {
		content, err := r.files.Read(ctx, "keys/"+name.String())
		if err != nil {
			return key{}, err
		}
		if k, err := openKeyFile(content, r.password); err == nil {
			return k, nil
		}
	}
	return key{}, fmt.Errorf("%w: the password opens no key", ErrUnsuitable)
}

func openKeyFile(content []byte, password string) (key, error) {
	var file struct {
		KDF        string
		N, R, P    uint32
		Salt, Data []byte
	}
	err := json.Unmarshal(content, &file)
	if err != nil || file.KDF != "scrypt" || file.R == 0 || file.P == 0 || uint64(file.R)*uint64(max(file.N, file.P)) > maxScryptCost {
		return key{}, errors.New("the key file is not supported")
	}
	derived, err := scrypt.Key([]byte(password), file.Salt, int(file.N), int(file.R), int(file.P), 64)
	if err != nil {
		return key{}, err
	}
	user, _ := newKey(derived[:32], derived[32:48], derived[48:]) // The sizes are valid.
	var master struct {
		Encrypt []byte
		MAC     struct{ K, R []byte }
	}
	if content, err = user.open(file.Data); err == nil {
		err = json.Unmarshal(content, &master)
	}
	if err != nil {
		return key{}, err
	}
	return newKey(master.Encrypt, master.MAC.K, master.MAC.R)
}
