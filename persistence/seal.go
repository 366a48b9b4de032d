package persistence

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Sealer encrypts secrets at rest. Context binds the ciphertext to its place: a
// blob that was copied to another row does not open.
type Sealer interface {
	Seal(plain []byte, context string) (hcp.Sealed, error)
	Open(sealed hcp.Sealed, context string) ([]byte, error)
}

// Renewer is a Sealer whose keys change. Whoever keeps ciphertext in memory and writes
// it again asks it first: else an old key would come back behind the re-seal.
type Renewer interface {
	// Renew seals anew what an older key has sealed; what cannot be opened stays as it is.
	Renew(sealed hcp.Sealed, context string) hcp.Sealed
}

// SealedKind is a place of ciphertext in the store.
type SealedKind string

const (
	SealedSecret   SealedKind = "secret"    // stored through Commit.Secrets; the id is its context
	SealedRingKey  SealedKind = "ring key"  // the id is the purpose, its context ring/PURPOSE
	SealedUserData SealedKind = "user data" // of a VM, deleted ones too
)

// SealedKinds are all of them, in the order of ListSealed. A house rule names the
// columns and fields that they stand for: a new one fails it.
func SealedKinds() []SealedKind { return []SealedKind{SealedSecret, SealedRingKey, SealedUserData} }

// SealedValue is one ciphertext at rest.
type SealedValue struct {
	Kind    SealedKind
	ID      string
	Context string
	Sealed  hcp.Sealed
}

// SealedValues are what a new data key must seal anew.
type SealedValues interface {
	// ListSealed lists all of them by kind and id, behind after; its zero value begins,
	// and an empty page ends.
	ListSealed(ctx context.Context, after SealedValue, limit int) ([]SealedValue, error)
	// ReplaceSealed is a Refusal of kind version when another value stands than old.
	ReplaceSealed(ctx context.Context, old SealedValue, next hcp.Sealed) error
}

// KeyPhase is how far a change of the data keys is.
type KeyPhase string

const (
	KeysRest   KeyPhase = ""
	KeysSpread KeyPhase = "spread" // every node loads the new key, none seals with it
	KeysReseal KeyPhase = "reseal" // all seal with it, and what older keys have sealed is sealed anew
)

// KeyMove is a change of the data keys, as the store has it.
type KeyMove struct {
	Phase KeyPhase `json:"phase"`
	Key   string   `json:"key"` // the new one; at rest: the one
	// Since is when the phase began; at rest, when the last change ended.
	Since time.Time `json:"since"`
	// Loaded are the nodes, with their incarnation, that have the keys of this phase.
	Loaded   map[string]int64 `json:"loaded,omitempty"`
	LoadedAt time.Time        `json:"loaded_at"` // when the last of them did
	Resealed int64            `json:"resealed"`
	HeldBy   string           `json:"held_by,omitempty"` // why it does not go on
}

// Waits are the nodes that count and have not loaded the keys of this phase.
func (m KeyMove) Waits(members []Member) (nodes []string) {
	if m.Phase == KeysRest {
		return nil
	}
	for _, n := range members {
		if !n.Gone && m.Loaded[n.Node] != n.Incarnation {
			nodes = append(nodes, n.Node)
		}
	}
	slices.Sort(nodes)
	return nodes
}
