package vms

import (
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

// adoptedVM is the record of an adoption, without what only the machine tells.
func adoptedVM(s *rest.Server, c *rest.Call, in v1.AdoptMachine) (hcp.VM, error) {
	var none hcp.VM
	cl, err := c.TheCluster()
	if err != nil {
		return none, err
	}
	if err := canAdopt(cl); err != nil {
		return none, err
	}
	if cl.Maintenance {
		return none, hcp.Errorf(hcp.CodeConflict, "maintenance", "the cluster is in maintenance mode").WithHint("take the cluster out of maintenance mode first")
	}
	name, err := rest.CleanName(in.Name)
	if err != nil {
		return none, err
	}
	if err := hcp.CheckLabels(in.Labels); err != nil {
		return none, err
	}
	project, err := rest.FindIn(c, s.Catalog.Projects, in.Project, "project", "/project")
	if err == nil && !in.Rebind { // A rebind adds no VM.
		err = rest.CheckTenant(project.ID)
	}
	if err != nil {
		return none, err
	}
	zone, err := rest.FindIn(c, s.Catalog.Zones, in.Zone, "zone", "/zone")
	if err != nil {
		return none, err
	}
	if !slices.ContainsFunc(zone.Members, func(m hcp.ZoneCluster) bool { return m.Cluster == cl.ID }) {
		return none, rest.BadField("/zone", "cluster_not_in_zone", "the cluster is not in this zone")
	}
	owner := in.Owner
	if owner == "" {
		owner = c.Identity.Subject
	}
	now := c.Now()
	return hcp.VM{
		ID: rest.NewID[hcp.VMID](s, hcp.KindVM), Name: name, Org: project.Org, Project: project.ID, Owner: owner,
		Region: zone.Region, Zone: zone.ID, ZoneName: zone.Name, Cluster: cl.ID, Lifecycle: hcp.LifecycleCreating,
		Image: hcp.ImagePin{Name: hcp.AdoptedWord}, Labels: in.Labels, Description: in.Description,
		// What others made is not lost by a slip: whoever means it switches this off.
		DeletionProtection: true,
		Adoption:           &hcp.Adoption{By: c.Identity.Subject, At: now},
		Generation:         1, CreatedAt: now, UpdatedAt: now,
	}, nil
}

// canAdopt refuses before there is a job.
func canAdopt(cl hcp.Cluster) error {
	if cl.Info == nil || cl.Info.Capabilities.Has(hcp.CapAdopt) {
		return nil
	}
	return hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "the cluster does not support adopting or releasing VMs").
		WithDetail("why", cl.Info.Capabilities[hcp.CapAdopt].Reason)
}

// fillAdopted takes over what the machine is.
func fillAdopted(vm *hcp.VM, m hcp.Machine, now time.Time) {
	ref := m.Ref
	vm.Ref, vm.ProviderName, vm.Power, vm.PowerAt = &ref, m.Name, m.Power, now
	vm.Image.Firmware = m.Firmware
	vm.Flavor = hcp.FlavorPin{Name: hcp.AdoptedWord, VCPUs: m.VCPUs, MemoryMiB: m.MemoryMiB, DiskGiB: m.DiskGiB}
	vm.Desired.Power = hcp.PowerStopped
	if m.Power != hcp.PowerStopped {
		vm.Desired.Power = hcp.PowerRunning
	}
}

// adoptPlan says what the adoption would do, once its owner has judged it.
func adoptPlan(s *rest.Server, c *rest.Call, vm hcp.VM, m hcp.Machine) (rest.Answer, error) {
	quota, err := s.Admission.QuotaWith(c.Ctx, vm)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(v1.AdoptPlan{
		Machine: m,
		Project: vm.Project,
		Zone:    vm.ZoneName,
		Region:  vm.Region,
		Flavor:  hcp.FlavorView(vm.Flavor),
		Quota:   quota,
	})
}

// unmanageVM lets a VM's machine go.
func unmanageVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.UnmanageVM
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if err := c.Because(&in.Reason); err != nil {
		return rest.Answer{}, err
	}
	k, err := c.TheVM()
	if err != nil {
		return rest.Answer{}, err
	}
	st, err := s.Store.LoadCluster(c.Ctx, string(k.VM.Cluster))
	if err != nil {
		return rest.Answer{}, err
	}
	if err := canAdopt(st.Cluster); err != nil {
		return rest.Answer{}, err
	}
	return s.Accept(c, hcp.Command{Verb: hcp.VerbUnmanage, Cluster: k.VM.Cluster, VM: k.VM.ID, Reason: in.Reason})
}
