package sim

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

var _ drivers.Snapshotter = (*Driver)(nil)

// Snapshots lists those of a machine. Each is whole: while one is being taken the
// hypervisor shows the machine as locked, and no snapshot yet.
func (d *Driver) Snapshots(ctx context.Context, ref hcp.ProviderRef) ([]drivers.Snapshot, error) {
	m, err := d.get(ctx, ref)
	if err != nil {
		return nil, err
	}
	out := make([]drivers.Snapshot, 0, len(m.Snapshots))
	for _, s := range m.Snapshots {
		out = append(out, drivers.Snapshot{Name: s.Name, TakenAt: time.UnixMilli(s.TakenAt).UTC(), HasMemory: s.Memory, IsWhole: true, IsCurrent: s.Name == m.Current})
	}
	return out, nil
}

// TakeSnapshot takes one.
func (d *Driver) TakeSnapshot(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, withMemory bool) (drivers.Task, error) {
	return d.verb(ctx, simapi.OpSnapshot, simapi.SnapshotRequest{Target: ours(tok, ref), Snapshot: name, Memory: withMemory},
		simapi.CodeExists, drivers.NoteAlreadyThere)
}

// RevertSnapshot goes back to one.
func (d *Driver) RevertSnapshot(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	spare, err := d.sparedVolumes(ctx, ref, name)
	if err != nil {
		return drivers.Task{}, err
	}
	req := simapi.SnapshotRequest{Target: ours(tok, ref), Snapshot: name, Spare: &spare}
	return d.withKeys(ctx, simapi.OpRevert, &req.Target, &req, "", "")
}

// sparedVolumes returns the IDs of the snapshot's volumes that a revert must leave alone.
func (d *Driver) sparedVolumes(ctx context.Context, ref hcp.ProviderRef, snapshot string) (ids []string, _ error) {
	if _, hasRecords := drivers.VolumeRecords(ctx); !hasRecords {
		return nil, nil
	}
	m, err := d.get(ctx, ref)
	i := slices.IndexFunc(m.Snapshots, func(s simapi.Snapshot) bool { return s.Name == snapshot })
	if i < 0 {
		return nil, err
	}
	for _, id := range m.Snapshots[i].Volumes {
		home, name, _ := strings.Cut(id, ".")
		if !hcp.IsID(hcp.KindVM, home) || !drivers.IsSpared(ctx, name) {
			continue
		}
		if m.Snapshots[i].Memory || slices.Contains(d.lacks, hcp.CapRevertSparesVolumes) {
			return nil, hcp.WouldOverwrite(name)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// DeleteSnapshot removes one.
func (d *Driver) DeleteSnapshot(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	return d.verb(ctx, simapi.OpDeleteSnapshot, simapi.SnapshotRequest{Target: ours(tok, ref), Snapshot: name},
		simapi.CodeNoSnapshot, drivers.NoteAlreadyAbsent)
}
