package secrets

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/tink-crypto/tink-go/v2/keyset"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// wrapping is the data keys as one key-encryption key wrapped them. There are several
// while a new one makes its way to all nodes.
type wrapping struct {
	KEK    string     `json:"kek,omitempty"`
	Sealed hcp.Sealed `json:"sealed,omitempty"`
	// Move stands in an element of its own, which releases without it pass over.
	Move *persistence.KeyMove `json:"move,omitempty"`
}

// row is what the ring has under DataKeys.
type row struct {
	stored hcp.Sealed
	wraps  []wrapping
	move   persistence.KeyMove
}

func parseRow(stored hcp.Sealed) (r row, err error) {
	var all []wrapping
	if json.Unmarshal(stored, &all) != nil {
		return r, errKeysDamaged()
	}
	r.stored = stored
	for _, w := range all {
		if w.Move != nil {
			r.move = *w.Move
		} else {
			r.wraps = append(r.wraps, w)
		}
	}
	if len(r.wraps) == 0 {
		return r, errKeysDamaged()
	}
	return r, nil
}

// MasterKeyID names the key that has last wrapped these data keys, whichever node did that.
func MasterKeyID(dataKeys hcp.Sealed) (string, error) {
	r, err := parseRow(dataKeys)
	if err != nil {
		return "", err
	}
	return r.wraps[len(r.wraps)-1].KEK, nil
}

// from tells one set of wrappings from another.
func (r row) from() (s string) {
	for _, w := range r.wraps {
		s += string(w.Sealed)
	}
	return s
}

func (e *Envelope) read(ctx context.Context) (row, error) {
	stored, err := e.ring.FindRingKey(ctx, DataKeys)
	if err != nil {
		return row{}, err
	}
	return parseRow(stored)
}

// write is a Refusal of kind version when the row is not what was read any more.
func (e *Envelope) write(ctx context.Context, r row) error {
	all := slices.Clone(r.wraps)
	if r.move.Key != "" {
		all = append(all, wrapping{Move: &r.move})
	}
	next, err := json.Marshal(all)
	if err != nil {
		return err
	}
	return e.ring.ReplaceRingKey(ctx, DataKeys, r.stored, next)
}

// unwrap tries this node's keys in turn; isOurs says that the first one did.
func (e *Envelope) unwrap(ctx context.Context, r row) (plain []byte, isOurs bool, err error) {
	mismatch := hcp.Errorf(hcp.CodeUnavailable, "key_mismatch", "the key %s is not a master key of this database", e.keks[0].ID()).
		WithHint("copy the key file from a node that uses this database; all nodes share one master key")
	for i, k := range e.keks {
		if plain, err = r.open(ctx, k); err == nil {
			return plain, i == 0, nil
		}
		if hcp.AsError(err).Reason != "unseal_failed" {
			return nil, false, err
		}
		if errors.Is(err, errVaultRefused) {
			mismatch.Message, mismatch.Hint = hcp.AsError(err).Message, hcp.AsError(err).Hint
		}
	}
	return nil, false, mismatch
}

// open tries what the key's name promises first: a renamed one opens it all the same.
func (r row) open(ctx context.Context, k KeyEncryptionKey) ([]byte, error) {
	list := slices.Clone(r.wraps)
	slices.SortStableFunc(list, func(a, b wrapping) int {
		switch id := k.ID(); {
		case a.KEK == id && b.KEK != id:
			return -1
		case b.KEK == id && a.KEK != id:
			return 1
		}
		return 0
	})
	var first error // that of the likeliest wrapping
	for _, w := range list {
		plain, err := k.Unwrap(ctx, w.Sealed, DataKeys)
		if err == nil || hcp.AsError(err).Reason != "unseal_failed" {
			return plain, err
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// rewrap adds the present key's wrapping; alone, it drops all others. It wraps what the
// store has, not what this node remembers: the data keys may have changed since.
func (e *Envelope) rewrap(ctx context.Context, alone bool) error {
	for {
		r, err := e.read(ctx)
		if err != nil {
			return err
		}
		plain, _, err := e.unwrap(ctx, r)
		if err != nil {
			return err
		}
		sealed, err := e.keks[0].Wrap(ctx, plain, DataKeys)
		if err != nil {
			return err
		}
		id := e.keks[0].ID()
		r.wraps = append(slices.DeleteFunc(r.wraps, func(w wrapping) bool { return alone || w.KEK == id }), wrapping{KEK: id, Sealed: sealed})
		err = e.write(ctx, r)
		if _, moved := persistence.RefusalOf(err); !moved {
			return err
		}
	}
}

// edit changes the data keys and what the row says of their move, in one write. Every
// node must be able to open the result: while a key-encryption key is on its way to
// them it refuses.
func (e *Envelope) edit(ctx context.Context, r row, move *persistence.KeyMove, change func(*keyset.Manager) error) error {
	if len(r.wraps) != 1 || r.wraps[0].KEK != e.keks[0].ID() {
		return hcp.Errorf(hcp.CodeConflict, "key_moving", "a master key rotation is in progress, and some nodes may not have the new key yet").
			WithHint("finish that rotation first: hcpctl system rotate-key --forget")
	}
	plain, _, err := e.unwrap(ctx, r)
	if err != nil {
		return err
	}
	handle, err := parseKeys(plain)
	if err != nil {
		return err
	}
	m := keyset.NewManagerFromHandle(handle)
	if plain, err = renderKeys(m, change(m)); err != nil {
		return err
	}
	sealed, err := e.keks[0].Wrap(ctx, plain, DataKeys)
	if err != nil {
		return err
	}
	r.wraps, r.move = []wrapping{{KEK: e.keks[0].ID(), Sealed: sealed}}, *move
	return e.write(ctx, r)
}
