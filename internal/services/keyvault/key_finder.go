package keyvault

import (
	"context"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// KeyFinder is a faster FindKey. It also reads the key's row every time, but does not decode a text that it has seen before.
// The zero value is ready, and safe for concurrent use.
type KeyFinder struct {
	mu      sync.Mutex
	decoded map[string]Key // by the text of the row
}

// maxDecoded bounds the keys that a KeyFinder has in memory.
const maxDecoded = 4096

// rowReader is implemented by the SQL stores.
type rowReader interface {
	ResourceRow(ctx context.Context, project hcp.ProjectID, kind, idOrName string) (string, func() (resource.Resource, error), error)
}

// Find returns a key that the caller must not change.
func (f *KeyFinder) Find(ctx context.Context, store persistence.Store, project hcp.ProjectID, ref string) (Key, error) {
	rows, canRead := store.(rowReader)
	if !canRead {
		return FindKey(ctx, store, project, ref)
	}
	text, decode, err := rows.ResourceRow(ctx, project, KindKey, ref)
	if hcp.IsCode(err, hcp.CodeNotFound) { // It may be an LRN, or the name of a deleted key.
		return FindKey(ctx, store, project, ref)
	} else if err != nil {
		return Key{}, err
	}
	f.mu.Lock()
	k, isKnown := f.decoded[text]
	f.mu.Unlock()
	if isKnown {
		return k, nil
	}
	r, err := decode()
	if err != nil {
		return k, err
	}
	if k, err = kind.Decode[KeySpec, KeyStatus](r); err == nil {
		f.remember(text, k)
	}
	return k, err
}

func (f *KeyFinder) remember(text string, k Key) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.decoded == nil || len(f.decoded) == maxDecoded {
		f.decoded = map[string]Key{}
	}
	f.decoded[text] = k
}
