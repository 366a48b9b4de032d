// Package keyvault is the kinds key and secret, and what can be done with them. Neither has jobs: a change is one commit,
// which also holds the sealed key material or value. Start reading at KeyKind, Keyring and SecretKind.
package keyvault

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

// The names of the kinds.
const (
	KindKey    = "key"
	KindSecret = "secret"
)

// MaxBytes bounds a secret's value, and what a key encrypts or signs in one request.
const MaxBytes = 64 << 10

const (
	service = "keyvault"
	day     = 24 * time.Hour
)

// Kinds returns the kinds of the service.
func Kinds() kind.Registry { return kind.Registry{KeyKind(), SecretKind()} }

// find returns a project's key or secret, given its name, ID or LRN. The error for a deleted one says how to get it back.
func find[S, T any](ctx context.Context, store persistence.Store, project hcp.ProjectID, kindName, ref string) (kind.Object[S, T], error) {
	ref, err := catalog.Ref(ctx, store, project, ref, kindName)
	if err != nil {
		return kind.Object[S, T]{}, err
	}
	found, err := kind.Get[S, T](ctx, store, project, kindName, ref)
	if !hcp.IsCode(err, hcp.CodeNotFound) {
		return found, err
	}
	switch deleted, err := kind.DeletedAs(ctx, store, project, kindName, ref); {
	case err != nil:
		return found, err
	case len(deleted) > 0:
		return found, hcp.Errorf(hcp.CodeNotFound, kindName+"_deleted", "the %s %s has been deleted", kindName, deleted[0].Resource.ID).
			WithHint(fmt.Sprintf("an owner can run hcpctl %s undelete %s until %s", kindName, deleted[0].Resource.ID, stamp(deleted[0].PurgeAt)))
	}
	return found, hcp.NotFound(kindName)
}

// DecodeField returns the bytes that a field of a request has in base64.
func DecodeField(field, text string) ([]byte, error) {
	raw, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil, hcp.AsError(hcp.InvalidField("/"+field, "not_base64", field+" is not valid base64")).
			WithHint("encode the bytes with the standard alphabet and padding, as the command base64 does")
	}
	return raw, checkSize(field, raw)
}

func checkSize(field string, raw []byte) error {
	if len(raw) <= MaxBytes {
		return nil
	}
	message := fmt.Sprintf("%s has %d bytes, and the limit is %d", strings.TrimSuffix(field, "_base64"), len(raw), MaxBytes)
	return hcp.AsError(hcp.InvalidField("/"+field, "too_large", message)).
		WithHint("encrypt larger data yourself with a data key, or sign a digest of it").WithDetail("limit", MaxBytes)
}

// stamp and instant convert the times in a status, whose fields are strings.
func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func instant(text string) time.Time {
	t, _ := time.Parse(time.RFC3339, text) // An empty text is the zero time.
	return t
}
