package sqlstore

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// writeHits adds to what was counted. The body is that of the last hit.
func (g *Group) writeHits(ctx context.Context, p *Prepared, _ *plan) error {
	for _, h := range p.Hits {
		body, err := render(h)
		if err != nil {
			return err
		}
		if err := g.put(ctx, nil, `insert into policy_hits (policy, project, action, mode, hits, first_at, last_at, body) values ($1, $2, $3, $4, $5, $6, $7, $8)
			on conflict (policy, project, action, mode) do update set hits = policy_hits.hits + excluded.hits, last_at = excluded.last_at, body = excluded.body`,
			h.Policy, h.Project, h.Action, h.Mode, h.Count, micros(h.FirstAt), micros(h.LastAt), body); err != nil {
			return err
		}
	}
	return nil
}

// PolicyHits reads the counts of one policy.
func (r Reads) PolicyHits(ctx context.Context, id hcp.PolicyID) ([]hcp.PolicyHits, error) {
	rows, err := r.DB.Query(ctx, `select hits, first_at, last_at, body from policy_hits where policy = $1 order by last_at desc, project, action, mode`, id)
	return collect(rows, err, func(rows Rows) (hcp.PolicyHits, error) {
		var h hcp.PolicyHits
		var count, first, last int64
		var body []byte
		if err := rows.Scan(&count, &first, &last, &body); err != nil {
			return h, err
		}
		if err := parse(body, &h); err != nil {
			return h, damaged("count of a policy", err)
		}
		h.Count, h.FirstAt, h.LastAt = count, fromMicros(first), fromMicros(last)
		return h, nil
	})
}
