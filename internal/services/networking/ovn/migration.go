package ovn

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// chassisTimeout leaves most of a Sync's time for the northbound database.
const chassisTimeout = 5 * time.Second

// withChassis replaces the hosts of a VM's migration with their chassis. Any other object is returned as it is.
func (p *provider) withChassis(ctx context.Context, o backend.Object) backend.Object {
	vm, isVM := o.(network.VM)
	if !isVM || len(vm.Migration) == 0 {
		return o
	}
	vm.Migration = p.chassisOf(ctx, vm)
	return vm
}

// chassisOf returns the chassis of a migration's hosts, or nil if it is in doubt. A port that requests the wrong chassis
// gets no traffic at all, so each host must match exactly one chassis, and one of them must have the port now.
func (p *provider) chassisOf(ctx context.Context, vm network.VM) (names []string) {
	if p.south == nil || len(vm.Ports) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, chassisTimeout)
	defer cancel()
	results, err := p.south.Transact(ctx, ovsdb.Select("Chassis", []string{"_uuid", "name", "hostname"}),
		ovsdb.Select("Port_Binding", []string{"chassis"}, ovsdb.Condition{"logical_port", "==", vm.Ports[0].ID}))
	if err != nil || len(results[1].Rows) == 0 { // Check reports a database that cannot be read.
		return nil
	}
	hasPort := false
	for _, host := range vm.Migration {
		matches := slices.DeleteFunc(slices.Clone(results[0].Rows), func(r ovsdb.Row) bool {
			return ovsdb.Get[string](r, "name") != host && ovsdb.Get[string](r, "hostname") != host
		})
		if len(matches) != 1 {
			return nil
		}
		names = append(names, ovsdb.Get[string](matches[0], "name"))
		hasPort = hasPort || slices.Contains(results[1].Rows[0].UUIDs("chassis"), matches[0].UUID())
	}
	if !hasPort {
		return nil
	}
	return names
}
