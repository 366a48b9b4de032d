package sqlstore

import (
	"context"
	"slices"
	"strconv"

	"github.com/lotuscloud/hcp/persistence"
)

var _ persistence.Usage = Reads{}

func (g *Group) writeUsage(ctx context.Context, p *Prepared, _ *plan) error {
	if p.Usage == nil {
		return nil
	}
	for i := range p.Usage.Closed {
		u := &p.Usage.Closed[i]
		body, err := p.encoding.render(u)
		if err == nil {
			err = g.insert(ctx, "", nil, `insert into usage_intervals (resource, start_at, end_at, bucket, org, project, body)
				values ($1, $2, $3, $4, $5, $6, $7)`, u.Resource, micros(u.Start), micros(u.End), micros(u.End)/usageBucket, u.Org, u.Project, body)
		}
		if err != nil {
			return err
		}
	}
	for i := range p.Usage.Open {
		o := &p.Usage.Open[i]
		body, err := p.encoding.render(o)
		if err == nil {
			err = g.insert(ctx, o.Interval.Resource, nil, `insert into usage_open (resource, org, project, body) values ($1, $2, $3, $4)
				on conflict (resource) do update set body = excluded.body`, o.Interval.Resource, o.Interval.Org, o.Interval.Project, body)
		}
		if err != nil {
			return err
		}
	}
	for _, id := range p.Usage.Ended {
		if err := g.put(ctx, nil, `delete from usage_open where resource = $1`, id); err != nil {
			return err
		}
	}
	return nil
}

func scanUsage[T any](rows Rows) (value T, err error) {
	var body []byte
	if err := rows.Scan(&body); err != nil {
		return value, err
	}
	if err := parse(body, &value); err != nil {
		return value, damaged("usage interval", err)
	}
	return value, nil
}

// usageLookups is how many resources one statement names. It is fixed, because each number is a statement of its own.
const usageLookups = 32

// OpenUsageOf implements persistence.Usage.
func (r Reads) OpenUsageOf(ctx context.Context, resources []string) (all []persistence.OpenUsage, err error) {
	for ids := range slices.Chunk(resources, usageLookups) {
		w := usageOfResources(ids)
		rows, err := r.DB.Query(ctx, `select body from usage_open`+w.String(), w.args...)
		found, err := collect(rows, err, scanUsage[persistence.OpenUsage])
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// ListOpenUsage implements persistence.Usage.
func (r Reads) ListOpenUsage(ctx context.Context, after string, limit int) ([]persistence.OpenUsage, error) {
	rows, err := r.DB.Query(ctx, `select body from usage_open where resource > $1 order by resource limit `+strconv.Itoa(limit), after)
	return collect(rows, err, scanUsage[persistence.OpenUsage])
}
