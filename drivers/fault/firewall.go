package fault

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func (d driver) SetFirewall(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, f hcp.Firewall) (time.Duration, error) {
	return optional(d, "SetFirewall", func(s drivers.FirewallSetter) (time.Duration, error) { return s.SetFirewall(ctx, vm, ref, f) })
}
