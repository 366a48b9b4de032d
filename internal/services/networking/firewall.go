package networking

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// Firewalls derives the firewalls of VMs from the same objects that the network provider gets. It reads each group
// once, so it serves one goroutine for a short time.
type Firewalls struct {
	netsync.Reader
	// Withheld returns what is withheld from a VM or a group after a restore. Only Of needs it.
	Withheld func(ctx context.Context, id string) ([]string, error)

	groups  map[string]network.SecurityGroup
	members map[string][]netip.Addr
}

// Of returns the firewall of a VM. It leaves out the rules that Obstacle names.
func (f *Firewalls) Of(ctx context.Context, vm hcp.VM) (hcp.Firewall, error) {
	firewall := hcp.Firewall{Groups: map[string][]netip.Addr{}}
	ports, err := f.ports(ctx, vm)
	if err != nil {
		return firewall, err
	}
	for _, port := range ports {
		nic := hcp.FirewallNIC{MAC: port.MAC, Addresses: port.Addresses}
		hasAllEgress := port.HasAllEgress()
		for _, id := range port.Groups {
			group, err := f.group(ctx, id)
			if err != nil {
				return firewall, err
			}
			hasAllEgress = hasAllEgress || !group.RestrictEgress
			for _, r := range group.Rules {
				nic.Rules = append(nic.Rules, firewallRules(r)...)
				if r.Group == "" {
					continue
				}
				if firewall.Groups[r.Group], err = f.addresses(ctx, vm.Project, r.Group); err != nil {
					return firewall, err
				}
			}
		}
		if hasAllEgress {
			nic.Rules = append(nic.Rules, hcp.FirewallRule{Egress: true})
		}
		firewall.NICs = append(firewall.NICs, nic)
	}
	return firewall, nil
}

func (f *Firewalls) withheld(ctx context.Context, id string) ([]string, error) {
	if f.Withheld == nil {
		return nil, nil
	}
	return f.Withheld(ctx, id)
}

func (f *Firewalls) ports(ctx context.Context, vm hcp.VM) ([]network.Port, error) {
	withheld, err := f.withheld(ctx, string(vm.ID))
	if err != nil {
		return nil, err
	}
	o, err := portsOf(ctx, f.Reader, vm)
	if o == nil || err != nil {
		return nil, err
	}
	return o.(network.VM).Without(withheld).(network.VM).Ports, nil
}

// group returns one that allows nothing if it should not exist.
func (f *Firewalls) group(ctx context.Context, id string) (network.SecurityGroup, error) {
	if group, isRead := f.groups[id]; isRead {
		return group, nil
	}
	none := network.SecurityGroup{ID: id, RestrictEgress: true}
	withheld, err := f.withheld(ctx, id)
	if err != nil {
		return none, err
	}
	o, err := deriveSecurityGroup(ctx, f.Reader, id)
	if o == nil || err != nil {
		return none, err
	}
	if f.groups == nil {
		f.groups = map[string]network.SecurityGroup{}
	}
	f.groups[id] = o.(network.SecurityGroup).Without(withheld).(network.SecurityGroup)
	return f.groups[id], nil
}

// addresses returns those of a group's members, on any hypervisor.
func (f *Firewalls) addresses(ctx context.Context, project hcp.ProjectID, group string) ([]netip.Addr, error) {
	if all, isRead := f.members[group]; isRead {
		return all, nil
	}
	members, err := f.ReferringVMs(ctx, project, group)
	if err != nil {
		return nil, err
	}
	var all []netip.Addr
	for _, member := range members {
		ports, err := f.ports(ctx, member.VM)
		if err != nil {
			return nil, err
		}
		for _, port := range ports {
			if slices.Contains(port.Groups, group) {
				all = append(all, port.Addresses...)
			}
		}
	}
	if f.members == nil {
		f.members = map[string][]netip.Addr{}
	}
	f.members[group] = all
	return all, nil
}

// Obstacle says what a hypervisor's firewall could not enforce for a VM, which need not exist. It is empty if there is nothing.
func (f *Firewalls) Obstacle(ctx context.Context, vm hcp.VM) (string, error) {
	for _, id := range vm.SecurityGroups {
		stored, err := Get[SecurityGroupSpec, struct{}](ctx, f.Store, vm.Project, KindSecurityGroup, id)
		if err != nil {
			return "", err
		}
		group, err := f.group(ctx, id)
		if err != nil {
			return "", err
		}
		if what := cmp.Or(stored.Spec.obstacle(), obstacleOf(group.Rules...)); what != "" {
			return what + " in security group " + stored.Name, nil
		}
	}
	ports, err := f.ports(ctx, vm)
	if slices.ContainsFunc(ports, func(p network.Port) bool { return len(p.Further) > 0 }) {
		return obstacleForwarding, err
	}
	return "", err
}

// FirewalledVMs returns the VMs with hcp.VM.HasFirewall in a project and among its parts, or in all if project is empty.
// It reads only the VLAN mappings if there are none.
func FirewalledVMs(ctx context.Context, r netsync.Reader, project hcp.ProjectID) (found []hcp.Known, _ error) {
	vlans, err := persistence.ReadRecords[network.VLAN](ctx, r.Store, persistence.RecordSubnetVLAN, "")
	if err != nil {
		return nil, err
	}
	seen := map[hcp.VMID]bool{}
	for _, vlan := range vlans {
		if project != "" && vlan.Project.Tenant() != project.Tenant() {
			continue
		}
		vms, err := r.ReferringVMs(ctx, vlan.Project, vlan.Subnet)
		if err != nil {
			return nil, err
		}
		for _, k := range vms {
			if k.VM.HasFirewall() && k.VM.Holding && k.VM.Lifecycle != hcp.LifecycleDeleting && !seen[k.VM.ID] {
				found, seen[k.VM.ID] = append(found, k), true
			}
		}
	}
	return found, nil
}

// Unenforceable is the error for an obstacle.
func Unenforceable(vm, obstacle string) error {
	return hcp.Errorf(hcp.CodeFeatureNotSupported, "not_enforceable", "the hypervisor of VM %s does not support %s", vm, obstacle).
		WithHint("do without it, or use a VM on a cluster with the capability subnets")
}

// CheckFirewall returns an error unless a cluster filters traffic.
func CheckFirewall(ctx context.Context, store persistence.Store, cluster hcp.ClusterID) error {
	st, err := store.LoadCluster(ctx, string(cluster))
	if info := st.Cluster.Info; err == nil && (info == nil || !info.Capabilities.Has(hcp.CapSecurityGroups)) {
		return hcp.FirewallOff()
	}
	return err
}

// checkMembers refuses a change of a group that the hypervisor of one of its VMs would not enforce.
func checkMembers(ctx context.Context, store persistence.Store, group SecurityGroup, obstacle string) error {
	vms, err := FirewalledVMs(ctx, netsync.Reader{Store: store}, group.Project)
	checked := map[hcp.ClusterID]bool{}
	for _, k := range vms {
		switch vm := k.VM; {
		case !slices.Contains(vm.SecurityGroups, group.ID) || checked[vm.Cluster]:
		case obstacle != "":
			return Unenforceable(vm.Name, obstacle)
		default:
			checked[vm.Cluster] = true
			if err := CheckFirewall(ctx, store, vm.Cluster); err != nil {
				e := *hcp.AsError(err)
				e.Message = fmt.Sprintf("VM %s: %s", vm.Name, e.Message)
				return &e
			}
		}
	}
	return err
}
