package ovn

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// catchUpTimeout is how long a chassis may take for the latest change before a read calls it stalled.
const catchUpTimeout = 2 * time.Second

// ConfirmPorts implements network.HealthReader. Without the southbound database, no host is known to be stalled.
func (p *provider) ConfirmPorts(ctx context.Context, ports []string) error {
	if p.south == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	found, err := p.currentPorts(ctx, ports)
	for _, isCurrent := range found {
		if !isCurrent {
			return hcp.Errorf(hcp.CodeProviderUnavailable, "not_applying", "the VM's host is not applying changes to the network")
		}
	}
	return failure(err)
}

// currentPorts reports for each port that is on a chassis whether that has applied all changes.
func (p *provider) currentPorts(ctx context.Context, ports []string) (map[string]bool, error) {
	ops := []ovsdb.Op{ovsdb.Select("SB_Global", []string{"nb_cfg"})}
	for _, port := range ports {
		ops = append(ops, ovsdb.Select("Port_Binding", []string{"chassis"}, ovsdb.Condition{"logical_port", "==", port}))
	}
	results, err := p.south.Transact(ctx, ops...)
	if err != nil || len(results[0].Rows) == 0 {
		return nil, err
	}
	caughtUp := ovsdb.Condition{"nb_cfg", ">=", ovsdb.Get[int](results[0].Rows[0], "nb_cfg")}
	isCurrent, portsOn := map[string]bool{}, map[ovsdb.UUID][]string{}
	for i, port := range ports {
		for _, binding := range results[i+1].Rows {
			for _, chassis := range binding.UUIDs("chassis") {
				isCurrent[port], portsOn[chassis] = false, append(portsOn[chassis], port)
			}
		}
	}
	var waits []ovsdb.Op
	for chassis := range portsOn {
		current := ovsdb.Select("Chassis_Private", []string{"name"}, caughtUp, ovsdb.Condition{"chassis", "==", chassis})
		waits = append(waits, ovsdb.Await(current, catchUpTimeout))
	}
	if _, err := p.south.Transact(ctx, waits...); err != nil && !isRefusal(err, ovsdb.TimedOut) {
		return nil, err
	}
	if results, err = p.south.Transact(ctx, ovsdb.Select("Chassis_Private", []string{"chassis"}, caughtUp)); err != nil {
		return nil, err
	}
	for _, r := range results[0].Rows {
		for _, port := range portsOn[ovsdb.Get[ovsdb.UUID](r, "chassis")] {
			isCurrent[port] = true
		}
	}
	return isCurrent, nil
}
