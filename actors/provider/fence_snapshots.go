package provider

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var _ drivers.Snapshotter = (*Fenced)(nil)

func (f *Fenced) Snapshots(ctx context.Context, ref hcp.ProviderRef) ([]drivers.Snapshot, error) {
	return through(ctx, f, hcp.CapSnapshot, "snapshots", false, func(ctx context.Context, s drivers.Snapshotter) ([]drivers.Snapshot, error) {
		return s.Snapshots(ctx, ref)
	})
}

func (f *Fenced) TakeSnapshot(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, withMemory bool) (drivers.Task, error) {
	return through(ctx, f, hcp.CapSnapshot, "take_snapshot", true, func(ctx context.Context, s drivers.Snapshotter) (drivers.Task, error) {
		return s.TakeSnapshot(ctx, tok, ref, name, withMemory)
	})
}

func (f *Fenced) RevertSnapshot(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	return through(ctx, f, hcp.CapSnapshot, "revert_snapshot", true, func(ctx context.Context, s drivers.Snapshotter) (drivers.Task, error) {
		return s.RevertSnapshot(ctx, tok, ref, name)
	})
}

func (f *Fenced) DeleteSnapshot(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	return through(ctx, f, hcp.CapSnapshot, "delete_snapshot", true, func(ctx context.Context, s drivers.Snapshotter) (drivers.Task, error) {
		return s.DeleteSnapshot(ctx, tok, ref, name)
	})
}
