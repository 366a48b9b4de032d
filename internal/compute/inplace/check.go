// Package inplace decides whether a VM's hypervisor can restore it in place. The job and its dry run share the decision.
package inplace

import (
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const otherwise = "restore the backup as a new VM with hcpctl backup restore"

// Check refuses hardware on which the disks of the backup could not be written, put back or booted.
func Check(h drivers.Hardware, b hcp.Backup) error {
	if b.IsOfVM() && b.Firmware != "" && b.Firmware != h.Firmware {
		return hcp.Errorf(hcp.CodeConflict, "other_firmware", "the VM has been rebuilt with other firmware, so it could not boot the backup").
			WithHint(otherwise)
	}
	for _, disk := range b.Disks {
		if why := h.OverwriteBlockers[string(disk.Volume)]; why != "" {
			return Refusal(disk, why)
		}
	}
	return nil
}

// Refusal is the error for a disk that could not be overwritten or put back.
func Refusal(disk hcp.BackupDisk, why string) *hcp.Error {
	return hcp.Errorf(hcp.CodeFeatureNotSupported, "cannot_restore", "the disk %s cannot be restored in place: %s", disk.Name, why).
		WithHint("ask the operator, or " + otherwise)
}
