package moveplan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Plan is the result of Make.
type Plan struct {
	v1.MovePlan
	// Move is for the VM's owner. It is complete only if there are no blockers.
	Move hcp.MoveVM
	// Moved is the VM as it would be on the target.
	Moved hcp.VM
}

type planner struct {
	Facts
	vm   hcp.VM
	plan Plan
}

// Make returns the plan with all blockers and warnings that the facts show. The target is asked about Plan.Moved, so
// call it once more when Facts.Target is known.
func Make(f Facts) Plan {
	vm := f.VM.VM
	p := planner{Facts: f, vm: vm}
	p.plan.MovePlan = v1.MovePlan{VM: vm.ID, From: f.From.ID, To: f.To.ID, Blockers: []v1.MoveFinding{}, Warnings: []v1.MoveFinding{},
		BytesToCopy: p.sizes().DiskGiB << 30}
	p.checkState()
	p.checkSource()
	p.checkDisks()
	p.checkFirmware()
	p.chooseSite()
	p.checkGuestDrivers()
	p.plan.Steps = p.steps()
	p.plan.Move.CopyID = hcp.CopyIDFor(vm.ID, f.To.ID)
	p.plan.Moved = vm.CopyOn(f.To.ID, p.plan.Move.CopyID)
	p.plan.Moved.GoTo(p.plan.Move.To)
	p.plan.Moved.Image.Firmware = f.firmware()
	if vm.Adoption != nil { // The job names it so too.
		p.plan.Moved.ProviderName = hcp.ProviderName(vm.Name, vm.ID)
	}
	return p.plan
}

func (p *planner) block(reason, format string, args ...any) {
	p.plan.Blockers = append(p.plan.Blockers, v1.MoveFinding{Reason: reason, Message: fmt.Sprintf(format, args...)})
}

func (p *planner) warn(reason, format string, args ...any) {
	p.plan.Warnings = append(p.plan.Warnings, v1.MoveFinding{Reason: reason, Message: fmt.Sprintf(format, args...)})
}

// need blocks the move if a cluster lacks a capability.
func (p *planner) need(c hcp.Cluster, k hcp.Capability, reason, what string) {
	switch {
	case c.Info == nil:
		p.block("unreachable", "cluster %s has not been probed yet, so it is not known whether it can %s", c.Name, what)
	case !can(c, k):
		p.block(reason, "cluster %s cannot %s: %s", c.Name, what, cmp.Or(c.Info.Capabilities[k].Reason, "its driver does not support that"))
	}
}

// sizes is the capacity that the VM needs on the target.
func (p *planner) sizes() hcp.Sizes {
	return p.vm.Held().Sizes().Plus(hcp.Sizes{DiskGiB: int64(p.vm.VolumeGiB())})
}

func (p *planner) checkState() {
	switch {
	case p.vm.Activity != "":
		p.block("job_running", "the VM has an active %s job; wait for it to finish", p.vm.Activity.Word())
	case p.vm.Lifecycle != hcp.LifecycleActive || p.vm.Ref == nil:
		p.block("wrong_lifecycle", "the VM is in the state %s; only an active VM can be moved", p.vm.Lifecycle)
	case p.vm.Counterpart != nil:
		p.block("move_unconfirmed", "an earlier move is unconfirmed; confirm it or roll it back")
	}
	if o := p.VM.Observed; o != nil && o.HAManaged {
		p.warn("ha", "the moved VM is not under the hypervisor's high availability; run hcpctl vm ha enable after the move")
	}
	if p.vm.Flavor.GPUs > 0 {
		p.block(hcp.ReasonHasGPU, "a VM with a GPU cannot be moved")
	}
	if power := p.VM.View().Power; power == hcp.PowerPaused || power == hcp.PowerSuspended {
		p.block("wrong_power", "the VM is %s; resume or stop it", power)
	}
}

func (p *planner) checkSource() {
	p.need(p.From, hcp.CapDiskExport, "capability", "export disks")
	if p.From.Maintenance {
		p.block("maintenance", "cluster %s is in maintenance mode; leave it, or cordon its hosts instead", p.From.Name)
	}
	switch {
	case p.VM.OnLostHost():
		p.block("unreachable", "the VM's host %s is unreachable", p.VM.CurrentHost())
	case !p.VM.Reachable():
		p.block("unreachable", "cluster %s is unreachable", p.From.Name)
	case p.SourceErr != nil:
		p.block("source", "cluster %s could not describe the VM: %s", p.From.Name, describe(p.SourceErr))
	case p.Source != nil:
		for _, sentence := range p.Source.Hardware.Blockers {
			p.block("hardware", "%s", strings.TrimSuffix(sentence, "."))
		}
		if !p.Source.HasQemuImg {
			p.block("qemu_img", "qemu-img is not installed on the HCP node that owns cluster %s; install it on every node", p.From.Name)
		}
	}
}

// describe includes the provider's text, because only operators see a plan.
func describe(err error) string {
	e := hcp.AsError(err)
	if e.Err == nil {
		return e.Message
	}
	return e.Message + " (" + e.Err.Error() + ")"
}

