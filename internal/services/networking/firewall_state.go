package networking

import (
	"context"
	"net/netip"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/persistence"
)

// RecordFirewall has a FirewallState under the ID of its VM.
const RecordFirewall persistence.RecordKind = "vm_firewall"

// FirewallState is what is known of a VM's firewall on its hypervisor.
type FirewallState struct {
	// Digest identifies the firewall that is in force. It is empty from before a change until that has been confirmed.
	Digest string `json:"digest,omitempty"`
	// Groups are the remote groups as last confirmed. Unsure has the addresses whose membership may have changed since.
	Groups map[string][]netip.Addr `json:"groups,omitempty"`
	Unsure []netip.Addr            `json:"unsure,omitempty"`
	Fault  *FirewallFault          `json:"fault,omitempty"`
}

// FirewallFault is why the last attempt has failed.
type FirewallFault struct {
	VM      hcp.VMID  `json:"vm"`
	Reason  string    `json:"reason"`
	Message string    `json:"message"`
	Cause   string    `json:"cause,omitempty"` // only for operators
	Since   time.Time `json:"since"`
}

// IsOff reports whether the hypervisor may be letting all traffic pass. f may be nil.
func (f *FirewallFault) IsOff() bool { return f != nil && f.Reason == hcp.ReasonFirewallOff }

// FirewallStateOf is zero for a VM whose firewall has never been set.
func FirewallStateOf(ctx context.Context, r netsync.Reader, vm hcp.VMID) (state FirewallState, err error) {
	_, err = r.ReadRecord(ctx, RecordFirewall, string(vm), &state)
	return state, err
}

// DoubtAboutFirewall returns why the hypervisor does not confirm a VM's rules. It is "" if it does, or need not.
func DoubtAboutFirewall(ctx context.Context, r netsync.Reader, vm hcp.VMID) (doubt string, isOff bool, _ error) {
	k, err := r.VM(ctx, string(vm))
	if err != nil || !k.VM.HasFirewall() {
		return "", false, err
	}
	state, err := FirewallStateOf(ctx, r, vm)
	switch {
	case err != nil:
		return "", false, err
	case state.Fault != nil:
		return state.Fault.Message, state.Fault.IsOff(), nil
	case !k.Reachable():
		return "the VM's hypervisor is unreachable", false, nil
	case state.Digest == "":
		return "the hypervisor has not yet applied the last change", false, nil
	}
	if err = CheckFirewall(ctx, r.Store, k.VM.Cluster); hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		return hcp.AsError(err).Message, false, nil
	}
	return "", false, err
}
