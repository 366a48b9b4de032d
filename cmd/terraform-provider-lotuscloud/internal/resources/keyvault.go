package resources

import (
	"context"
	"encoding/base64"
	"errors"
	"strings"
	"unicode/utf8"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
)

// Ephemerals returns the ephemeral resources.
func Ephemerals() []object.Query { return []object.Query{secretValue(), plaintext()} }

func ephemeralProject() object.Field {
	return object.Field{Name: "project", Doc: object.ProjectField().Doc, Use: object.OptionalComputed, Unreadable: true}
}

func secretValue() object.Query {
	return object.Query{
		Name: "secret_value", Noun: "secret value",
		Doc: "Reads the value of a secret without storing it in plans or state. Each read is audited.",
		Example: `ephemeral "lotuscloud_secret_value" "example" {
  secret = "example"
}`,
		Fields: []object.Field{
			ephemeralProject(),
			{Name: "secret", Use: object.Required, Unreadable: true, Doc: "The name, ID or LRN of the secret."},
			{Name: "version", Kind: object.Int, Use: object.OptionalComputed, Doc: "The number of the version. Defaults to the latest."},
			{Name: "value", Use: object.Computed, Sensitive: true, Doc: "The value, or null if it is not UTF-8."},
			{Name: "value_base64", Use: object.Computed, Sensitive: true, Doc: "The exact bytes of the value, in base64."},
		},
		Read: func(ctx context.Context, s *session.Session, config object.Values) (object.Values, error) {
			if config["version"] != nil && config.Int("version") < 1 {
				return nil, errors.New("version must be 1 or greater; omit it to read the latest")
			}
			return object.From(s.Project(config.String("project")).SecretValue(ctx, config.String("secret"), config.Int("version")))
		},
	}
}

func plaintext() object.Query {
	return object.Query{
		Name: "plaintext", Noun: "plaintext",
		Doc: "Decrypts a ciphertext of a vault key without storing the result in plans or state. Each decryption is audited.",
		Example: `variable "encrypted_token" {}

ephemeral "lotuscloud_plaintext" "example" {
  key        = "example"
  ciphertext = var.encrypted_token
}`,
		Fields: []object.Field{
			ephemeralProject(),
			{Name: "key", Use: object.Required, Unreadable: true, Doc: "The name, ID or LRN of the key."},
			{Name: "ciphertext", Use: object.Required, Unreadable: true, Doc: "What `hcpctl key encrypt` has printed."},
			{Name: "associated_data", Unreadable: true, Doc: "The text that the encryption had as its associated data."},
			{Name: "value", Use: object.Computed, Sensitive: true, Doc: "The plaintext, or null if it is not UTF-8."},
			{Name: "value_base64", Use: object.Computed, Sensitive: true, Doc: "The exact bytes of the plaintext, in base64."},
		},
		Read: decrypt,
	}
}

func decrypt(ctx context.Context, s *session.Session, config object.Values) (object.Values, error) {
	out, err := s.Project(config.String("project")).Decrypt(ctx, config.String("key"), v1.Decrypt{
		Ciphertext:     strings.TrimSpace(config.String("ciphertext")),
		AssociatedData: base64.StdEncoding.EncodeToString([]byte(config.String("associated_data"))),
	})
	if err != nil {
		return nil, err
	}
	result := object.Values{"value_base64": out.Plaintext}
	raw, err := base64.StdEncoding.DecodeString(out.Plaintext)
	if utf8.Valid(raw) {
		result["value"] = string(raw)
	}
	return result, err
}
