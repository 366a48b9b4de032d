package admission

import (
	"context"
	"slices"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/api/policy"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/text/canonical"
)

// AddNIC admits a request to attach a VM to a network of its zone. The commit that accepts it reserves the address.
func (s *Service) AddNIC(ctx context.Context, a *Attempt, k hcp.Known, in v1.AddNIC) (answer hcp.Answer, err error) {
	if err := s.requireFormat(ctx, hcp.FormatVMDevices, "NICs cannot be added"); err != nil {
		return answer, err
	}
	vm := k.VM
	network, onSubnet, err := s.networkOrSubnetOf(ctx, vm, norm.NFC.String(in.Network))
	if err != nil {
		return answer, err
	}
	if onSubnet != nil && (in.Address == "" || in.Address == hcp.AutoAddress) {
		in.Address = hcp.AutoAddress
	} else if onSubnet != nil {
		if err := onSubnet.checkAddress("/address", canonical.IPIn(network.CIDR, in.Address)); err != nil {
			return answer, err
		}
	}
	change := hcp.NICChange{Network: network.Name}
	if len(vm.NICs) == 0 && vm.Lifecycle == hcp.LifecycleActive {
		if change.Existing, err = s.unrecordedNICs(ctx, a, k); err != nil {
			return answer, err
		}
	}
	submit := func(address string) (hcp.Answer, error) {
		nic, err := network.Card(vm.ID, 0, vm.Cluster, address)
		if err != nil {
			return hcp.Answer{}, err
		}
		change.NIC = onSubnet.complete(*nic)
		after := vm.Clone()
		after.AddNIC(change)
		if err := s.checkFirewall(ctx, after); err != nil {
			return s.replayOr(ctx, a.Request, err)
		}
		return s.Send(ctx, a, hcp.Command{Verb: hcp.VerbAddNIC, Cluster: vm.Cluster, VM: vm.ID, NIC: new(change)})
	}
	if in.Address != hcp.AutoAddress {
		return submit(canonical.IPIn(network.CIDR, in.Address))
	}
	if at := slices.IndexFunc(vm.NICs, func(n hcp.NIC) bool { return n.Network == network.ID && n.IP() != "" }); at >= 0 {
		return submit(vm.NICs[at].IP()) // The owner joins the job that adds it, or refuses.
	}
	if onSubnet == nil {
		leave, err := s.awaitNetworks(ctx, []string{network.Name})
		if err != nil {
			return answer, err
		}
		defer leave()
	}
	for racesLost := 0; ; racesLost++ {
		address, err := s.proposeAddress(ctx, a, network, racesLost)
		if err == nil {
			answer, err = submit(address)
		}
		if err == nil || !isAddressTaken(err) || racesLost == RaceTries {
			return answer, err
		}
	}
}

// networkOrSubnetOf is networkOf, but prefers a subnet of the project, which it returns too.
func (s *Service) networkOrSubnetOf(ctx context.Context, vm hcp.VM, ref string) (network hcp.Network, n *subnet, err error) {
	switch n, err = s.findSubnet(ctx, vm, ref); {
	case err != nil:
		return network, nil, catalog.InField(err, "/network")
	case n == nil:
		network, err = s.networkOf(ctx, vm, ref)
		return network, nil, err
	case n.Zone != vm.Zone:
		return network, nil, n.wrongZone("/network", vm.ZoneName)
	}
	st, err := s.Store.LoadCluster(ctx, string(vm.Cluster))
	if info := st.Cluster.Info; info != nil {
		network = n.on(vm.Cluster, info.Capabilities)
	}
	if err == nil && network.On[vm.Cluster] == "" {
		err = hcp.Errorf(hcp.CodeConflict, "network_unavailable", "subnet %s is not available where the VM is placed", n.Name).WithHint(n.remedy())
	}
	return network, n, err
}

// networkOf finds a network that the VM can be attached to where it is.
func (s *Service) networkOf(ctx context.Context, vm hcp.VM, name string) (hcp.Network, error) {
	for range 2 {
		rows, err := s.Catalog.NetworksOf(ctx, vm.Project)
		if err != nil {
			return hcp.Network{}, err
		}
		i := slices.IndexFunc(rows, func(r catalog.Row[hcp.Network]) bool { return r.Value.Zone == vm.Zone && r.Value.Name == name })
		switch {
		case i < 0:
			s.Catalog.Networks.Forget() // Another node may have just created it.
		case rows[i].Value.On[vm.Cluster] == "":
			return hcp.Network{}, hcp.Errorf(hcp.CodeConflict, "network_unavailable", "network %s is not available where the VM is placed", name).
				WithHint("choose another network, or ask the operator")
		default:
			return rows[i].Value, nil
		}
	}
	e := *hcp.NotFound("network")
	e.Fields = []hcp.FieldError{{Pointer: "/network", Reason: e.Reason, Detail: "the VM's zone has no network with this name"}}
	return hcp.Network{}, &e
}