func (p *planner) checkDisks() {
	var source Source
	if p.Source != nil {
		source = *p.Source
	}
	if n := max(len(p.vm.Snapshots), len(source.Snapshots)); n > 0 {
		p.block("snapshots", "snapshots cannot be copied, and the VM has %d; delete them, including any that were taken on the hypervisor", n)
	}
	if iso := p.vm.ISO; iso != nil {
		p.block("iso_inserted", "the ISO %s is inserted; eject it with hcpctl vm iso eject", iso.Name)
	}
	if len(source.ForeignDisks) > 0 {
		p.block("foreign_disks", "the VM has disks that HCP does not manage and would not copy (%s); detach them", strings.Join(source.ForeignDisks, ", "))
	}
	for _, v := range p.vm.Volumes {
		if v.IsBorrowed() {
			p.block("volumes", "the independent volume %s stays on its cluster; detach it first", v.Name)
		}
		if v.Key != "" && !v.IsBorrowed() {
			p.block("volumes", "the encrypted volume %s cannot be moved; back up the VM and restore it in the other cluster's zone", v.Name)
		}
		if v.IsInDoubt {
			p.block("volumes", "volume %s may have a newer copy in %s; repeat its migration, whose error says what to do", v.Name, v.Leftover)
		}
		if v.State == hcp.VolumeMissing || v.State == hcp.VolumeUnknown {
			p.block("volumes", "volume %s is %s; refresh the VM, and delete the volume if it is gone", v.Name, v.State)
		}
	}
	if len(p.vm.Volumes) > 0 {
		p.need(p.To, hcp.CapDisks, "volumes", "create data volumes")
	}
}

func (p *planner) checkFirmware() {
	if p.firmware() == hcp.FirmwareUEFI {
		p.need(p.To, hcp.CapUEFI, "firmware", "boot UEFI guests")
		p.warn("uefi_boot_entries", `UEFI boot entries are not copied; the guest must be able to boot from the fallback path \EFI\BOOT\BOOTX64.EFI`)
	}
	if p.vm.SecureBoot {
		p.need(p.To, hcp.CapSecureBoot, "firmware", "enforce Secure Boot")
		p.warn("secure_boot", "the VM gets the target's default Secure Boot keys; keys that the guest has enrolled are not copied")
	}
	if p.vm.TPM { // It gets a new one if an operator has removed its own.
		p.need(p.To, hcp.CapTPM, "firmware", "provide a TPM")
	}
	if p.Source == nil {
		return
	}
	if p.Source.Hardware.SecureBoot && !p.vm.SecureBoot {
		p.warn("secure_boot", "the VM uses Secure Boot, which is off on the target because its keys cannot be copied")
	}
	if p.Source.Hardware.TPM {
		p.block("tpm", "the VM has a TPM, whose secrets cannot be copied; suspend disk encryption in the guest, then remove the TPM")
	}
}

func (p *planner) checkGuestDrivers() {
	if p.Source == nil || p.Target == nil {
		return
	}
	from, to := p.Source.Hardware.Bus, p.Target.Bus
	if isVirtio(from) && to == drivers.BusEmulated && p.vm.Image.OS == hcp.OSWindows {
		p.warn("guest_drivers", "the VM loses its virtio devices; it gets slower IDE or SATA disks, and Windows sees its NICs as new adapters")
	}
	if from == to || to == drivers.BusEmulated {
		return
	}
	change := fmt.Sprintf("the disk controller changes from %s to %s", from, to)
	// virt-v2v makes Windows boot from virtio-blk only. Linux needs no conversion between the two virtio controllers.
	isConvertible := to == drivers.BusVirtio
	if p.vm.Image.OS != hcp.OSWindows {
		isConvertible = isVirtio(to) && !isVirtio(from)
	}
	switch {
	case isConvertible && p.Source.HasV2V && !p.Request.NoConvert:
		p.plan.ConvertGuest, p.plan.Move.ConvertGuest = true, true
	case p.Request.DriversInstalled:
	case p.vm.Image.OS == hcp.OSWindows:
		remedy := "install the driver in the guest and pass --drivers-installed"
		if isConvertible {
			remedy += ", or let HCP convert the guest, which needs virt-v2v on every node"
		}
		p.block("guest_drivers", "%s, and Windows does not boot without its driver; %s", change, remedy)
	case p.vm.Image.OS == hcp.OSLinux:
		p.warn("guest_drivers", "%s; the guest boots only if its initramfs has the driver, and device names such as /dev/sda may change", change)
	default:
		p.warn("guest_drivers", "%s, and HCP does not know the guest's operating system; it boots only if it already has the driver", change)
	}
}

func isVirtio(bus drivers.DiskBus) bool {
	return bus == drivers.BusVirtio || bus == drivers.BusVirtioSCSI
}

func (p *planner) steps() []string {
	isRunning := p.VM.View().Power == hcp.PowerRunning
	when := func(applies bool, step string) string {
		if applies {
			return step
		}
		return ""
	}
	return slices.DeleteFunc([]string{
		"create a VM with empty disks on cluster " + p.To.Name,
		when(isRunning, "shut down the guest"),
		"retire the VM on cluster " + p.From.Name + ", so that it cannot start",
		fmt.Sprintf("copy and verify the boot disk (%d GiB)", p.vm.Held().DiskGiB),
		when(p.plan.ConvertGuest, "install virtio drivers in the copy with virt-v2v"),
		when(len(p.vm.Volumes) > 0, fmt.Sprintf("copy and verify the data volumes (%d GiB)", p.vm.VolumeGiB())),
		"switch the VM to cluster " + p.To.Name,
		when(isRunning, "start the VM"),
		"keep the retired VM until the move is confirmed or rolled back",
	}, func(step string) bool { return step == "" })
}
