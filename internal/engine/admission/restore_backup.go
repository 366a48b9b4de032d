package admission

import (
	"cmp"
	"context"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// RestoreBackup admits a restore as a create that needs no image.
func (s *Service) RestoreBackup(ctx context.Context, a *Attempt, backup string, in v1.RestoreBackup) (hcp.Answer, error) {
	p, err := s.resolveRestore(ctx, a, backup, in)
	if err != nil {
		return s.replayOr(ctx, a.Request, err)
	}
	return s.admitCreate(ctx, p)
}

func (s *Service) resolveRestore(ctx context.Context, a *Attempt, backup string, in v1.RestoreBackup) (*plan, error) {
	stored, err := catalog.UsableBackup(ctx, s.Store, a.In.ID, backup)
	if err != nil {
		return nil, err
	}
	if a.LRN = hcp.LRNOfResource(catalog.KindBackup, a.In.ID, stored.ID); stored.VM == nil {
		return nil, hcp.Errorf(hcp.CodeConflict, "not_a_vm", "the backup is of a volume, so it cannot become a VM").
			WithHint("restore it with hcpctl volume create NAME --from-backup, or with the field from_backup of a new volume")
	}
	warnOfTPM(a, stored)
	from, b := *stored.VM, stored.Backup
	from.Image.Firmware = cmp.Or(b.Firmware, from.Image.Firmware)
	if err := s.updateTemplate(ctx, a, &from, in.Flavor); err != nil {
		return nil, err
	}
	p := &plan{Attempt: a, requires: []hcp.Capability{hcp.CapDiskImport}, restore: &hcp.RestoreBackup{ConvertGuest: in.ConvertGuest}}
	zone, err := volumes.SourceZone(ctx, s.Store, stored)
	if err != nil {
		return nil, err
	}
	if p.zones, err = s.zonesOf(ctx, a, cmp.Or(in.Zone, zone)); err != nil {
		return nil, err
	}
	if b.Disks, err = chooseDisks(b.Disks, in); err != nil {
		return nil, err
	}
	if err := s.checkKeys(ctx, a.In.ID, b); err != nil {
		return nil, err
	}
	if in.NoNetworks && len(in.Networks) > 0 {
		return nil, hcp.InvalidField("/no_networks", "not_allowed", "networks and no_networks cannot be combined")
	} else if in.NoNetworks {
		from.Networks, from.NICs, from.SecurityGroups = nil, nil, nil
	}
	if in, err = withMetadataOf(from, in); err != nil {
		return nil, err
	}
	for capability, isNeeded := range map[hcp.Capability]bool{hcp.CapUEFI: from.Image.Firmware == hcp.FirmwareUEFI,
		hcp.CapSecureBoot: from.SecureBoot, hcp.CapTPM: from.TPM, hcp.CapDisks: len(b.Disks) > 1,
		hcp.CapEncryptedVolumes: len(b.Keys()) > 0} {
		if isNeeded {
			p.requires = append(p.requires, capability)
		}
	}
	slices.Sort(p.requires)
	var blank []hcp.Volume
	for _, disk := range b.Disks[1:] {
		blank = append(blank, hcp.Volume{Name: disk.Name, SizeGiB: disk.SizeGiB, Class: disk.Class, Key: disk.Key})
	}
	if err := s.resolveCopy(ctx, p, from, blank, in.CloneVM()); err != nil {
		return nil, explainMissingDefault(err, in)
	}
	if err := cmp.Or(s.keepSerials(ctx, p, b.Disks[1:]), s.nameVolumes(ctx, p), s.findPools(ctx, p)); err != nil {
		return nil, err
	}
	for i, v := range p.vm.Volumes {
		b.Disks[i+1].Volume = v.ID
	}
	p.restore.Backup, p.vm.FromBackup, p.vm.RestoredFrom = b, b.ID, b.ID
	return p, nil
}

func warnOfTPM(a *Attempt, b catalog.StoredBackup) {
	if warning := b.TPMWarning(); warning != "" {
		a.Warnings = append(a.Warnings, warning)
	}
}

// withMetadataOf defaults to the labels and the description of the source. Without its labels, the schedules and load
// balancers that selected the source would miss the VM that replaces it.
func withMetadataOf(source hcp.VM, in v1.RestoreBackup) (v1.RestoreBackup, error) {
	if in.NoLabels && len(in.Labels) > 0 {
		return in, hcp.AsError(hcp.InvalidField("/no_labels", "not_allowed", "labels and no_labels cannot be combined")).
			WithHint("leave out no_labels, because the labels that you give replace those of the source")
	}
	if in.Labels == nil && !in.NoLabels {
		in.Labels = source.Labels
	}
	in.Description = cmp.Or(in.Description, source.Description)
	return in, nil
}

// explainMissingDefault rewords the error about a network or security group that the request has not named.
func explainMissingDefault(err error, in v1.RestoreBackup) error {
	e := *hcp.AsError(err)
	switch {
	case e.Code != hcp.CodeNotFound || len(e.Fields) == 0:
		return err
	case strings.HasPrefix(e.Fields[0].Pointer, "/networks") && len(in.Networks) == 0:
		e.Message = "a network of the backed-up VM does not exist in the zone"
		e.Hint = "name the new VM's networks with --network or --no-networks, or with the field networks or no_networks"
	case strings.HasPrefix(e.Fields[0].Pointer, "/security_groups") && in.SecurityGroups == nil:
		e.Message, e.Hint = "a security group of the backed-up VM no longer exists", "name the new VM's groups with --security-group or --no-security-groups, or with the field security_groups"
	}
	return &e
}

// updateTemplate applies another flavor to the settings in a backup, and drops an image that no longer exists.
func (s *Service) updateTemplate(ctx context.Context, a *Attempt, from *hcp.VM, flavorRef string) error {
	if id := string(from.Image.ID); id != "" {
		if _, err := s.Catalog.Images.Fresh(ctx, id); hcp.IsCode(err, hcp.CodeNotFound) {
			from.Image.ID = ""
		} else if err != nil {
			return err
		}
	}
	if flavorRef == "" {
		return nil
	}
	flavor, err := s.Catalog.Flavors.Resolve(ctx, a.In.ID, flavorRef, "flavor", "/flavor")
	if err == nil && flavor.Retired {
		err = flavorRetired()
	}
	flavor.DiskGiB = max(flavor.DiskGiB, from.Flavor.DiskGiB)
	from.Flavor = flavor.Pin()
	return err
}
