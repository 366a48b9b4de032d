package resource

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Claim is a range of keys, in byte order, that a resource holds in a scope. The store refuses a claim that overlaps
// one of another resource, unless both have the same Sharer and that is not empty.
type Claim struct {
	Scope  string `json:"scope"`
	First  string `json:"first"`
	Last   string `json:"last"`
	Sharer string `json:"sharer,omitempty"`
}

// ReasonClaimTaken is the reason of the CONFLICT for an overlapping claim.
const ReasonClaimTaken = "claim_taken"

// Address is an IP address that a resource holds on a subnet or in an IP pool, where no VM or other resource can have it.
type Address struct {
	Network hcp.NetworkID `json:"network"`
	IP      string        `json:"ip"`
}

// Syncer updates the providers' objects for a resource or a VM to what the store has now, which may be nothing.
// It is idempotent, and safe to call from several nodes at once.
type Syncer interface {
	Sync(ctx context.Context, id string) error
}

// Confirmer is a Syncer whose providers have hosts, which apply a change some time after Sync has returned.
type Confirmer interface {
	// Confirm waits briefly, and reports whether the hosts that matter to a resource or a VM have applied all changes.
	Confirm(ctx context.Context, id string) bool
}

// SyncAndConfirm returns hcp.NoteUnconfirmed as the note of a step if a host has not applied the change.
func SyncAndConfirm(ctx context.Context, s Syncer, id string) (note string, err error) {
	if err := s.Sync(ctx, id); err != nil {
		return "", err
	}
	if c, confirms := s.(Confirmer); confirms && !c.Confirm(ctx, id) {
		return hcp.NoteUnconfirmed, nil
	}
	return "", nil
}
