package api

import (
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// adoptedVM is the record of an adoption, without what only the machine tells.
func (s *Server) adoptedVM(c *call, in v1.AdoptMachine) (hcp.VM, error) {
	var none hcp.VM
	cl, err := c.theCluster()
	if err != nil {
		return none, err
	}
	if err := canAdopt(cl); err != nil {
		return none, err
	}
	if cl.Maintenance {
		return none, hcp.Errorf(hcp.CodeConflict, "maintenance", "the cluster is in maintenance mode").WithHint("take the cluster out of maintenance mode first")
	}
	name, err := cleanName(in.Name)
	if err != nil {
		return none, err
	}
	if err := hcp.CheckLabels(in.Labels); err != nil {
		return none, err
	}
	project, err := findIn(c, s.projects, in.Project, "project", "/project")
	if err != nil {
		return none, err
	}
	zone, err := findIn(c, s.zones, in.Zone, "zone", "/zone")
	if err != nil {
		return none, err
	}
	if !slices.ContainsFunc(zone.Members, func(m hcp.ZoneCluster) bool { return m.Cluster == cl.ID }) {
		return none, badField("/zone", "cluster_not_in_zone", "the cluster is not in this zone")
	}
	owner := in.Owner
	if owner == "" {
		owner = c.identity.Subject
	}
	now := c.now()
	return hcp.VM{
		ID: id[hcp.VMID](s, hcp.KindVM), Name: name, Org: project.Org, Project: project.ID, Owner: owner,
		Region: zone.Region, Zone: zone.ID, ZoneName: zone.Name, Cluster: cl.ID, Lifecycle: hcp.LifecycleCreating,
		Image: hcp.ImagePin{Name: hcp.AdoptedWord}, Labels: in.Labels, Description: in.Description,
		// What others made is not lost by a slip: whoever means it switches this off.
		DeletionProtection: true,
		Adoption:           &hcp.Adoption{By: c.identity.Subject, At: now},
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
func (s *Server) adoptPlan(c *call, vm hcp.VM, m hcp.Machine) (answer, error) {
	quota, err := s.Admission.QuotaWith(c.ctx, vm)
	if err != nil {
		return answer{}, err
	}
	return ok(v1.AdoptPlan{Machine: m, Project: vm.Project, Zone: vm.ZoneName, Region: vm.Region, Flavor: hcp.FlavorView(vm.Flavor), Quota: quota})
}

// unmanageVM lets a VM's machine go.
func (s *Server) unmanageVM(c *call) (answer, error) {
	var in v1.UnmanageVM
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if err := c.because(&in.Reason); err != nil {
		return answer{}, err
	}
	k, err := c.theVM()
	if err != nil {
		return answer{}, err
	}
	st, err := s.Store.LoadCluster(c.ctx, string(k.VM.Cluster))
	if err != nil {
		return answer{}, err
	}
	if err := canAdopt(st.Cluster); err != nil {
		return answer{}, err
	}
	return s.accept(c, hcp.Command{Verb: hcp.VerbUnmanage, Cluster: k.VM.Cluster, VM: k.VM.ID, Reason: in.Reason})
}
