package admission

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// checkDiskNames refuses a name in a field that none of the disks has.
func checkDiskNames(disks []hcp.BackupDisk, field string, names []string) error {
	var known []string
	for _, disk := range disks {
		known = append(known, disk.Name)
	}
	for _, name := range names {
		if slices.Contains(known, name) {
			continue
		}
		offered := "this backup has none"
		if len(known) > 0 {
			offered = "it takes " + strings.Join(known, ", ")
		}
		return hcp.InvalidField("/"+field, "unknown_disk", fmt.Sprintf("%s cannot have the disk %q; %s", field, name, offered))
	}
	return nil
}

// chooseDisks returns the disks of a VM's backup that a restore asks for, with the storage classes that they are to have.
func chooseDisks(all []hcp.BackupDisk, in v1.RestoreBackup) ([]hcp.BackupDisk, error) {
	if err := checkDiskNames(all[1:], "omit_disks", in.OmitDisks); err != nil {
		return nil, err
	}
	disks := slices.DeleteFunc(slices.Clone(all), func(d hcp.BackupDisk) bool { return slices.Contains(in.OmitDisks, d.Name) })
	if err := checkDiskNames(disks[1:], "storage_classes", slices.Sorted(maps.Keys(in.StorageClasses))); err != nil {
		return nil, err
	}
	for i, disk := range disks {
		switch class, isChosen := in.StorageClasses[disk.Name]; {
		case !isChosen:
		case class == "":
			return nil, hcp.InvalidField("/storage_classes", "required",
				"the storage class of "+disk.Name+" is empty; "+hcp.NoStorageClass+" stands for the default storage")
		case class == hcp.NoStorageClass:
			disks[i].Class = ""
		default:
			disks[i].Class = class
		}
	}
	return disks, nil
}

// checkKeys refuses the restore of an encrypted disk that the project cannot open.
func (s *Service) checkKeys(ctx context.Context, project hcp.ProjectID, b hcp.Backup) error {
	for _, key := range b.Keys() {
		if err := volumes.CheckKeyUsable(ctx, s.Store, project, key); err != nil {
			return err
		}
	}
	return b.CheckKeysKnown()
}

// keepSerials gives the new VM's volumes the serial numbers of the disks. Nodes of earlier releases would attach two
// volumes with one serial number to a VM, so the volumes get new ones until all nodes have been upgraded.
func (s *Service) keepSerials(ctx context.Context, p *plan, disks []hcp.BackupDisk) error {
	if err := s.requireFormat(ctx, hcp.FormatVMRestores, ""); hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		return nil
	} else if err != nil {
		return err
	}
	for i, disk := range disks {
		if id := hcp.RestoredVolumeID(disk.Volume, p.vm.ID, i); hcp.IsID(hcp.KindVolume, string(id)) {
			p.vm.Volumes[i].ID = id
		}
	}
	return nil
}

// nameVolumes adds the VM's name, or else the end of its ID, to the name of a volume that the project already has.
func (s *Service) nameVolumes(ctx context.Context, p *plan) error {
	for i, v := range p.vm.Volumes {
		for _, name := range []string{v.Name, v.Name + "-" + p.vm.Name, fmt.Sprintf("%.50s-%s", v.Name, p.vm.ID[len(p.vm.ID)-8:])} {
			isSibling := name != v.Name && slices.ContainsFunc(p.vm.Volumes, func(other hcp.Volume) bool { return other.Name == name })
			if isSibling || hcp.CheckName(name) != nil {
				continue
			}
			_, err := volumes.Find(ctx, s.Store, p.vm.Project, name)
			if hcp.IsCode(err, hcp.CodeNotFound) {
				p.vm.Volumes[i].Name = name
				break
			} else if err != nil && hcp.AsError(err).Reason != "ambiguous" {
				return err
			}
		}
	}
	return nil
}

// findPools limits a restore to the clusters that have the storage classes of its volumes.
func (s *Service) findPools(ctx context.Context, p *plan) error {
	classed := slices.DeleteFunc(slices.Clone(p.vm.Volumes), func(v hcp.Volume) bool { return v.Class == "" })
	if len(classed) == 0 {
		return nil
	}
	if err := s.requireFormat(ctx, hcp.FormatVMRestores, "a VM's volumes cannot be restored to a storage class"); err != nil {
		return err
	}
	pic, err := s.Catalog.Infra.Get(ctx, true)
	if err != nil {
		return err
	}
	p.requires = append(p.requires, hcp.CapIndependentVolumes, hcp.CapVolumeTransfer)
	candidates := pic.Candidates(p.zones)
	for _, v := range classed {
		offered := append(catalog.StorageClasses(candidates, pic.Clusters), hcp.NoStorageClass+" for the default storage")
		candidates = slices.DeleteFunc(candidates, func(c hcp.Candidate) bool { return pic.Clusters[c.Cluster].StorageClasses()[v.Class] == "" })
		if len(candidates) == 0 {
			return hcp.AsError(hcp.InvalidField("/storage_classes", "unknown_storage_class", "the zone lacks the storage class "+v.Class)).
				WithHint("choose another zone, omit the disk with --omit-disk, or give --storage-class DISK=CLASS with " + strings.Join(offered, ", "))
		}
	}
	p.pools = map[hcp.ClusterID]map[string]string{}
	for _, c := range candidates {
		p.pools[c.Cluster] = pic.Clusters[c.Cluster].StorageClasses()
	}
	return nil
}

// volumesOn returns the new VM's volumes with the pools that their classes have on a cluster.
func (p *plan) volumesOn(cluster hcp.ClusterID) []hcp.Volume {
	all := slices.Clone(p.vm.Volumes)
	for i, v := range all {
		if pool, isRestored := p.pools[cluster][v.Class]; isRestored {
			all[i].Pool = pool
		}
	}
	return all
}
