package provider

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// SetFirewall implements drivers.FirewallSetter.
func (f *Fenced) SetFirewall(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, firewall hcp.Firewall) (time.Duration, error) {
	set := func(ctx context.Context, s drivers.FirewallSetter) (time.Duration, error) {
		return s.SetFirewall(ctx, vm, ref, firewall)
	}
	return through(ctx, f, hcp.CapSecurityGroups, "set_firewall", true, set)
}

// applyFirewall does not wait for the VM's turn, because a revoked rule must not outlast a long job of the VM.
func (a *Actor) applyFirewall(m Ask) {
	deps, cluster := a.deps, a.id
	f := &Fenced{Log: &CallLog{}, Now: deps.Clock.Now, Timeout: deps.Policy.CallTimeout, Admit: a.pace.admit, MaySend: deps.Standing.MayAct,
		Check: func(context.Context) error { return deps.Standing.MayAct() }}
	a.askDriver(m, func(ctx context.Context, d drivers.Driver) (any, error) {
		k, err := deps.Store.GetVM(ctx, "", string(m.Command.VM))
		switch {
		case err != nil:
			return nil, err
		case deps.ApplyFirewall == nil:
			return nil, Lacks(hcp.CapSecurityGroups)
		}
		f.Inner = d
		return deps.ApplyFirewall(ctx, cluster, k.VM.ID, f)
	})
}
