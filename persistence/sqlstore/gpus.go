package sqlstore

import (
	"context"
	"encoding/json"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// checkGPUs gives each device to one VM, and notes the records that change. Their locks are held.
func (g *Group) checkGPUs(ctx context.Context, p *Prepared, pl *plan) (*persistence.Refusal, error) {
	vm := hcp.VMID(p.Actor.ID)
	for _, c := range p.GPUs {
		found, err := bodies[hcp.GPU](g.q.Query(ctx, `select body from records where kind = $1 and id = $2`, persistence.RecordGPU, c.Key()))
		if err != nil {
			return nil, err
		}
		var gpu hcp.GPU
		if len(found) > 0 {
			gpu = found[0]
		}
		switch isHeld := gpu.VM == vm; {
		case isHeld != c.Release:
			continue
		case c.Release:
			gpu.VM = ""
		case len(found) > 0 && gpu.Pool == c.Pool && gpu.VM == "":
			gpu.VM = vm
		default:
			return &persistence.Refusal{Kind: persistence.RefusedCapacity,
				Err: hcp.Errorf(hcp.CodeNoCapacity, hcp.ReasonGPUTaken, "the GPUs that were chosen for the VM are no longer free").
					WithHint("create a new VM, so that other GPUs are chosen")}, nil
		}
		pl.gpus = append(pl.gpus, gpu)
	}
	return nil, nil
}

func (g *Group) writeGPUs(ctx context.Context, _ *Prepared, pl *plan) error {
	for _, gpu := range pl.gpus {
		body, err := json.Marshal(gpu)
		if err == nil {
			err = g.put(ctx, errLostRow, `update records set version = version + 1, body = $1 where kind = $2 and id = $3`,
				body, persistence.RecordGPU, gpu.Key())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// sumGPUs adds the claimed devices of a project's VMs, or of all VMs if project is empty.
func sumGPUs(ctx context.Context, q Querier, project hcp.ProjectID, out sums) error {
	gpus, err := bodies[hcp.GPU](q.Query(ctx, `select body from records where kind = $1`, persistence.RecordGPU))
	if err != nil {
		return err
	}
	for _, gpu := range gpus {
		if gpu.VM == "" {
			continue
		}
		var org, in, owner string
		if err := q.QueryRow(ctx, `select org, project, owner from vms where id = $1`, gpu.VM).Scan(&org, &in, &owner); err != nil {
			return err
		}
		if project != "" && hcp.ProjectID(in).Tenant() != project {
			continue
		}
		for _, s := range hcp.SubjectsOf(hcp.OrgID(org), hcp.ProjectID(in), owner) {
			out.add(s, hcp.ResourceGPUs, 1)
		}
	}
	return nil
}
