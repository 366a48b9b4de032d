package sqlstore

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func scanCluster(row Row) (persistence.ClusterState, error) {
	var st persistence.ClusterState
	var lease int64
	var body []byte
	if err := row.Scan(&st.Epoch, &st.Seq, &st.Holder.Node, &st.Holder.Incarnation, &lease, &body); err != nil {
		return st, err
	}
	st.HolderLease = time.Duration(lease) * time.Microsecond
	if err := parse(body, &st.Cluster); err != nil {
		return st, damaged("cluster", err)
	}
	return st, nil
}

// selectCluster reads a cluster and how long its holder may believe to govern it.
func (r Reads) selectCluster() string {
	return `select c.epoch, c.seq, c.holder, c.holder_incarnation, case
		when m.node is null then 0
		when m.incarnation <> c.holder_incarnation then m.fenced_until - ` + string(r.Now) + `
		when m.gone = 1 and m.why = 'left' then 0
		else m.until_at - ` + string(r.Now) + ` end, c.body
		from clusters c left join members m on m.node = c.holder `
}

// LoadCluster finds by id, or by the name of a cluster that is not deleted.
func (r Reads) LoadCluster(ctx context.Context, idOrName string) (persistence.ClusterState, error) {
	st, err := scanCluster(r.DB.QueryRow(ctx, r.selectCluster()+`where c.id = $1`, idOrName))
	if err == ErrNoRows {
		st, err = scanCluster(r.DB.QueryRow(ctx, r.selectCluster()+`where c.name = $1 and c.deleted = 0`, idOrName))
	}
	return one(st, err, "cluster")
}

func (r Reads) ListClusters(ctx context.Context) ([]persistence.ClusterState, error) {
	rows, err := r.DB.Query(ctx, r.selectCluster()+`where c.deleted = 0 order by c.name`)
	return collect(rows, err, func(rows Rows) (persistence.ClusterState, error) { return scanCluster(rows) })
}

func (r Reads) Reachability(ctx context.Context) (map[hcp.ClusterID]hcp.Reachability, error) {
	rows, err := r.DB.Query(ctx, `select cluster, body from reachability`)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	out := map[hcp.ClusterID]hcp.Reachability{}
	for rows.Next() {
		var id string
		var body []byte
		if err := rows.Scan(&id, &body); err != nil {
			return nil, err
		}
		var reach hcp.Reachability
		if err := parse(body, &reach); err != nil {
			return nil, damaged("reachability", err)
		}
		out[hcp.ClusterID(id)] = reach
	}
	return out, rows.Err()
}

// mayWrite refuses an activation that another one has claimed the cluster from.
func mayWrite(ctx context.Context, q Querier, g persistence.Governor) error {
	var one int64
	switch err := q.QueryRow(ctx, `select 1 from clusters where id = $1 and epoch > $2`, g.Cluster, g.Epoch).Scan(&one); err {
	case nil:
		return fenced("another owner has taken over the cluster")
	case ErrNoRows:
		return nil
	default:
		return err
	}
}

// PutReachability writes one row.
func PutReachability(ctx context.Context, q Querier, g persistence.Governor, reach hcp.Reachability) error {
	if err := mayWrite(ctx, q, g); err != nil {
		return err
	}
	body, err := render(reach)
	if err != nil {
		return err
	}
	_, err = q.Exec(ctx, `insert into reachability (cluster, reachable, body) values ($1, $2, $3)
		on conflict (cluster) do update set reachable = excluded.reachable, body = excluded.body`, g.Cluster, flag(reach.Reachable), body)
	return err
}

func (r Reads) ListObserved(ctx context.Context, cluster hcp.ClusterID) ([]hcp.Observed, error) {
	rows, err := r.DB.Query(ctx, `select body from observed where cluster = $1 order by vm`, cluster)
	return collect(rows, err, func(rows Rows) (hcp.Observed, error) {
		var o hcp.Observed
		var body []byte
		if err := rows.Scan(&body); err != nil {
			return o, err
		}
		if err := parse(body, &o); err != nil {
			return o, damaged("observation", err)
		}
		return o, nil
	})
}

// Secret returns sealed bytes.
func (r Reads) Secret(ctx context.Context, name string) (hcp.Sealed, error) {
	var b []byte
	err := r.DB.QueryRow(ctx, `select sealed from secrets where name = $1`, name).Scan(&b)
	return one(hcp.Sealed(b), err, "secret")
}
