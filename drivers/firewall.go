package drivers

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// FirewallSetter filters the traffic of the VMs that have Spec.HasFirewall.
type FirewallSetter interface {
	// SetFirewall replaces the VM's firewall and reads it back. At no time does more pass than the old or the new one
	// allows. It skips a NIC that the VM does not have.
	//
	// A positive wait is how long the hypervisor may take to enforce it, after which the caller repeats the call. The call
	// that returns 0 also connects new NICs. If the hypervisor does not filter, the firewall is stored all the same, and
	// the error is hcp.FirewallOff.
	SetFirewall(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, f hcp.Firewall) (wait time.Duration, err error)
}

// ApplyFirewall gives the driver of a cluster the firewall that the store has for a VM, and returns the result of
// SetFirewall. Only the cluster's owner may call it.
type ApplyFirewall func(ctx context.Context, cluster hcp.ClusterID, vm hcp.VMID, d FirewallSetter) (wait time.Duration, err error)

type firewallChangesKey struct{}

// WithFirewallChanges makes SetFirewall describe each change that it sends to note.
func WithFirewallChanges(ctx context.Context, note func(change string)) context.Context {
	return context.WithValue(ctx, firewallChangesKey{}, note)
}

// NoteFirewallChange passes a change on to the function of WithFirewallChanges, if there is one.
func NoteFirewallChange(ctx context.Context, change string) {
	if note, isSet := ctx.Value(firewallChangesKey{}).(func(string)); isSet {
		note(change)
	}
}
