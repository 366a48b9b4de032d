package keyvault

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"time"

	"github.com/tink-crypto/tink-go/v2/aead"
	"github.com/tink-crypto/tink-go/v2/insecurecleartextkeyset"
	"github.com/tink-crypto/tink-go/v2/keyset"
	"github.com/tink-crypto/tink-go/v2/proto/tink_go_proto"
	"github.com/tink-crypto/tink-go/v2/signature"
	tinkecdsa "github.com/tink-crypto/tink-go/v2/signature/ecdsa"
	tinked25519 "github.com/tink-crypto/tink-go/v2/signature/ed25519"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

const typeAES = "aes256-gcm96"

// templateOf returns Tink's template for a type of key. A ciphertext begins with the ID of its key. A signature does not,
// so that any library can verify it with the public key.
func templateOf(keyType string) *tink_go_proto.KeyTemplate {
	switch keyType {
	case "ed25519":
		return signature.ED25519KeyWithoutPrefixTemplate()
	case "ecdsa-p256":
		return signature.ECDSAP256KeyWithoutPrefixTemplate()
	}
	return aead.AES256GCMKeyTemplate()
}

// keyVersion is a Tink keyset with one key. All versions of a key are one sealed secret, so its row stays small.
type keyVersion struct {
	ID        uint32    `json:"id"`
	CreatedAt time.Time `json:"created_at,omitzero"` // It is zero in a spare.
	Keyset    []byte    `json:"keyset"`
	// Skipped is how many numbers are left out between the previous version and this one.
	Skipped int `json:"skipped,omitempty"`

	number int
}

const versionsSecret = "versions"

func newKeyVersion(keyType string) (keyVersion, error) {
	handle, err := keyset.NewHandle(templateOf(keyType))
	if err != nil {
		return keyVersion{}, err
	}
	var encoded bytes.Buffer
	err = insecurecleartextkeyset.Write(handle, keyset.NewBinaryWriter(&encoded))
	return keyVersion{ID: handle.KeysetInfo().GetPrimaryKeyId(), Keyset: encoded.Bytes()}, err
}

// readVersions returns the versions of a key, oldest first, followed by its spares.
func readVersions(ctx context.Context, store persistence.Store, sealer persistence.Sealer, k Key) (versions []keyVersion, _ error) {
	plain, err := kind.Unseal(ctx, store, sealer, k.Meta, versionsSecret)
	if err == nil {
		err = json.Unmarshal(plain, &versions)
	}
	for i := range versions {
		versions[i].number = lastNumber(versions[:i]) + versions[i].Skipped + 1
	}
	return versions, err
}

// lastNumber is 0 without any version.
func lastNumber(versions []keyVersion) int {
	if len(versions) == 0 {
		return 0
	}
	return versions[len(versions)-1].number
}

func keepVersions(env kind.Env, versions []keyVersion) error {
	plain, _ := json.Marshal(versions) // Numbers, times and bytes always encode.
	return env.Keep(versionsSecret, plain)
}

func (v keyVersion) handle() (*keyset.Handle, error) {
	return insecurecleartextkeyset.Read(keyset.NewBinaryReader(bytes.NewReader(v.Keyset)))
}

func (v keyVersion) publicHandle() (*keyset.Handle, error) {
	handle, err := v.handle()
	if err != nil {
		return nil, err
	}
	return handle.Public()
}

// publicKey returns the public key of a signing key as PEM.
func (v keyVersion) publicKey() (string, error) {
	handle, err := v.publicHandle()
	if err != nil {
		return "", err
	}
	entry, err := handle.Primary()
	if err != nil {
		return "", err
	}
	var public any
	switch key := entry.Key().(type) {
	case *tinked25519.PublicKey:
		public = ed25519.PublicKey(key.KeyBytes())
	case *tinkecdsa.PublicKey:
		if public, err = ecdsa.ParseUncompressedPublicKey(elliptic.P256(), key.PublicPoint()); err != nil {
			return "", err
		}
	}
	der, err := x509.MarshalPKIXPublicKey(public)
	return string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})), err
}
