package secrets

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tink-crypto/tink-go/v2/aead"
	"github.com/tink-crypto/tink-go/v2/keyset"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// KeyEncryptionKey seals the data keys and nothing else, so that another one touches
// one row of the store. It lives in a file, or in a service that never gives it away.
type KeyEncryptionKey interface {
	// ID names the key as it is now.
	ID() string
	Wrap(ctx context.Context, plain []byte, place string) (hcp.Sealed, error)
	Unwrap(ctx context.Context, wrapped hcp.Sealed, place string) ([]byte, error)
	// Rotate makes a fresh key the one that wraps; older ones still unwrap.
	Rotate(ctx context.Context) error
	// Forget gives up every key but the one that wraps.
	Forget(ctx context.Context) error
}

// Ring is where the wrapped data keys are.
type Ring interface {
	RingKey(ctx context.Context, purpose string, fresh hcp.Sealed) (hcp.Sealed, error)
	FindRingKey(ctx context.Context, purpose string) (hcp.Sealed, error)
	// ReplaceRingKey is a Refusal of kind version when another value stands.
	ReplaceRingKey(ctx context.Context, purpose string, old, next hcp.Sealed) error
}

// DataKeys is the purpose of the row, and the place that the wrapping is bound to.
const DataKeys = "data/keyset"

// Envelope seals with data keys that lie in the store, wrapped by a key-encryption
// key. It implements persistence.Sealer and is safe for concurrent use.
type Envelope struct {
	ring Ring
	keks []KeyEncryptionKey // the first wraps; the others may open what it cannot yet
	keys atomic.Pointer[dataKeys]
	mu   sync.Mutex // one change, or look at the store, at a time
}

var (
	_ persistence.Sealer  = (*Envelope)(nil)
	_ persistence.Renewer = (*Envelope)(nil)
)

// lookWithin bounds the look at the store for a key that is not known here.
const lookWithin = 10 * time.Second

// OpenEnvelope unwraps the data keys, or makes them if this is the first node ever.
// former are keys that may open what kek cannot yet: then it is wrapped with kek as
// well. old is the key file that sealed everything before there were data keys, nil:
// nothing was; its keys become data keys. The error is UNAVAILABLE with reason
// key_mismatch when no key opens them.
func OpenEnvelope(ctx context.Context, ring Ring, kek KeyEncryptionKey, former []KeyEncryptionKey, old *KeyFile) (*Envelope, error) {
	e := &Envelope{ring: ring, keks: append([]KeyEncryptionKey{kek}, former...)}
	stored, err := ring.FindRingKey(ctx, DataKeys)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		stored, err = e.begin(ctx, old)
	}
	if err != nil {
		return nil, err
	}
	r, err := parseRow(stored)
	if err != nil {
		return nil, err
	}
	isOurs, err := e.load(ctx, r)
	if err != nil {
		return nil, err
	}
	if !isOurs {
		return e, e.rewrap(ctx, false)
	}
	return e, nil
}

// begin makes the data keys; of several nodes that do so at once one wins.
func (e *Envelope) begin(ctx context.Context, old *KeyFile) (hcp.Sealed, error) {
	m := keyset.NewManager()
	if old != nil {
		m = keyset.NewManagerFromHandle(old.keys.Load().handle)
	}
	id, err := m.Add(aead.AES256GCMKeyTemplate())
	if err == nil {
		err = m.SetPrimary(id)
	}
	plain, err := renderKeys(m, err)
	if err != nil {
		return nil, err
	}
	sealed, err := e.keks[0].Wrap(ctx, plain, DataKeys)
	if err != nil {
		return nil, err
	}
	fresh, err := json.Marshal([]wrapping{{KEK: e.keks[0].ID(), Sealed: sealed}})
	if err != nil {
		return nil, err
	}
	return e.ring.RingKey(ctx, DataKeys, fresh)
}

// load makes the row's keys those of this process, unless it has them already.
func (e *Envelope) load(ctx context.Context, r row) (isOurs bool, err error) {
	have := e.keys.Load()
	if have != nil && have.from == r.from() {
		return true, nil
	}
	plain, isOurs, err := e.unwrap(ctx, r)
	if err != nil {
		return false, err
	}
	next, err := newDataKeys(plain, r.from())
	if err != nil {
		return false, err
	}
	e.keys.Store(next.after(have))
	return isOurs, nil
}

// Rotate makes a fresh key-encryption key and wraps the data keys with it. What was
// wrapped before stays good, so that other nodes and a process that dies in between
// lose nothing; repeating it is safe.
func (e *Envelope) Rotate(ctx context.Context) (id string, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.keks[0].Rotate(ctx); err != nil {
		return "", err
	}
	return e.keks[0].ID(), e.rewrap(ctx, false)
}

// Forget gives up all older keys: whoever has one opens nothing of this store any more.
func (e *Envelope) Forget(ctx context.Context) (id string, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.rewrap(ctx, true); err != nil {
		return "", err
	}
	return e.keks[0].ID(), e.keks[0].Forget(ctx)
}

// Seal encrypts plain for one place.
func (e *Envelope) Seal(plain []byte, place string) (hcp.Sealed, error) {
	b, err := e.keys.Load().aead.Encrypt(plain, []byte(place))
	if err != nil {
		return nil, hcp.Errorf(hcp.CodeInternal, "seal_failed", "a secret could not be encrypted")
	}
	return b, nil
}

// Open decrypts what was sealed for the same place. Another node may have sealed it with
// a key that is younger than this one's last look at the store: then it looks again.
func (e *Envelope) Open(sealed hcp.Sealed, place string) ([]byte, error) {
	keys := e.keys.Load()
	b, err := keys.open(sealed, place)
	if err != nil && keyOf(sealed) != 0 && !keys.knows(sealed) {
		ctx, cancel := context.WithTimeout(context.Background(), lookWithin)
		defer cancel()
		if _, lerr := e.look(ctx); lerr == nil {
			b, err = e.keys.Load().open(sealed, place)
		}
	}
	if err != nil {
		return nil, hcp.Errorf(hcp.CodeUnavailable, "unseal_failed", "a secret for %s cannot be decrypted with the database's data keys", place).
			WithHint("save the secret again")
	}
	return b, nil
}

// look reads the store and loads its keys.
func (e *Envelope) look(ctx context.Context) (row, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	r, err := e.read(ctx)
	if err == nil {
		_, err = e.load(ctx, r)
	}
	return r, err
}

// Renew seals anew what an older key has sealed.
func (e *Envelope) Renew(sealed hcp.Sealed, place string) hcp.Sealed {
	if keyOf(sealed) == e.keys.Load().primary {
		return sealed
	}
	plain, err := e.Open(sealed, place)
	if err != nil {
		return sealed
	}
	if next, err := e.Seal(plain, place); err == nil {
		return next
	}
	return sealed
}

// String keeps the keys out of logs.
func (e *Envelope) String() string { return "[data keys]" }

// GoString keeps them out of %#v.
func (e *Envelope) GoString() string { return e.String() }
