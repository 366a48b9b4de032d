package sim

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

var _ drivers.Migrator = (*Driver)(nil)

// CheckMigration implements drivers.Migrator.
func (d *Driver) CheckMigration(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, host string) error {
	req := simapi.MigrateRequest{Target: simapi.Target{ID: ref.ID, ExpectMarker: string(vm)}, Host: host}
	if err := d.api.call(ctx, simapi.OpCheckMigration, req, &simapi.OK{}); err != nil && !said(err, simapi.CodeAlreadySo) {
		return classify(simapi.OpCheckMigration, err)
	}
	return nil
}

// Migrate implements drivers.Migrator.
func (d *Driver) Migrate(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, host string) (drivers.Task, error) {
	return d.migrate(ctx, ref, simapi.MigrateRequest{Target: ours(tok, ref), Host: host})
}

func (d *Driver) migrate(ctx context.Context, ref hcp.ProviderRef, req simapi.MigrateRequest) (drivers.Task, error) {
	task, err := d.verb(ctx, simapi.OpMigrate, req, simapi.CodeAlreadySo, drivers.NoteAlreadyThere)
	if said(err, simapi.CodeLocked) {
		if m, _ := d.get(ctx, ref); m.Lock != nil && m.Lock.Op == simapi.OpMigrate {
			return drivers.Task{Ref: hcp.TaskRef{ID: m.Lock.Task, Op: string(simapi.OpMigrate)}}, nil
		}
	}
	return task, err
}

// AbortMigration implements drivers.Migrator.
func (d *Driver) AbortMigration(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, _ string) (drivers.Task, error) {
	return d.verb(ctx, simapi.OpAbortMigration, ours(tok, ref), simapi.CodeAlreadySo, drivers.NoteAlreadyAbsent)
}

// chooseHost returns the host for a new VM. Without cordons it makes no call, and "" leaves the choice to the simulator.
func (d *Driver) chooseHost(ctx context.Context, spec drivers.Spec) (string, error) {
	if len(spec.Cordoned) == 0 {
		return spec.Host, nil
	}
	info, err := d.Probe(ctx)
	if err != nil {
		return "", err
	}
	var best hcp.Host
	for _, h := range info.Hosts {
		isOpen := h.Reachable && !h.Maintenance && !slices.Contains(spec.Cordoned, h.Name) && (spec.Host == "" || spec.Host == h.Name)
		if isOpen && h.Free.MemoryMiB >= max(int64(spec.MemoryMiB), best.Free.MemoryMiB+1) && h.Free.DiskGiB >= int64(spec.DiskGiB) {
			best = h
		}
	}
	if best.Name == "" {
		return "", classify(simapi.OpClone, simapi.Errorf(simapi.CodeNoCapacity, "no uncordoned host has enough capacity"))
	}
	return best.Name, nil
}
