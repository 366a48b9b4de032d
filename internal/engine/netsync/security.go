package netsync

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

func (r reader) securityGroup(ctx context.Context, id string) (backend.Object, error) {
	o, isWanted, err := load[networking.SecurityGroupSpec, struct{}](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	group := network.SecurityGroup{ID: id, RestrictEgress: o.Spec.RestrictEgress}
	rules, err := referring[networking.RuleSpec, struct{}](ctx, r, o.Project, id, networking.KindRule)
	for _, stored := range rules {
		if stored.Spec.Group != id { // It names this group as its remote one.
			continue
		}
		rule, err := stored.Spec.Parse()
		if err != nil {
			return nil, err
		}
		group.Rules = append(group.Rules, rule)
	}
	return group, err
}

func (r reader) groupOfRule(ctx context.Context, id string) ([]string, error) {
	o, _, err := load[networking.RuleSpec, struct{}](ctx, r, id)
	return []string{o.Spec.Group}, err
}

// membersOfGroup returns the VMs whose ports depend on the group's settings.
func (r reader) membersOfGroup(ctx context.Context, id string) (ids []string, err error) {
	o, isWanted, err := load[networking.SecurityGroupSpec, struct{}](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	members, err := r.referringVMs(ctx, o.Project, id)
	for _, m := range members {
		ids = append(ids, string(m.VM.ID))
	}
	return ids, err
}

func (r reader) ports(ctx context.Context, id string) (backend.Object, error) {
	known, err := r.vm(ctx, id)
	if err != nil {
		return nil, err
	}
	return r.portsOf(ctx, known.VM)
}

func (r reader) portsOf(ctx context.Context, vm hcp.VM) (backend.Object, error) {
	nics, err := networking.NICsOf(ctx, r.store, vm)
	if err != nil || len(nics) == 0 {
		return nil, err
	}
	groups := make([]networking.SecurityGroup, len(vm.SecurityGroups))
	for i, id := range vm.SecurityGroups {
		if groups[i], err = networking.Get[networking.SecurityGroupSpec, struct{}](ctx, r.store, vm.Project, networking.KindSecurityGroup, id); err != nil {
			return nil, err
		}
	}
	o := network.VM{ID: string(vm.ID)}
	for _, nic := range nics {
		if nic.Port != "" {
			o.Ports = append(o.Ports, portOf(nic, !vm.NoPortSecurity, groups))
		}
	}
	if len(o.Ports) == 0 {
		return nil, nil
	}
	if o.Migration, err = r.migrationOf(ctx, vm); err != nil {
		return nil, err
	}
	return o, nil
}

// migrationOf returns the source and the target host of a VM's running migration.
func (r reader) migrationOf(ctx context.Context, vm hcp.VM) ([]string, error) {
	if vm.Activity != hcp.JobMigrate {
		return nil, nil
	}
	jobs, err := allPages(jobPosition, func(p persistence.Page) ([]hcp.Job, error) {
		return r.store.ListJobs(ctx, persistence.JobFilter{Project: vm.Project, VM: vm.ID, Kind: hcp.JobMigrate, Page: p})
	})
	for _, j := range jobs {
		if plan := j.Params.Migrate; plan != nil && !j.StartedAt.IsZero() && !j.State.Final() {
			return []string{plan.From, plan.To.Host}, nil
		}
	}
	return nil, err
}

func portOf(nic networking.NIC, isSecured bool, groups []networking.SecurityGroup) network.Port {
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
		!slices.ContainsFunc(groups, func(g networking.SecurityGroup) bool { return !g.Spec.RestrictEgress })
	return port
}

// lowerLimit treats 0 as unlimited.
func lowerLimit(a, b int) int {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}
