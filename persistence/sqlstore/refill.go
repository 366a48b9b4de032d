package sqlstore

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// checkRefill turns a refill into the changes that it is, from the reservation as it is in
// this very transaction.
func (g *Group) checkRefill(ctx context.Context, p *Prepared, _ *plan) (*persistence.Refusal, error) {
	f := p.Refill
	if f == nil {
		return nil, nil
	}
	p.Records, p.Holds, p.Claims = nil, p.Holds[:p.holds:p.holds], p.Claims[:p.claimed:p.claimed] // a group may be applied again
	var body []byte
	var version int64
	switch err := g.q.QueryRow(ctx, `select body, version from records where kind = $1 and id = $2`, persistence.RecordReservation, f.Reservation).Scan(&body, &version); {
	case err == ErrNoRows:
		return nil, nil
	case err != nil:
		return nil, err
	}
	var r hcp.Reservation
	if err := parse(body, &r); err != nil {
		return nil, err
	}
	switch {
	case !f.Take:
		r = r.Add(f.Cluster, 1)
	case r.Left[f.Cluster] > 0:
		r = r.Add(f.Cluster, -1)
	default:
		return nil, nil
	}
	var books persistence.Commit
	if err := books.Reserve(r, version); err != nil {
		return nil, err
	}
	p.Records = books.Records
	for _, h := range books.Holds {
		h.Standing = true
		p.Holds = append(p.Holds, h)
	}
	for _, c := range books.Claims {
		if c.Standing = true; c.Cluster == f.Cluster {
			p.Claims = append(p.Claims, c)
		}
	}
	return nil, nil
}
