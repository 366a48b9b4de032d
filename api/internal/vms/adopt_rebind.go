package vms

import (
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

// rebindVM points a missing VM at a machine that carries its marker under another provider ID.
// named holds the project, name, zone and cluster of the request, which must all be the VM's.
func rebindVM(s *rest.Server, c *rest.Call, in v1.AdoptMachine, named hcp.VM, m hcp.Machine) (rest.Answer, error) {
	if in.Owner != "" || in.Description != "" || len(in.Labels) > 0 {
		return rest.Answer{}, rest.BadField("/rebind", "not_allowed", "a rebind keeps the VM's owner, labels and description; omit them")
	}
	if in.TakeOver != "" {
		return rest.Answer{}, rest.BadField("/take_over", "not_allowed",
			"a rebind keeps the VM's ownership marker and cannot be combined with a takeover")
	}
	k, err := s.Store.GetVM(c.Ctx, named.Project, named.Name)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return rest.Answer{}, rest.BadField("/name", "not_found", "the project has no VM with this name")
	}
	if err != nil {
		return rest.Answer{}, err
	}
	vm := k.VM
	c.Target = hcp.LRNOfVM(vm.Region, vm.Project, vm.ID)
	switch {
	case m.Marker != vm.ID:
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "wrong_marker",
			"the VM on the hypervisor does not carry the ownership marker of this VM")
	case vm.Cluster != named.Cluster || vm.Zone != named.Zone:
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "wrong_place", "the VM can be rebound only within its own cluster and zone")
	case vm.Ref != nil && vm.Ref.ID == m.Ref.ID:
		return rest.Answer{}, alreadyManaged().WithDetail("vm", string(vm.ID))
	}
	if err := checkStillMissing(s, c, vm); err != nil {
		return rest.Answer{}, err
	}
	out, err := s.Accept(c, hcp.Command{Verb: hcp.VerbRebind, Cluster: vm.Cluster, VM: vm.ID, Machine: &m.Ref})
	if err != nil && hcp.AsError(err).Reason == "ref_taken" {
		err = alreadyManaged()
	}
	if err == nil && c.IsDryRun {
		return rest.OK(v1.AdoptPlan{Machine: m, Project: vm.Project, Zone: vm.ZoneName, Region: vm.Region,
			Flavor: hcp.FlavorView(vm.Flavor), Quota: []v1.QuotaSubject{}})
	}
	return out, err
}

// checkStillMissing asks the hypervisor, because the VM's machine may be back since the last scan.
func checkStillMissing(s *rest.Server, c *rest.Call, vm hcp.VM) error {
	if vm.Ref == nil {
		return nil
	}
	a, err := s.Do(c, hcp.Command{Verb: hcp.VerbClusterInspect, Cluster: vm.Cluster, Ref: vm.Ref.ID})
	if hcp.IsCode(err, hcp.CodeNotFound) || err != nil && hcp.AsError(err).Reason == "not_adoptable" {
		return nil // Nothing has the ID, or something like a template has taken it.
	}
	var old hcp.Machine
	if err == nil {
		err = rest.UnmarshalAnswer(a, &old)
	}
	if err == nil && old.Marker == vm.ID {
		return hcp.Errorf(hcp.CodeConflict, "not_missing", "only a missing VM can be rebound").
			WithHint("the VM still exists under its recorded provider ID; adopt the copy under another name")
	}
	return err
}
