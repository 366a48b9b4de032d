package v1

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Encrypt is the request to encrypt data with a key.
type Encrypt struct {
	Plaintext      string `json:"plaintext" doc:"At most 64 KiB of data, in base64"`
	AssociatedData string `json:"associated_data,omitempty" doc:"Data in base64 that is not encrypted, and that a decryption must repeat"`
}

// Ciphertext is the result of an encryption or a rewrap.
type Ciphertext struct {
	Ciphertext string `json:"ciphertext" doc:"It has the form vault:vVERSION:BASE64"`
	Version    int    `json:"version" doc:"The version of the key that has encrypted it"`
}

// Decrypt is the request to decrypt or rewrap a ciphertext.
type Decrypt struct {
	Ciphertext     string `json:"ciphertext"`
	AssociatedData string `json:"associated_data,omitempty" doc:"That of the encryption, in base64"`
}

// Plaintext is the result of a decryption.
type Plaintext struct {
	Plaintext string `json:"plaintext" doc:"The data, in base64"`
	Version   int    `json:"version" doc:"The version of the key that had encrypted it"`
}

// GenerateDataKey is the request for a random key with which a client encrypts data of any size by itself.
type GenerateDataKey struct {
	Bits             int    `json:"bits,omitempty" doc:"128, 256 or 512. Defaults to 256"`
	AssociatedData   string `json:"associated_data,omitempty" doc:"Data in base64 that a decryption of the data key must repeat"`
	WithoutPlaintext bool   `json:"without_plaintext,omitempty" doc:"Respond with the ciphertext only"`
}

// DataKey is a data key, which HCP does not store.
type DataKey struct {
	Plaintext  string `json:"plaintext,omitempty" doc:"The data key in base64. Discard it after use"`
	Ciphertext string `json:"ciphertext" doc:"The encrypted data key. Store it beside the data"`
	Version    int    `json:"version" doc:"The version of the key that has encrypted it"`
}

// Sign is the request to sign a message with a key.
type Sign struct {
	Message string `json:"message" doc:"At most 64 KiB of data, in base64"`
}

// Signature is the result of Sign.
type Signature struct {
	Signature string `json:"signature" doc:"It has the form vault:vVERSION:BASE64. An ECDSA signature is in ASN.1 DER, over SHA-256"`
	Version   int    `json:"version" doc:"The version of the key that has signed"`
}

// VerifySignature is the request to verify a signature.
type VerifySignature struct {
	Message   string `json:"message" doc:"The signed data, in base64"`
	Signature string `json:"signature"`
}

// SignatureValidity is the result of VerifySignature.
type SignatureValidity struct {
	Valid bool `json:"valid"`
}

// KeyVersions has all versions of a key.
type KeyVersions struct {
	Versions []KeyVersion `json:"versions"`
}

// KeyVersion is one version of a key.
type KeyVersion struct {
	Version   int       `json:"version"`
	CreatedAt time.Time `json:"created_at"`
	PublicKey string    `json:"public_key,omitempty" doc:"The public key of a signing key, in PEM format"`
}

// SecretValue is one version of a secret.
type SecretValue struct {
	ID          string            `json:"id" doc:"The ID of the secret"`
	Name        string            `json:"name"`
	Labels      map[string]string `json:"labels,omitempty"`
	Version     int               `json:"version"`
	CreatedAt   time.Time         `json:"created_at" doc:"When the version was added"`
	Value       string            `json:"value,omitempty" doc:"The value, if it is UTF-8"`
	ValueBase64 string            `json:"value_base64" doc:"The value in base64"`
}

// RestoredItem is a key or a secret that was in the backup from which HCP's database was restored. It may have had later versions.
type RestoredItem struct {
	Kind             string        `json:"kind" enum:"key,secret"`
	ID               string        `json:"id"`
	Name             string        `json:"name"`
	Project          hcp.ProjectID `json:"project"`
	Owner            string        `json:"owner"`
	State            string        `json:"state" enum:"enabled,disabled,deleted" doc:"One that is not deleted may have been revived"`
	Version          int           `json:"version" doc:"The latest version in the backup"`
	VersionCreatedAt time.Time     `json:"version_created_at,omitzero"`
	RotationWasDue   bool          `json:"rotation_was_due,omitempty" doc:"The key's schedule has probably added a version that the backup lacks"`
}
