package admission

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// subnet is a subnet as one VM can join it. Its Network is on the clusters that the VM can reach through a VLAN.
type subnet struct {
	hcp.Network
	vpc       string
	cidrs     []netip.Prefix
	mtu       int
	isSecured bool   // The VM has port security.
	obstacle  string // of Service.firewallObstacle
}

// findUsable returns a subnet or security group that a VM can be given.
func (s *Service) findUsable(ctx context.Context, project hcp.ProjectID, kindName, ref string) (persistence.ResourceState, error) {
	st, err := s.Find(ctx, project, kindName, ref)
	if err != nil || kind.IsWanted(st) && st.Resource.AcceptsReferences() {
		return st, err
	}
	k, _ := s.Kinds.Named(kindName)
	return st, hcp.Errorf(hcp.CodeConflict, "not_usable", "%s %s is being deleted, or its create failed", k.Noun, st.Resource.Name).
		WithHint("use another " + k.Noun + ", or see its last job with hcpctl " + kindName + " describe")
}

// findSubnet returns the subnet of the VM's project that ref names, or nil if there is none.
func (s *Service) findSubnet(ctx context.Context, vm hcp.VM, ref string) (*subnet, error) {
	if _, isRegistered := s.Kinds.Named(networking.KindSubnet); !isRegistered {
		return nil, nil
	}
	st, err := s.findUsable(ctx, vm.Project, networking.KindSubnet, ref)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	o, err := kind.Decode[networking.SubnetSpec, networking.SubnetStatus](st.Resource)
	if err != nil {
		return nil, err
	}
	provider, _, err := backend.Find(ctx, s.Store, network.Service)
	if err != nil {
		return nil, err
	}
	settings, err := network.SettingsOf(provider.Options)
	if err != nil {
		return nil, err
	}
	n := &subnet{Network: networking.NetworkOf(o), vpc: o.Spec.VPC, cidrs: o.Spec.CIDRs(), mtu: settings.MTU, isSecured: !vm.NoPortSecurity}
	for _, server := range settings.DNS {
		isReachable := slices.ContainsFunc(n.cidrs, func(p netip.Prefix) bool { return p.Addr().Is4() == server.Is4() })
		if isReachable && len(o.Spec.DNSServers) == 0 {
			n.DNS = append(n.DNS, server.String())
		}
	}
	var vlan network.VLAN
	record, err := s.Store.GetRecord(ctx, persistence.RecordSubnetVLAN, o.ID)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return n, nil
	} else if err == nil {
		err = json.Unmarshal(record.Body, &vlan)
	}
	n.On = vlan.On
	return n, err
}

// on returns the subnet as a network of a cluster. It is not on the cluster if the VM cannot join it there.
func (n *subnet) on(cluster hcp.ClusterID, caps hcp.Capabilities) hcp.Network {
	there := n.Network
	if caps.Has(hcp.CapSubnets) {
		there.On = map[hcp.ClusterID]string{cluster: hcp.OnOVN}
	} else if n.isSecured && (!caps.Has(hcp.CapSecurityGroups) || n.obstacle != "") {
		there.On = nil
	}
	return there
}

// complete adds what only a NIC on a subnet has. n may be nil.
func (n *subnet) complete(nic hcp.NIC) hcp.NIC {
	if n == nil {
		return nic
	}
	nic.VPC, nic.MTU = n.vpc, n.mtu
	if address, err := netip.ParsePrefix(nic.Address); err == nil && len(n.cidrs) > 1 {
		nic.Address6 = network.Paired(address, n.cidrs[1]).String()
	}
	return nic
}

// checkAddress refuses a requested address, in canonical form, that no VM can have.
func (n *subnet) checkAddress(pointer, address string) error {
	ip, err := netip.ParseAddr(address)
	if first, last := n.AllocationRange.Bounds(); err != nil || ip.Zone() != "" || ip.Less(first) || last.Less(ip) {
		return hcp.AsError(hcp.InvalidField(pointer, "invalid_address", fmt.Sprintf("an IP address on subnet %s must be in the range %s", n.Name, n.AllocationRange))).
			WithHint("choose an address in that range, or omit it to get a free one")
	}
	return nil
}

// wrongZone is the error for a subnet that is not where the VM must be.
func (n *subnet) wrongZone(pointer, zone string) error {
	return hcp.AsError(hcp.InvalidField(pointer, "wrong_zone", fmt.Sprintf("subnet %s is not in the VM's zone %s", n.Name, zone))).
		WithHint("a VM and all its subnets must be in one zone; hcpctl subnet list shows their zones")
}

