package provider

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var (
	_ drivers.Pauser    = (*Fenced)(nil)
	_ drivers.Suspender = (*Fenced)(nil)
)

func (f *Fenced) Pause(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return through(ctx, f, hcp.CapPause, "pause", true, func(ctx context.Context, p drivers.Pauser) (drivers.Task, error) {
		return p.Pause(ctx, tok, ref)
	})
}

func (f *Fenced) Suspend(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return through(ctx, f, hcp.CapSuspend, "suspend", true, func(ctx context.Context, s drivers.Suspender) (drivers.Task, error) {
		return s.Suspend(ctx, tok, ref)
	})
}

// Resume is both Pauser's and Suspender's: a driver may have either alone.
func (f *Fenced) Resume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	type resumer interface {
		Resume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error)
	}
	return through(ctx, f, hcp.CapSuspend, "resume", true, func(ctx context.Context, r resumer) (drivers.Task, error) {
		return r.Resume(ctx, tok, ref)
	})
}
