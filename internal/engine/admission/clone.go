package admission

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"golang.org/x/text/unicode/norm"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// CloneVM admits a clone as a create whose only candidate is the host of its source.
func (s *Service) CloneVM(ctx context.Context, a *Attempt, source hcp.Known, in v1.CloneVM) (answer hcp.Answer, err error) {
	if err := s.requireFormat(ctx, hcp.FormatVMCopies, "VMs cannot be cloned"); err != nil {
		return answer, err
	}
	if err := s.refuseFrozen(ctx, a, hcp.Command{Verb: hcp.Verb(hcp.JobClone), Cluster: source.VM.Cluster, VM: source.VM.ID}); err != nil {
		return answer, err
	}
	p, err := s.resolveClone(ctx, a, source, in)
	if err != nil {
		return answer, err
	}
	return s.admitCreate(ctx, p)
}

func (s *Service) resolveClone(ctx context.Context, a *Attempt, source hcp.Known, in v1.CloneVM) (*plan, error) {
	from := source.VM
	if err := cmp.Or(a.Call.CheckPart("VM", from.Project, from.Parent), source.CheckCloneSource()); err != nil {
		return nil, err
	}
	zone, err := s.Catalog.Zones.Find(ctx, string(from.Zone))
	if err != nil {
		return nil, err
	}
	p := &plan{Attempt: a, source: &source, zones: []hcp.Zone{zone.Value}, requires: []hcp.Capability{hcp.CapClone}}
	if len(from.UserData) > 0 {
		if p.userData, err = s.Sealer.Open(from.UserData, hcp.UserDataContext(from.ID)); err != nil {
			return nil, hcp.Errorf(hcp.CodeInternal, "unseal", "the VM's user data could not be decrypted").WithCause(err)
		}
	}
	return p, s.resolveCopy(ctx, p, from, from.ClonedVolumes(), in)
}

// resolveCopy completes the plan of a VM that has the settings of another, and blank volumes like the given ones.
func (s *Service) resolveCopy(ctx context.Context, p *plan, from hcp.VM, volumes []hcp.Volume, in v1.CloneVM) error {
	a, now, name := p.Attempt, s.Clock.Now(), norm.NFC.String(in.Name)
	expires, err := Expiry(in.ExpiresAt, now)
	if err := cmp.Or(hcp.CheckName(name), hcp.CheckLabels(in.Labels), err); err != nil {
		return err
	}
	if from.HasMixedNICs() && len(in.Networks) == 0 {
		return hcp.UnpublishedNIC().WithHint("name the new VM's networks with --network")
	}
	p.in = cloneNetworks(from, in)
	p.keepsNetworks, p.in.SecurityGroups = len(in.Networks) == 0, from.SecurityGroups
	if in.SecurityGroups != nil {
		p.in.SecurityGroups = *in.SecurityGroups
	}
	id := hcp.VMID(s.IDs.New(hcp.KindVM))
	p.vm = hcp.VM{
		ID: id, Name: name, Org: a.In.Org, Project: a.In.ID, Owner: a.Call.Actor,
		Lifecycle: hcp.LifecycleCreating, Power: hcp.PowerStopped, Desired: hcp.Desired{Power: cmp.Or(in.Power, hcp.PowerRunning)},
		Image: from.Image, Flavor: from.Flavor, SSHKeys: from.SSHKeys, SecureBoot: from.SecureBoot, TPM: from.TPM, AutoRestart: from.AutoRestart,
		Hostname: hcp.Hostname(name, from.Image.OS), ProviderName: hcp.ProviderName(name, id),
		Networks: p.in.Networks, Labels: in.Labels, Description: in.Description, DeletionProtection: in.DeletionProtection,
		NoPortSecurity: from.NoPortSecurity, ExpiresAt: expires, Generation: 1, CreatedAt: now, UpdatedAt: now,
	}
	for _, v := range volumes {
		p.vm.Volumes = append(p.vm.Volumes, hcp.Volume{ID: hcp.VolumeID(s.IDs.New(hcp.KindVolume)), Name: v.Name, SizeGiB: v.SizeGiB,
			Class: v.Class, Pool: v.Pool, Key: v.Key, State: hcp.VolumeCreating, CreatedAt: now})
	}
	err = s.checkNetworks(ctx, p)
	if err != nil && hcp.AsError(err).Reason == "no_allocation_range" {
		err = hcp.AsError(err).WithHint("give the new VM an IP address with --network NAME=ADDRESS, or use DHCP with --network NAME")
	}
	if err != nil {
		return err
	}
	return s.joinSecurityGroups(ctx, p)
}

// cloneNetworks defaults to the networks of the source, with an automatic address wherever that has a static one.
func cloneNetworks(source hcp.VM, in v1.CloneVM) v1.CreateVM {
	if len(in.Networks) > 0 {
		return v1.CreateVM{Networks: in.Networks, Addresses: in.Addresses}
	}
	networks, addresses := slices.Clone(source.Networks), map[string]string{}
	for _, nic := range source.NICViews() {
		if at := slices.Index(networks, nic.Network); at >= 0 && nic.Subnet != "" {
			networks[at] = nic.Subnet // It may have been renamed.
		} else if nic.Address != "" {
			addresses[nic.Network] = hcp.AutoAddress
		}
	}
	maps.Copy(addresses, in.Addresses)
	return v1.CreateVM{Networks: networks, Addresses: addresses}
}

// besideSource keeps the candidate that has the source of a clone, and of its hosts only the source's.
func besideSource(source *hcp.Known, candidates []hcp.Candidate) (kept []hcp.Candidate) {
	for _, c := range candidates {
		if c.Cluster != source.VM.Cluster || c.Member.Pool != source.VM.Pool {
			continue
		}
		if i := slices.IndexFunc(c.Hosts, func(h hcp.Host) bool { return h.Name == source.CurrentHost() }); i >= 0 {
			c.Hosts = c.Hosts[i : i+1]
		}
		kept = append(kept, c)
	}
	return kept
}
