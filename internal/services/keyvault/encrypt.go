package keyvault

import (
	"context"
	"encoding/binary"

	"github.com/tink-crypto/tink-go/v2/core/cryptofmt"
)

// The first byte of the associated data says for whom a ciphertext is, so a tenant cannot decrypt what HCP has wrapped.
const (
	forTenant byte = iota
	forHCP
)

// Encrypt encrypts with the latest version. Decrypt needs the same associated data.
func (r *Keyring) Encrypt(ctx context.Context, k Key, plaintext, associated []byte) (ciphertext string, _ error) {
	return r.encrypt(ctx, k, plaintext, append([]byte{forTenant}, associated...))
}

// Decrypt reverses Encrypt, and returns the number of the version that had encrypted.
func (r *Keyring) Decrypt(ctx context.Context, k Key, ciphertext string, associated []byte) (plaintext []byte, version int, _ error) {
	return r.decrypt(ctx, k, ciphertext, append([]byte{forTenant}, associated...))
}

func (r *Keyring) encrypt(ctx context.Context, k Key, plaintext, associated []byte) (string, error) {
	v, err := r.latest(ctx, k, encryption)
	if err != nil {
		return "", err
	}
	primitive, err := v.aead()
	if err != nil {
		return "", err
	}
	raw, err := primitive.Encrypt(plaintext, associated)
	return v.format(raw), err
}

func (r *Keyring) decrypt(ctx context.Context, k Key, ciphertext string, associated []byte) ([]byte, int, error) {
	number, raw, err := parse("ciphertext", ciphertext)
	if err != nil {
		return nil, 0, err
	}
	v, err := r.version(ctx, k, encryption, number)
	switch {
	case err != nil:
		return nil, 0, err
	case len(raw) < cryptofmt.NonRawPrefixSize || raw[0] != cryptofmt.TinkStartByte:
		return nil, 0, damaged("ciphertext", "it does not begin like one of HCP's")
	case binary.BigEndian.Uint32(raw[1:]) != v.ID:
		return nil, 0, wrongKey("the input comes from another key: version %d of the key %s did not encrypt it, unless its beginning is damaged",
			number, k.Name)
	}
	primitive, err := v.aead()
	if err != nil {
		return nil, 0, err
	}
	plaintext, err := primitive.Decrypt(raw, associated)
	if err != nil {
		return nil, 0, damaged("ciphertext", "it has been altered or cut, or associated_data differs from that of the encryption").
			WithHint("send it exactly as HCP returned it, with the same associated_data")
	}
	return plaintext, number, nil
}
