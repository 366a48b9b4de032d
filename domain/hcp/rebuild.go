package hcp

import "slices"

const (
	// JobRebuild replaces the VM on its hypervisor with a new one from an image, and gives that the old one's volumes.
	JobRebuild  JobKind = "vm.rebuild"
	VerbRebuild Verb    = "vm.rebuild"
)

// RebuildVM is a resolved rebuild.
type RebuildVM struct {
	Image ImagePin `json:"image"`
	// HAManaged is set if the hypervisor's high availability protected the VM when the rebuild was requested.
	HAManaged bool `json:"ha_managed,omitempty"`
	// RestoresHA says that a JobSetHA follows the rebuild if the new VM differs from HAManaged.
	RestoresHA bool `json:"restores_ha,omitempty"`
}

// warnings returns what the rebuild changes besides the boot disk.
func (r *RebuildVM) warnings() []string {
	if r == nil || !r.HAManaged {
		return nil
	}
	if r.RestoresHA {
		return []string{"the rebuild replaces the VM on its hypervisor, which ends its high availability (HA) there; " +
			"a job of the VM then turns that on again with default settings, and fails if the new boot disk is on local storage"}
	}
	return []string{"the rebuild replaces the VM on its hypervisor, which can end its high availability (HA) there; " +
		"ask the operator to check its HA settings afterwards"}
}

// Rebuilding is what a rebuild must remember from when it begins to delete the boot disk until the VM is whole again.
// It outlasts a job that fails, so that the next one can finish the work. It is replaced and never changed.
type Rebuilding struct {
	// OldRef is the provider ID that the new VM must avoid, so that a delete call that arrives late cannot hit it.
	OldRef string     `json:"old_ref"`
	Attach []VolumeID `json:"attach,omitempty"`
}

// Pin is the image as a VM on that cluster records it.
func (i Image) Pin(cluster ClusterID) ImagePin {
	return ImagePin{ID: i.ID, Name: i.Name, Version: i.Version, SHA256: i.SHA256, Artefact: i.Artefacts[cluster], Firmware: i.Firmware, OS: i.OS,
		IsCaptured: i.Owner != nil}
}

// CheckRebuild refuses a VM that cannot be rebuilt from any image.
func (v VM) CheckRebuild() error {
	switch {
	case v.Lifecycle != LifecycleActive && (v.Lifecycle != LifecycleError || v.Rebuilding == nil):
		return Errorf(CodeConflict, "wrong_lifecycle", "the VM cannot be rebuilt while it is %s", v.Lifecycle)
	case v.DeletionProtection:
		return Errorf(CodeConflict, "deletion_protected", "the VM has deletion protection enabled, which also protects its boot disk").
			WithHint("disable deletion_protection first")
	case v.Adoption != nil:
		return Errorf(CodeFeatureNotSupported, "adopted", "an adopted VM cannot be rebuilt, because HCP cannot reproduce its hardware").
			WithHint("create a new VM instead")
	case v.Counterpart != nil:
		return Errorf(CodeConflict, "move_unconfirmed", "the VM cannot be rebuilt until the operator has finished moving it").
			WithHint("retry later, or ask the operator to confirm the move or roll it back")
	case len(v.Snapshots) > 0:
		return Errorf(CodeConflict, "has_snapshots", "a VM with snapshots cannot be rebuilt").WithHint("delete its snapshots first")
	case v.ISO != nil:
		return ISOInserted(JobRebuild)
	case v.HasMixedNICs():
		return UnpublishedNIC()
	case slices.ContainsFunc(v.NICs, func(n NIC) bool { return n.State == NICUnknown }):
		return Errorf(CodeConflict, "nic_unknown", "a NIC of the VM is in an unknown state").WithHint("remove that NIC first")
	case v.Power == PowerPaused || v.Power == PowerSuspended:
		return Errorf(CodeConflict, "wrong_power", "a VM that is %s cannot be rebuilt", v.Power).WithHint("resume or stop the VM first")
	}
	return nil
}

// CheckRebuildImage refuses an image that the VM could not boot.
func (v VM) CheckRebuildImage(i Image) error {
	switch {
	case i.IsISO():
		return Errorf(CodeConflict, "is_iso", "a VM cannot be rebuilt from an ISO image").
			WithHint("choose a disk image, or boot the installer with hcpctl vm iso insert --boot")
	case i.State == ImageRetired:
		return Errorf(CodeConflict, "image_retired", "image %s is retired and cannot be used for a rebuild", i.VersionedName()).WithHint("choose another image")
	case i.Artefacts[v.Cluster] == "":
		return ImageNotOnCluster()
	case v.Flavor.DiskGiB < i.MinDisk:
		return Errorf(CodeConflict, "disk_too_small", "the image needs a boot disk of %d GiB, and the VM has %d GiB", i.MinDisk, v.Flavor.DiskGiB).
			WithHint("resize the VM first, or choose another image")
	case v.Flavor.MemoryMiB < i.MinMemory:
		return Errorf(CodeConflict, "memory_too_small", "the image needs %d MiB of memory, and the VM has %d MiB", i.MinMemory, v.Flavor.MemoryMiB).
			WithHint("resize the VM first, or choose another image")
	case (v.SecureBoot || v.TPM) && i.Firmware != FirmwareUEFI:
		return Errorf(CodeConflict, "needs_uefi", "the VM has Secure Boot or a TPM, and the image does not boot with UEFI").WithHint("choose a UEFI image")
	}
	return nil
}

// UnpublishedNIC refuses to reproduce a set of NICs that only the hypervisor can describe.
func UnpublishedNIC() *Error {
	return Errorf(CodeConflict, "mixed_nics", "the VM has several NICs, and HCP cannot create the one that is on no published network again").
		WithHint("remove that NIC first")
}

// ImageNotOnCluster refuses a rebuild from an image that the VM's cluster cannot use.
func ImageNotOnCluster() *Error {
	return Errorf(CodeFeatureNotSupported, "no_artefact", "the image is not available where the VM runs").
		WithHint("choose another image, or ask the operator to distribute this one")
}
