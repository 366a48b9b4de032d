package hyperv

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/hyperv/internal/console"
)

// CaptureScreen returns what one poll of a console receives from the host.
func (d *Driver) CaptureScreen(ctx context.Context, id hcp.VMID, ref hcp.ProviderRef, known console.Known) (console.Capture, error) {
	c, err := d.findConsole(ctx, id, ref)
	if err != nil {
		return console.Capture{}, err
	}
	return c.Capture(ctx, known)
}
