package hcp

import "slices"

const (
	// JobClone creates a VM from the disks of another. Its request is a VerbCreate with CreateVM.CloneOf.
	JobClone JobKind = "vm.clone"
	// JobHoldForClone runs on the source of a clone, and keeps the source's other jobs queued until its disks are copied.
	JobHoldForClone JobKind = "vm.hold_for_clone"

	// VerbHoldForClone is sent by the job of the clone.
	VerbHoldForClone Verb = "vm.hold_for_clone"
)

// Creates reports whether a kind of job brings a new VM into being.
func (k JobKind) Creates() bool { return k == JobCreate || k.CreatesCopy() }

// CheckCloneSource refuses a VM whose disks cannot be copied now.
func (k Known) CheckCloneSource() error {
	vm, power := k.VM, k.View().Power
	switch {
	case vm.Lifecycle != LifecycleActive:
		return Errorf(CodeConflict, "wrong_lifecycle", "the VM cannot be cloned while it is %s", vm.Lifecycle)
	case vm.Adoption != nil:
		return Errorf(CodeFeatureNotSupported, "adopted", "an adopted VM cannot be cloned, because HCP cannot reproduce its hardware").
			WithHint("ask the operator to copy it on the hypervisor and adopt the copy")
	case vm.Activity != "" && vm.Activity != JobHoldForClone:
		return Errorf(CodeConflict, "job_running", "the VM has an active job").WithHint("wait for the job, or cancel it")
	case power == PowerUnknown:
		return Errorf(CodeConflict, "wrong_power", "the VM cannot be cloned while its power state is unknown").
			WithHint("run hcpctl vm explain to see why it is unknown")
	case power != PowerStopped:
		return Errorf(CodeConflict, "not_stopped", "only a stopped VM can be cloned, and this one is %s", power).WithHint("stop the VM first")
	}
	for _, one := range vm.ClonedVolumes() {
		if one.Key != "" {
			return Errorf(CodeFeatureNotSupported, "encrypted_volume", "the VM cannot be cloned with its encrypted volume %s", one.Name).
				WithHint("detach the volume first, or back up the VM and restore it as a new VM")
		}
	}
	if err := vm.CheckRestoreComplete(); err != nil {
		return err
	}
	return vm.CheckVolumesKnown()
}

// CheckVolumesKnown refuses a VM of which HCP cannot tell which volumes are attached.
func (v VM) CheckVolumesKnown() error {
	if slices.ContainsFunc(v.Volumes, func(one Volume) bool { return one.State == VolumeUnknown }) {
		return Errorf(CodeConflict, "volume_unknown", "a data volume of the VM is in an unknown state").WithHint("refresh the VM first")
	}
	return nil
}

// AttachedVolumes returns the volumes that the guest sees, the oldest first.
func (v VM) AttachedVolumes() []Volume {
	return slices.DeleteFunc(slices.Clone(v.Volumes), func(one Volume) bool { return one.State != VolumeAttached })
}

// MatchesSource reports whether a clone still has the boot disk and the volumes that its source would give it.
func (v VM) MatchesSource(source VM) bool {
	own := slices.Clone(v.Volumes)
	for _, from := range source.ClonedVolumes() {
		i := slices.IndexFunc(own, func(to Volume) bool { return to.Name == from.Name && to.SizeGiB == from.SizeGiB })
		if i < 0 {
			return false
		}
		own = slices.Delete(own, i, i+1)
	}
	return len(own) == 0 && v.Cluster == source.Cluster && v.Image.ID == source.Image.ID && v.Flavor.DiskGiB == source.Flavor.DiskGiB
}

// NICsOrDefault returns the VM's NICs, or for a VM without any, one on the cluster's default network.
func (v VM) NICsOrDefault() []NIC {
	if len(v.NICs) > 0 {
		return v.NICs
	}
	return []NIC{{MAC: macOf(v.ID, 0)}}
}