// unrecordedNICs reads the MAC addresses of a VM that is adopted or on the default network.
func (s *Service) unrecordedNICs(ctx context.Context, a *Attempt, k hcp.Known) ([]string, error) {
	if len(k.VM.Networks) > 0 {
		return nil, hcp.Errorf(hcp.CodeConflict, "unrecorded_nics", "HCP has no record of which NIC of the VM is on which network").
			WithHint("create a new VM on the networks that you need")
	}
	return readVM[[]string](ctx, s, a, hcp.VerbClusterReadNICs, k)
}

// RemoveNIC admits a request to remove the NIC with a network name, subnet or MAC address.
func (s *Service) RemoveNIC(ctx context.Context, a *Attempt, k hcp.Known, ref string) (hcp.Answer, error) {
	if err := s.requireFormat(ctx, hcp.FormatVMDevices, "NICs cannot be removed"); err != nil {
		return hcp.Answer{}, err
	}
	vm := k.VM
	at, err := s.findNIC(ctx, vm, norm.NFC.String(ref))
	switch {
	case err != nil:
		return hcp.Answer{}, err
	case len(vm.NICs) == 0:
		return hcp.Answer{}, hcp.NotFound("NIC").WithHint("the NICs of a VM that is adopted or on the default network can be removed only after you add one")
	case at < 0:
		return hcp.Answer{}, hcp.NotFound("NIC").WithHint("hcpctl vm describe lists the VM's NICs")
	}
	return s.Send(ctx, a, hcp.Command{Verb: hcp.VerbRemoveNIC, Cluster: vm.Cluster, VM: vm.ID,
		NIC: &hcp.NICChange{Network: vm.NICViews()[at].Network, NIC: vm.NICs[at]}})
}

// findNIC returns the index of a NIC, or -1. A subnet's present name wins over the one that the VM recorded.
func (s *Service) findNIC(ctx context.Context, vm hcp.VM, ref string) (int, error) {
	at := vm.NICAt(ref)
	if !vm.IsOnSubnet() || at >= 0 && (!vm.NICs[at].IsOnSubnet() || vm.NICViews()[at].Network != ref) {
		return at, nil
	}
	st, err := s.Find(ctx, vm.Project, networking.KindSubnet, ref)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return at, nil
	}
	return vm.NICAt(st.Resource.ID), err
}

// withNICChange gives the VM the networks that it would have after the command.
func (s *Service) withNICChange(ctx context.Context, cmd hcp.Command, action hcp.Verb, vm *hcp.VM) error {
	change := cmd.NIC
	if change == nil { // a retry
		job, err := s.Store.GetJob(ctx, "", cmd.Job)
		if change = job.Params.NIC; err != nil || change == nil {
			return err
		}
	}
	if action == hcp.VerbAddNIC {
		vm.AddNIC(*change)
	} else {
		vm.RemoveNIC(*change)
	}
	return nil
}

// enforceNetworkPolicies applies the policies on the networks or security groups of new VMs to a change of those, which
// would otherwise bypass them. A VM that already violates such a policy can still lose a NIC.
func (s *Service) enforceNetworkPolicies(ctx context.Context, a *Attempt, action hcp.Verb, after hcp.VM) error {
	rules, err := s.rulesFor(ctx, hcp.VerbCreate, after.Org, after.Project)
	if err != nil {
		return err
	}
	variable := "vm.networks"
	if action == hcp.VerbSetSecurityGroups {
		variable = "vm.security_groups"
	}
	rules = slices.DeleteFunc(rules, func(c compiled) bool { return c.err == nil && !c.rule.ReadsVariable(variable) })
	if action == hcp.VerbRemoveNIC && len(rules) > 0 {
		k, err := s.Store.GetVM(ctx, "", string(after.ID))
		if err != nil {
			return err
		}
		before := s.policyInput(ctx, a, policy.Input{Action: hcp.VerbCreate, VM: k.VM})
		rules = slices.DeleteFunc(rules, func(c compiled) bool { denied, _ := c.denies(ctx, before); return denied })
	}
	return s.evaluate(ctx, a, rules, policy.Input{Action: hcp.VerbCreate, VM: after})
}
