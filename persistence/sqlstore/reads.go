package sqlstore

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Reads are the reading methods of persistence.Store, for an engine to embed.
type Reads struct {
	DB    Snapshotter
	Now   Now
	Notes *Notary
}

func checkPage(p persistence.Page) error {
	if p.Limit < 1 || p.Limit > persistence.MaxLimit {
		return hcp.Errorf(hcp.CodeInternal, "malformed_page", "the page size must be from 1 to %d", persistence.MaxLimit)
	}
	return nil
}

func (r Reads) LoadVM(ctx context.Context, id hcp.VMID) (persistence.VMState, error) {
	st, err := r.readVM(ctx, id)
	if err != nil {
		return persistence.VMState{}, err
	}
	err = r.readLast(ctx, &st)
	if st.Last != nil {
		st.Attention = slices.DeleteFunc(st.Attention, func(j hcp.Job) bool { return j.ID == st.Last.ID })
	}
	return st, err
}

// readVM reads everything in one statement, so that it is one moment. Its rows hold a
// connection: whoever reads more does it after them.
func (r Reads) readVM(ctx context.Context, id hcp.VMID) (persistence.VMState, error) {
	var st persistence.VMState
	rows, err := r.DB.Query(ctx, `
		select 0 as part, cast(runs as bigint) as queue, epoch, seq, body from vms where id = $1
		union all select 1, queue, 0, 0, body from jobs where vm = $1 and final = 0
		union all select 2, 0, 0, 0, body from (select body from jobs where vm = $1 and final = 1 order by finished_at desc, queue desc limit 1) as last
		union all select 3, queue, 0, 0, body from jobs where vm = $1 and final = 1 and state = 'needs_attention'
		order by part, queue`, id)
	if err != nil {
		return st, err
	}
	defer rows.Close()
	found := false
	for rows.Next() {
		var part, queue, epoch, seq int64
		var body []byte
		if err := rows.Scan(&part, &queue, &epoch, &seq, &body); err != nil {
			return st, err
		}
		if part == 0 {
			found, st.Epoch, st.Seq = true, epoch, seq
			if err := parse(body, &st.VM); err != nil {
				return st, damaged("VM", err)
			}
			st.VM.Runs = queue == 1
			continue
		}
		job, err := decodeJob(body)
		if err != nil {
			return st, err
		}
		switch part {
		case 1:
			st.Jobs = append(st.Jobs, job)
		case 2:
			st.Last = &job
		case 3:
			st.Attention = append(st.Attention, job)
		}
	}
	if err := rows.Err(); err != nil {
		return st, err
	}
	if !found {
		return persistence.VMState{}, hcp.NotFound("VM")
	}
	return st, nil
}

// readLast corrects the last job where the VM's row names another one: the newest to
// end may have been cancelled before it began, and clocks step.
func (r Reads) readLast(ctx context.Context, st *persistence.VMState) error {
	named := st.VM.LastJob
	if named == nil || st.Last != nil && st.Last.ID == named.ID {
		return nil
	}
	job, err := r.GetJob(ctx, "", named.ID)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return nil
	case err != nil:
		return err
	case job.State.Final():
		st.Last = &job
	}
	return nil
}

func decodeJob(body []byte) (hcp.Job, error) {
	var j hcp.Job
	if err := parse(body, &j); err != nil {
		return j, damaged("job", err)
	}
	return j, nil
}

const knownColumns = `v.body, o.body, r.body`

const knownJoins = ` left join observed o on o.vm = v.id left join reachability r on r.cluster = v.cluster`

// knownRow is the bodies of knownColumns.
type knownRow struct{ vm, observed, reach []byte }

func scanKnownRow(row Row) (r knownRow, err error) {
	err = row.Scan(&r.vm, &r.observed, &r.reach)
	return r, err
}

func (r knownRow) parse(k *hcp.Known) error {
	if err := parse(r.vm, &k.VM); err != nil {
		return damaged("VM", err)
	}
	if r.observed != nil {
		k.Observed = &hcp.Observed{}
		if err := parse(r.observed, k.Observed); err != nil {
			return damaged("observation", err)
		}
	}
	if r.reach != nil {
		k.Reachability = &hcp.Reachability{}
		if err := parse(r.reach, k.Reachability); err != nil {
			return damaged("reachability", err)
		}
	}
	return nil
}

func scanKnown(row Row) (k hcp.Known, err error) {
	r, err := scanKnownRow(row)
	if err != nil {
		return k, err
	}
	return k, r.parse(&k)
}

// collectKnown gives the connection back before it parses: there are few of them, and
// parsing a long list takes longer than reading it.
func collectKnown(rows Rows, err error) ([]hcp.Known, error) {
	raw, err := collect(rows, err, func(rows Rows) (knownRow, error) { return scanKnownRow(rows) })
	if err != nil || len(raw) == 0 {
		return nil, err
	}
	out := make([]hcp.Known, len(raw))
	reach := map[string]*hcp.Reachability{} // the VMs of a cluster share one
	for i, r := range raw {
		if out[i].Reachability = reach[string(r.reach)]; out[i].Reachability != nil {
			r.reach = nil
		}
		if err := r.parse(&out[i]); err != nil {
			return nil, err
		}
		if r.reach != nil {
			reach[string(r.reach)] = out[i].Reachability
		}
	}
	return out, nil
}

func one[T any](v T, err error, kind string) (T, error) {
	if err == nil {
		return v, nil
	}
	var zero T
	if err == ErrNoRows {
		return zero, hcp.NotFound(kind)
	}
	return zero, err
}

// GetVM prefers the id: a name never reads as one.
func (r Reads) GetVM(ctx context.Context, project hcp.ProjectID, idOrName string) (hcp.Known, error) {
	query := `select ` + knownColumns + ` from vms v` + knownJoins
	var row Row
	switch {
	case project == "":
		row = r.lookups().QueryRow(ctx, query+` where v.id = $1`, idOrName)
	case hcp.IsID(hcp.KindVM, idOrName):
		row = r.lookups().QueryRow(ctx, query+` where v.id = $1 and v.project = $2`, idOrName, project)
	default:
		row = r.lookups().QueryRow(ctx, query+` where v.name = $1 and v.project = $2 and v.holds_name = 1`, idOrName, project)
	}
	k, err := scanKnown(row)
	return one(k, err, "VM")
}

// VMByRef finds the holder of a provider id.
func (r Reads) VMByRef(ctx context.Context, cluster hcp.ClusterID, refID string) (hcp.Known, error) {
	if refID == "" {
		return hcp.Known{}, hcp.NotFound("VM")
	}
	k, err := scanKnown(r.DB.QueryRow(ctx, `select `+knownColumns+` from vms v`+knownJoins+` where v.cluster = $1 and v.ref_id = $2 and v.ref_id <> ''`, cluster, refID))
	return one(k, err, "VM")
}
