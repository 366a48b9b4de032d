package sim

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

var (
	_ drivers.Pauser    = (*Driver)(nil)
	_ drivers.Suspender = (*Driver)(nil)
)

// Pause stops the processors.
func (d *Driver) Pause(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return d.verb(ctx, simapi.OpPause, ours(tok, ref), simapi.CodeAlreadySo, drivers.NoteAlreadyPaused)
}

// Suspend writes the memory to disk, or would.
func (d *Driver) Suspend(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return d.power(drivers.WithReopen(ctx), simapi.OpSuspend, tok, ref, simapi.CodeAlreadySo, drivers.NoteAlreadySuspended)
}

// Resume lets a paused or suspended machine run on.
func (d *Driver) Resume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return d.power(ctx, simapi.OpResume, tok, ref, simapi.CodeAlreadySo, drivers.NoteAlreadyRunning)
}
