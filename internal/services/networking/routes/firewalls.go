package routes

import (
	"cmp"
	"context"
	"fmt"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/persistence"
)

const reasonNotEnforced = "firewall_not_enforced"

func firewallTrouble(s *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	states, err := persistence.ReadRecords[networking.FirewallState](ctx, s.Store, networking.RecordFirewall, "")
	var worst *networking.FirewallFault
	count := 0
	for _, state := range states {
		if state.Fault == nil {
			continue
		}
		count++
		if worst == nil || state.Fault.IsOff() && !worst.IsOff() {
			worst = state.Fault
		}
	}
	if worst == nil {
		return nil, err
	}
	found := v1.Attention{
		Severity: v1.HealthWarning, Reason: reasonNotEnforced, Subject: string(worst.VM), Count: count, Since: &worst.Since,
		Message: fmt.Sprintf("the security groups of %s may not be enforced: %s",
			rest.Several(count, "VM", "VMs"), cmp.Or(worst.Cause, worst.Message)),
		Hint: "fix the cause; HCP then applies the rules by itself",
	}
	if worst.IsOff() {
		found.Severity = v1.HealthCritical
	}
	return []v1.Attention{found}, err
}

func (s *handlers) firewallConditions(ctx context.Context, vm hcp.VMID) ([]hcp.Condition, error) {
	state, err := networking.FirewallStateOf(ctx, netsync.Reader{Store: s.Store}, vm)
	if state.Fault == nil {
		return nil, err
	}
	return []hcp.Condition{{Type: reasonNotEnforced, Reason: state.Fault.Reason, Message: state.Fault.Message, Since: state.Fault.Since}}, err
}
