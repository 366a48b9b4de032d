package persistence

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// Claims reads the claims of resources. They are written through Commit.Resource.
type Claims interface {
	// ClaimHolder returns the ID of a resource other than claimant whose claim excludes c, or an empty string.
	ClaimHolder(ctx context.Context, c resource.Claim, claimant string) (string, error)
}

// HeldClaims replaces the claims of a resource that a restore has lost. Inserting its row with claims replaces them again.
type HeldClaims struct {
	Holder string
	Claims []resource.Claim // empty: release
}

// ClaimsOf returns the Claims of a store, or an error if the store was implemented before that interface existed.
func ClaimsOf(s Store) (Claims, error) {
	if c, has := s.(Claims); has {
		return c, nil
	}
	return nil, hcp.Errorf(hcp.CodeInternal, "unexpected", "the store does not implement claims")
}
