package sqlstore

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// lost is what of the clusters does not answer, as the search for a state needs it.
type lost struct {
	isAny bool // a cluster or a host
	hosts []lostHost
}

// lostHost is a host of a cluster that else answers. mark is how the observation of a
// VM there names it: no string in JSON can hold that text by chance.
type lostHost struct{ cluster, mark string }

// lost lets the search for unknown VMs use the state's index while all answer. What is
// lost between the two reads changes nothing for clusters: what is unknown while reached
// is unknown while cut off. A host that is lost just then shows in the next search.
func (r Reads) lost(ctx context.Context, asksState bool) (l lost, err error) {
	if !asksState {
		return l, nil
	}
	rows, err := r.DB.Query(ctx, `select cluster, body from reachability where reachable = 0 or body like '%"unreached"%'`)
	_, err = collect(rows, err, func(rows Rows) (struct{}, error) {
		var cluster string
		var body []byte
		var reach hcp.Reachability
		if err := rows.Scan(&cluster, &body); err != nil {
			return struct{}{}, err
		}
		if err := parse(body, &reach); err != nil {
			return struct{}{}, damaged("reachability", err)
		}
		l.isAny = true
		for _, host := range reach.Unreached {
			name, err := render(host)
			if err != nil {
				return struct{}{}, err
			}
			l.hosts = append(l.hosts, lostHost{cluster, `"host":` + name})
		}
		return struct{}{}, nil
	})
	return l, err
}

// stateIs picks the word that holds by the reachability of the VM's cluster and host. A
// VM's word while cut off is either its word while reached, or unknown.
func stateIs(s hcp.State, l lost) condition {
	if s == hcp.StateUnknown && !l.isAny {
		return condition{"v.state = ?", []any{s}}
	}
	cut, args := "coalesce(r.reachable, 1) = 0", []any{s, s}
	for _, h := range l.hosts {
		cut += " or v.cluster = ? and replace(coalesce(o.body, ''), ?, '') <> coalesce(o.body, '')"
		args = append(args, h.cluster, h.mark)
	}
	if s == hcp.StateUnknown {
		return condition{"v.state_cut = ? and (v.state = ? or " + cut + ")", args}
	}
	return condition{"v.state = ? and (v.state_cut = ? or not (" + cut + "))", args}
}
