package keyvault

import (
	"context"

	"github.com/tink-crypto/tink-go/v2/signature"
)

// Sign signs a message with the latest version.
func (r *Keyring) Sign(ctx context.Context, k Key, message []byte) (string, error) {
	v, err := r.latest(ctx, k, signing)
	if err != nil {
		return "", err
	}
	handle, err := v.handle()
	if err != nil {
		return "", err
	}
	signer, err := signature.NewSigner(handle)
	if err != nil {
		return "", err
	}
	raw, err := signer.Sign(message)
	return v.format(raw), err
}

// Verify reports whether a signature is one that Sign has returned for the message.
func (r *Keyring) Verify(ctx context.Context, k Key, message []byte, text string) (isValid bool, _ error) {
	number, raw, err := parse("signature", text)
	if err != nil {
		return false, err
	}
	v, err := r.version(ctx, k, signing, number)
	if err != nil {
		return false, err
	}
	handle, err := v.publicHandle()
	if err != nil {
		return false, err
	}
	verifier, err := signature.NewVerifier(handle)
	if err != nil {
		return false, err
	}
	return verifier.Verify(raw, message) == nil, nil
}
