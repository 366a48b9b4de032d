package rest

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Wiring says what outside a VM's record decides whether its traffic flows as HCP shows it.
type Wiring struct {
	HasFirewall, IsOnSubnet bool
}

// VMExaminer finds the conditions that VMs have besides their stored ones. It serves one request, and is not safe for
// concurrent use.
type VMExaminer struct {
	Server *Server

	ports        map[string]hcp.Condition
	hasReadPorts bool
}

// Conditions reads nothing for a zero Wiring.
func (e *VMExaminer) Conditions(ctx context.Context, vm hcp.VMID, w Wiring) (all []hcp.Condition, err error) {
	for i := range e.Server.Areas {
		area := &e.Server.Areas[i]
		if w.HasFirewall && area.FirewallConditions != nil {
			if all, err = area.FirewallConditions(ctx, vm); err != nil {
				return nil, err
			}
		}
		if w.IsOnSubnet && !e.hasReadPorts && area.PortConditions != nil {
			if e.ports, err = area.PortConditions(ctx); err != nil {
				return nil, err
			}
			e.hasReadPorts = true
		}
	}
	for _, id := range []string{string(vm), ""} {
		if c, has := e.ports[id]; has && w.IsOnSubnet {
			all = append(all, c)
		}
	}
	return all, nil
}
