package networking

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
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

// WantedFirewall is what the store asks of a VM's hypervisor.
type WantedFirewall struct {
	hcp.Firewall
	Obstacle string
	Digest   string
}

// Wanted returns what Of and Obstacle do, with the digest that FirewallState has once that is in force.
func (f *Firewalls) Wanted(ctx context.Context, vm hcp.VM) (w WantedFirewall, err error) {
	if w.Firewall, err = f.Of(ctx, vm); err != nil {
		return w, err
	}
	if w.Obstacle, err = f.Obstacle(ctx, vm); err != nil {
		return w, err
	}
	body, err := json.Marshal([]any{w.Firewall, w.Obstacle, vm.Cluster, vm.Ref.ID, vm.Rebuilds})
	w.Digest = fmt.Sprintf("%x", sha256.Sum256(body))
	return w, err
}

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
	}
	if doubt, err = doubtAboutDigest(ctx, r, k.VM, state.Digest); doubt != "" || err != nil {
		return doubt, false, err
	}
	if err = CheckFirewall(ctx, r.Store, k.VM.Cluster); hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		return hcp.AsError(err).Message, false, nil
	}
	return "", false, err
}

// doubtAboutDigest returns why the last confirmed firewall of a VM may not be the wanted one, or no longer in force.
func doubtAboutDigest(ctx context.Context, r netsync.Reader, vm hcp.VM, digest string) (string, error) {
	const behind = "the hypervisor has not yet applied the last change"
	freezes, err := persistence.ReadRecords[hcp.Freeze](ctx, r.Store, persistence.RecordFreeze, "")
	switch {
	case err != nil:
		return "", err
	case hcp.Freezes(freezes).Observing() != nil:
		return "HCP's database was restored, and has not been compared with the hypervisor yet", nil
	case digest == "" || vm.Ref == nil:
		return behind, nil
	}
	withheld, err := netsync.WithheldOf(ctx, r.Store, vm.Project, netsync.KindVM)
	if err != nil {
		return "", err
	}
	from := &Firewalls{Reader: r, Withheld: func(_ context.Context, id string) ([]string, error) { return withheld[id].Permissions, nil }}
	if w, err := from.Wanted(ctx, vm); err != nil || w.Digest == digest {
		return "", err
	}
	return behind, nil
}
