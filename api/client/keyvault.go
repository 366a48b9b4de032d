package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// Project.VaultKeys and Project.Secrets manage keys and secrets. These methods use them.

func useKey[Out any](ctx context.Context, p *Project, key, operation string, in any) (Out, error) {
	return mutate[Out](ctx, p.c, http.MethodPost, p.path+"/keys/"+escape(key)+"/"+operation, in, nil)
}

// Encrypt encrypts data with the latest version of a key.
func (p *Project) Encrypt(ctx context.Context, key string, in v1.Encrypt) (v1.Ciphertext, error) {
	return useKey[v1.Ciphertext](ctx, p, key, "encrypt", in)
}

// Decrypt decrypts what any version of a key has encrypted.
func (p *Project) Decrypt(ctx context.Context, key string, in v1.Decrypt) (v1.Plaintext, error) {
	return useKey[v1.Plaintext](ctx, p, key, "decrypt", in)
}

// Rewrap encrypts a ciphertext again with the latest version of its key, without revealing the plaintext.
func (p *Project) Rewrap(ctx context.Context, key string, in v1.Decrypt) (v1.Ciphertext, error) {
	return useKey[v1.Ciphertext](ctx, p, key, "rewrap", in)
}

// GenerateDataKey returns a random key, and that key encrypted with the given one.
func (p *Project) GenerateDataKey(ctx context.Context, key string, in v1.GenerateDataKey) (v1.DataKey, error) {
	return useKey[v1.DataKey](ctx, p, key, "data-key", in)
}

// Sign signs a message with the latest version of a key.
func (p *Project) Sign(ctx context.Context, key string, in v1.Sign) (v1.Signature, error) {
	return useKey[v1.Signature](ctx, p, key, "sign", in)
}

// VerifySignature checks a signature. One that does not match is a result, not an error.
func (p *Project) VerifySignature(ctx context.Context, key string, in v1.VerifySignature) (v1.SignatureValidity, error) {
	return useKey[v1.SignatureValidity](ctx, p, key, "verify", in)
}

// KeyVersions lists the versions of a key, oldest first.
func (p *Project) KeyVersions(ctx context.Context, key string) (v1.KeyVersions, error) {
	return get[v1.KeyVersions](ctx, p.c, p.path+"/keys/"+escape(key)+"/versions", nil)
}

// SecretValue reads a version of a secret, or the latest if version is 0.
func (p *Project) SecretValue(ctx context.Context, secret string, version int) (v1.SecretValue, error) {
	q := url.Values{}
	if version != 0 {
		q.Set("version", strconv.Itoa(version))
	}
	return get[v1.SecretValue](ctx, p.c, p.path+"/secrets/"+escape(secret)+"/value", q)
}

// RestoredKeys returns one page of the keys and secrets that a restore of the database may have set back.
func (o *Ops) RestoredKeys(ctx context.Context, pageSize int, pageToken string) (v1.Page[v1.RestoredItem], error) {
	q := url.Values{}
	page(q, pageSize, pageToken)
	return get[v1.Page[v1.RestoredItem]](ctx, o.c, ops+"/restored-keys", q)
}

// AcknowledgeRestoredKeys records that they have been reviewed, which empties that list.
func (o *Ops) AcknowledgeRestoredKeys(ctx context.Context, opts ...CallOption) error {
	_, err := mutate[struct{}](ctx, o.c, http.MethodPost, ops+"/restored-keys/acknowledge", nil, opts)
	return err
}
