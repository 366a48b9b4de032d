package sqlstore

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

var _ persistence.Claims = Reads{}

// ClaimHolder implements persistence.Claims.
func (r Reads) ClaimHolder(ctx context.Context, c resource.Claim, claimant string) (string, error) {
	return claimHolder(ctx, r.DB, c, claimant)
}

func claimHolder(ctx context.Context, q Querier, c resource.Claim, claimant string) (holder string, err error) {
	err = q.QueryRow(ctx, `select holder from claims where scope = $1 and hi >= $2 and lo <= $3 and holder <> $4
		and (sharer = '' or sharer <> $5) limit 1`, c.Scope, c.First, c.Last, claimant, c.Sharer).Scan(&holder)
	if err == ErrNoRows {
		return "", nil
	}
	return holder, err
}

func (g *Group) checkClaims(ctx context.Context, p *Prepared, pl *plan) (*persistence.Refusal, error) {
	if p.Resource == nil {
		return nil, nil
	}
	for _, c := range p.Resource.Claims {
		if old := pl.head.resource; old != nil && slices.Contains(old.Claims, c) {
			continue
		}
		if holder, err := claimHolder(ctx, g.q, c, p.Resource.ID); holder != "" || err != nil {
			return &persistence.Refusal{Kind: persistence.RefusedName,
				Err: hcp.Errorf(hcp.CodeConflict, resource.ReasonClaimTaken, "another resource has just taken a value that this one needs")}, err
		}
	}
	return nil, nil
}

func (g *Group) replaceClaims(ctx context.Context, holder string, old, claims []resource.Claim) error {
	if slices.Equal(old, claims) {
		return nil
	}
	return g.putClaims(ctx, holder, claims)
}

func (g *Group) writeHeldClaims(ctx context.Context, p *Prepared, _ *plan) error {
	for _, held := range p.HeldClaims {
		if err := g.putClaims(ctx, held.Holder, held.Claims); err != nil {
			return err
		}
	}
	return nil
}

func (g *Group) putClaims(ctx context.Context, holder string, claims []resource.Claim) error {
	err := g.put(ctx, nil, `delete from claims where holder = $1`, holder)
	for _, c := range claims {
		if err == nil {
			err = g.put(ctx, nil, `insert into claims (scope, lo, hi, holder, sharer) values ($1, $2, $3, $4, $5)`, c.Scope, c.First, c.Last, holder, c.Sharer)
		}
	}
	return err
}
