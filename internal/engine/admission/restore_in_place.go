package admission

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/inplace"
	"github.com/lotuscloud/hcp/internal/compute/moveplan"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// RestoreInPlace asks a VM's owner to overwrite its disks with those of a backup. The body of the response to a dry run
// is a v1.RestorePlan.
func (s *Service) RestoreInPlace(ctx context.Context, a *Attempt, vm hcp.VM, in v1.RestoreInPlace) (hcp.Answer, error) {
	restore, plan, err := s.resolveInPlace(ctx, a, vm, in)
	if err != nil {
		return s.replayOr(ctx, a.Request, err)
	}
	answer, err := s.Send(ctx, a, hcp.Command{Verb: hcp.VerbRestoreInPlace, Cluster: vm.Cluster, VM: vm.ID, Restore: restore})
	if err != nil || !a.DryRun {
		return answer, err
	}
	// Only a dry run asks the hypervisor, because the job does so in its first step.
	if source, err := askAbout[moveplan.Source](ctx, s, a, hcp.VerbClusterCheckSource, vm); err == nil {
		if err := inplace.Check(source.Hardware, restore.Backup); err != nil {
			return hcp.Answer{}, err
		}
	}
	body, err := json.Marshal(plan)
	return hcp.Answer{Status: http.StatusOK, Body: body, DryRun: true}, err
}

func (s *Service) resolveInPlace(ctx context.Context, a *Attempt, vm hcp.VM,
	in v1.RestoreInPlace) (*hcp.RestoreInPlace, v1.RestorePlan, error) {
	var plan v1.RestorePlan
	if err := s.requireFormat(ctx, hcp.FormatVMRestores, "VMs cannot be restored in place"); err != nil {
		return nil, plan, err
	}
	stored, err := catalog.UsableBackup(ctx, s.Store, vm.Project, in.Backup)
	if err != nil {
		return nil, plan, catalog.InField(err, "/backup")
	}
	warnOfTPM(a, stored)
	b := stored.Backup
	if b.Disks, plan, err = planInPlace(vm, stored, in.Disks); err != nil {
		return nil, plan, err
	}
	if err := s.checkKeys(ctx, vm.Project, b); err != nil {
		return nil, plan, err
	}
	for _, c := range []hcp.Capability{hcp.CapDiskExport, hcp.CapDiskImport, hcp.CapIndependentVolumes, hcp.CapVolumeTransfer} {
		if err := volumes.Require(ctx, s.Store, vm.Cluster, c); err != nil {
			return nil, plan, err
		}
	}
	if b.Disks, err = volumes.WithClasses(ctx, s.Store, vm, b.Disks); err != nil {
		return nil, plan, err
	}
	st, err := s.Store.LoadCluster(ctx, string(vm.Cluster))
	return &hcp.RestoreInPlace{Backup: b, Pools: st.Cluster.StorageClasses()}, plan, err
}

// planInPlace returns the disks to overwrite: those that are named, or else all that the VM has attached.
func planInPlace(vm hcp.VM, b catalog.StoredBackup, names []string) (disks []hcp.BackupDisk, plan v1.RestorePlan, _ error) {
	if b.VM != nil && b.VM.ID != vm.ID {
		return nil, plan, hcp.Errorf(hcp.CodeConflict, "other_vm", "the backup is of another VM, which had the name %s", b.Source).
			WithHint("restore it as a new VM with hcpctl backup restore")
	}
	if err := checkDiskNames(b.Disks, "disks", names); err != nil {
		return nil, plan, err
	}
	plan = v1.RestorePlan{VM: vm.ID, Backup: b.ID, TakenAt: b.TakenAt}
	for _, disk := range b.Disks {
		row := v1.RestoredDisk{Disk: disk.Name, Volume: disk.Volume, SizeGiB: vm.DiskGiB(disk.Volume), Action: v1.DiskOverwritten}
		if i := vm.VolumeAt(disk.Volume); i >= 0 {
			row.VolumeName = vm.Volumes[i].Name
		}
		switch {
		case slices.Contains(names, disk.Name), len(names) == 0 && row.SizeGiB > 0:
			disks = append(disks, disk)
		case row.SizeGiB == 0:
			row.Action = v1.DiskNotAttached
		default:
			row.Action = v1.DiskNotSelected
		}
		plan.Disks = append(plan.Disks, row)
	}
	for _, v := range vm.AttachedVolumes() {
		if !slices.ContainsFunc(b.Disks, func(d hcp.BackupDisk) bool { return d.Volume == v.ID }) {
			plan.Disks = append(plan.Disks, v1.RestoredDisk{Volume: v.ID, VolumeName: v.Name, SizeGiB: v.SizeGiB, Action: v1.DiskNotInBackup})
		}
	}
	if len(disks) == 0 { // It is the backup of a volume that the VM lacks.
		disks = b.Disks
	}
	return disks, plan, vm.CheckRestoreInPlace(disks)
}
