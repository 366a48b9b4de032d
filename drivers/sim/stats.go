package sim

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

var _ drivers.StatsReader = (*Driver)(nil)

// Stats yields the simulated load of each running VM, a page at a time.
func (d *Driver) Stats(ctx context.Context, yield func(drivers.Stats) error) error {
	var req simapi.StatsRequest
	var a simapi.StatsAnswer
	for {
		clear(a.Machines)
		a = simapi.StatsAnswer{Machines: a.Machines[:0]} // Each sample points into its own copy.
		if err := d.api.call(ctx, simapi.OpStats, req, &a); err != nil {
			return classify(simapi.OpStats, err)
		}
		for _, m := range a.Machines {
			if err := yield(drivers.Stats{
				Ref: hcp.ProviderRef{ID: m.ID, Host: m.Host}, VM: hcp.VMID(m.Marker), Run: m.Run,
				CPUSeconds:           drivers.Flow{Total: &m.CPUSeconds},
				MemoryBytes:          &m.MemoryBytes,
				DiskReadBytes:        drivers.Flow{Total: &m.DiskReadBytes},
				DiskWrittenBytes:     drivers.Flow{Total: &m.DiskWrittenBytes},
				NetworkReceivedBytes: drivers.Flow{Total: &m.NetworkReceivedBytes},
				NetworkSentBytes:     drivers.Flow{Total: &m.NetworkSentBytes},
			}); err != nil {
				return err
			}
		}
		if a.Next == "" {
			return nil
		}
		req.After = a.Next
	}
}
