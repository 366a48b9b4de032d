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