// remedy tells a tenant what to do if the VM's cluster cannot join the subnet.
func (n *subnet) remedy() string {
	if n.obstacle != "" {
		return "the subnet's VLAN does not support " + n.obstacle +
			"; do without it, or ask the operator for a cluster with the capability subnets"
	} else if n.isSecured {
		return "ask the operator for a cluster with the capability subnets, or for a VLAN mapping on one with the capability security_groups; " +
			"any other mapping takes only VMs that are created with port_security set to false"
	}
	return "ask the operator to map the subnet to a VLAN on the cluster, or for a cluster with the capability subnets"
}

// resolveSecurityGroups returns the groups that refs name, each once, and their names.
func (s *Service) resolveSecurityGroups(ctx context.Context, project hcp.ProjectID, refs []string) (groups hcp.SecurityGroupChange, names []string, err error) {
	const pointer = "/security_groups"
	if len(refs) > hcp.MaxSecurityGroups {
		return groups, nil, hcp.InvalidField(pointer, "too_many", fmt.Sprintf("a VM can have at most %d security groups", hcp.MaxSecurityGroups))
	}
	for i, ref := range refs {
		st, err := s.findUsable(ctx, project, networking.KindSecurityGroup, ref)
		if err != nil {
			return groups, nil, catalog.InField(err, fmt.Sprintf("%s/%d", pointer, i))
		}
		o, err := kind.Decode[networking.SecurityGroupSpec, struct{}](st.Resource)
		if err != nil {
			return groups, nil, err
		}
		if !slices.Contains(groups.IDs, o.ID) {
			groups.IDs, groups.VPCs, names = append(groups.IDs, o.ID), append(groups.VPCs, o.Spec.VPC), append(names, o.Name)
		}
	}
	return groups, names, nil
}

// SetSecurityGroups admits a request to replace the security groups of a VM.
func (s *Service) SetSecurityGroups(ctx context.Context, a *Attempt, k hcp.Known, refs []string) (answer hcp.Answer, err error) {
	vm := k.VM
	groups, names, err := s.resolveSecurityGroups(ctx, vm.Project, refs)
	if err == nil && !vm.IsOnSubnet() {
		err = s.checkSubnetFormat(ctx)
	}
	if vm.SetSecurityGroups(groups); err == nil {
		err = vm.CheckSecurityGroups(names) // The owner checks again, but knows no names.
	}
	if err == nil {
		err = s.checkFirewall(ctx, vm)
	}
	if err != nil {
		return s.replayOr(ctx, a.Request, err)
	}
	groups.IfGeneration = a.IfGeneration
	return s.Send(ctx, a, hcp.Command{Verb: hcp.VerbSetSecurityGroups, Cluster: vm.Cluster, VM: vm.ID, SecurityGroups: &groups})
}

// checkSubnetFormat is for the requests that name no subnet, whose existence would prove that all nodes know subnets.
func (s *Service) checkSubnetFormat(ctx context.Context) error {
	k, _ := s.Kinds.Named(networking.KindSubnet)
	return s.requireFormat(ctx, k.Format(), "port security and security groups cannot be set")
}

// firewallObstacle says why no hypervisor could filter a VM on VLANs. It is empty if one with hcp.CapSecurityGroups can.
func (s *Service) firewallObstacle(ctx context.Context, vm hcp.VM) (string, error) {
	if len(vm.NICs) == 0 || slices.ContainsFunc(vm.NICs, func(n hcp.NIC) bool { return !n.IsOnSubnet() }) {
		return "a VM with port security that has NICs both on subnets and on other networks", nil
	}
	err := s.requireFormat(ctx, hcp.FormatVMFirewalls, "")
	if err != nil && hcp.AsError(err).Reason == "upgrade_incomplete" {
		return "port security until all nodes of HCP are upgraded", nil
	} else if err != nil {
		return "", err
	}
	return (&networking.Firewalls{Reader: netsync.Reader{Store: s.Store}}).Obstacle(ctx, vm)
}

// checkFirewall refuses a change of a VM, given as it would be afterwards, that its hypervisor would not enforce.
func (s *Service) checkFirewall(ctx context.Context, vm hcp.VM) error {
	if !vm.HasFirewall() {
		return nil
	}
	obstacle, err := s.firewallObstacle(ctx, vm)
	if err != nil {
		return err
	} else if obstacle != "" {
		return networking.Unenforceable(vm.Name, obstacle)
	}
	return networking.CheckFirewall(ctx, s.Store, vm.Cluster)
}
