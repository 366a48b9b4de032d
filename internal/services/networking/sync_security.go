package networking

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

func deriveSecurityGroup(ctx context.Context, r netsync.Reader, id string) (backend.Object, error) {
	o, isWanted, err := netsync.Load[SecurityGroupSpec, struct{}](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	group := network.SecurityGroup{ID: id, RestrictEgress: o.Spec.RestrictEgress}
	rules, err := netsync.Referring[RuleSpec, struct{}](ctx, r, o.Project, id, KindRule)
	for _, stored := range rules {
		if stored.Spec.Group != id { // It names this group as its remote one.
			continue
		}
		expanded, err := stored.Spec.Rules()
		if err != nil {
			return nil, err
		}
		group.Rules = append(group.Rules, expanded...)
	}
	return group, err
}

func groupOfRule(ctx context.Context, r netsync.Reader, id string) ([]string, error) {
	o, _, err := netsync.Load[RuleSpec, struct{}](ctx, r, id)
	return []string{o.Spec.Group}, err
}

// membersOfGroup returns the VMs whose ports depend on the group's settings.
func membersOfGroup(ctx context.Context, r netsync.Reader, id string) (ids []string, err error) {
	o, isWanted, err := netsync.Load[SecurityGroupSpec, struct{}](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	members, err := r.ReferringVMs(ctx, o.Project, id)
	for _, m := range members {
		ids = append(ids, string(m.VM.ID))
	}
	return ids, err
}

func derivePorts(ctx context.Context, r netsync.Reader, id string) (backend.Object, error) {
	known, err := r.VM(ctx, id)
	if err != nil {
		return nil, err
	}
	return portsOf(ctx, r, known.VM)
}

func portsOf(ctx context.Context, r netsync.Reader, vm hcp.VM) (backend.Object, error) {
	nics, err := NICsOf(ctx, r.Store, vm)
	if err != nil || len(nics) == 0 {
		return nil, err
	}
	groups := make([]SecurityGroup, len(vm.SecurityGroups))
	for i, id := range vm.SecurityGroups {
		if groups[i], err = Get[SecurityGroupSpec, struct{}](ctx, r.Store, vm.Project, KindSecurityGroup, id); err != nil {
			return nil, err
		}
	}
	o := network.VM{ID: string(vm.ID)}
	for _, nic := range nics {
		if nic.Port == "" && !vm.HasFirewall() {
			continue
		}
		port := portOf(nic, !vm.NoPortSecurity, groups)
		if nic.Port == "" {
			port.ID, port.IsOnVLAN = hcp.PortID(vm.ID, "vlan/"+nic.MAC), true
		}
		if port.Secured {
			if port.Further, err = furtherRanges(ctx, r, vm, nics, nic); err != nil {
				return nil, err
			}
		}
		o.Ports = append(o.Ports, port)
	}
	if len(o.Ports) == 0 {
		return nil, nil
	}
	if o.Migration, err = migrationOf(ctx, r, vm); err != nil {
		return nil, err
	}
	return o, nil
}

// migrationOf returns the source and the target host of a VM's running migration.
func migrationOf(ctx context.Context, r netsync.Reader, vm hcp.VM) ([]string, error) {
	if vm.Activity != hcp.JobMigrate {
		return nil, nil
	}
	jobs, err := r.Jobs(ctx, persistence.JobFilter{Project: vm.Project, VM: vm.ID, Kind: hcp.JobMigrate})
	for _, j := range jobs {
		if plan := j.Params.Migrate; plan != nil && !j.StartedAt.IsZero() && !j.State.Final() {
			return []string{plan.From, plan.To.Host}, nil
		}
	}
	return nil, err
}

func portOf(nic NIC, isSecured bool, groups []SecurityGroup) network.Port {
	port := network.Port{ID: nic.Port, Subnet: string(nic.Network), MAC: nic.MAC, Secured: isSecured}
	for _, a := range nic.Addresses {
		port.Addresses = append(port.Addresses, a.Addr())
	}
	for _, g := range groups {
		if g.Spec.VPC == nic.VPC {
			port.Groups = append(port.Groups, g.ID)
		}
		port.IngressMbps, port.EgressMbps = lowerLimit(port.IngressMbps, g.Spec.IngressMbps), lowerLimit(port.EgressMbps, g.Spec.EgressMbps)
	}
	// A NIC in another VPC must not be a way around the VM's groups.
	port.RestrictEgress = len(port.Groups) == 0 && len(groups) > 0 &&
		!slices.ContainsFunc(groups, func(g SecurityGroup) bool { return !g.Spec.RestrictEgress })
	return port
}

// lowerLimit treats 0 as unlimited.
func lowerLimit(a, b int) int {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}
