package vsphere

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// blankKey is set on a blank VM until it gets a cloned disk or an ISO, or a move puts it into service. It distinguishes
// the target of a move from a source in the same vCenter, which has the same marker and instance UUID.
const blankKey = "hcp.move_target"

const sameVCenter = "This vCenter already has the VM. HCP cannot move a VM between two clusters of one vCenter."

// CheckTarget describes the VM that createBlank creates.
func (d *Driver) CheckTarget(ctx context.Context, spec drivers.Spec) (drivers.DiskTarget, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	target := drivers.DiskTarget{Format: hcp.FormatVMDK, Bus: busOf(blankController(spec.OS))}
	s, at, err := d.placeOf(ctx, spec)
	if err != nil {
		return target, err
	}
	_, datastoreErr := d.newDiskTarget(s, at, spec.DiskGiB)
	_, poolErr := s.pool(at, d.opts, spec.Pool)
	_, nicErr := d.blankNICs(ctx, spec)
	for _, err := range []error{checkSpec(spec), datastoreErr, poolErr, nicErr} {
		if err != nil {
			e := hcp.AsError(err)
			target.Blockers = append(target.Blockers, fmt.Sprintf("The cluster cannot take the VM: %v.", cmp.Or[error](e.Err, errText(e.Message))))
		}
	}
	if spec.TPM {
		problem, err := d.keyProviderProblem(ctx, at)
		if err != nil {
			return target, err
		}
		if problem != "" {
			target.Blockers = append(target.Blockers, "The cluster cannot give the VM a TPM: "+problem+".")
		}
	}
	collision, err := d.findCollision(ctx, spec.VM)
	if collision != "" {
		target.Blockers = append(target.Blockers, collision)
	}
	return target, err
}

// findCollision describes what of the VM this cluster can already see, and would mistake for the target's.
func (d *Driver) findCollision(ctx context.Context, vm hcp.VMID) (string, error) {
	_, seen, err := d.sightings(ctx)
	if err != nil {
		return "", err
	}
	hasTarget := false
	for ref, f := range seen {
		if f.vm != vm {
			continue
		}
		var m mo.VirtualMachine
		if err := d.read(ctx, []types.ManagedObjectReference{ref}, "VirtualMachine", []string{"config.extraConfig"}, &m); err != nil {
			return "", err
		}
		if hasTarget = m.Config != nil && keyIn(m.Config.ExtraConfig, blankKey) != ""; !hasTarget {
			return sameVCenter, nil
		}
	}
	if hasTarget {
		return "", nil
	}
	q, _, err := d.volumes(ctx, vm, nil)
	switch volumes := slices.DeleteFunc(q.found, func(v volume) bool { return v.isLent(ctx) }); {
	case len(volumes) > 0:
		return "The cluster's datastores already hold a volume of the VM: " + volumes[0].file + ".", nil
	case drivers.IsLocal(err):
		return "", nil
	default:
		return "", err
	}
}

// createBlank creates a VM with an empty thin disk. If its response is lost, the name prevents a second VM.
func (d *Driver) createBlank(ctx context.Context, ref hcp.ProviderRef, spec drivers.Spec) (drivers.Task, error) {
	nics, err := d.blankNICs(ctx, spec)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	to, err := d.destinationOf(ctx, nil, spec)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	config := newConfig(ref, spec, 1)
	config.Name, config.NumCPUs, config.Firmware = spec.Name, int32(spec.VCPUs), firmwareName(spec.Firmware)
	config.Version, config.GuestId = max(leastVersion, neededVersion(spec)).String(), linuxGuest
	if spec.OS == hcp.OSWindows {
		config.GuestId = windowsGuest
		if spec.TPM { // "Windows 10 and later". The type for Windows 11 exists only from vSphere 8.
			config.GuestId = string(types.VirtualMachineGuestOsIdentifierWindows9_64Guest)
		}
		useOneSocket(config, spec.VCPUs)
	}
	config.Files = &types.VirtualMachineFileInfo{VmPathName: "[" + to.datastore.Name + "]"}
	config.ExtraConfig = slices.Concat(config.ExtraConfig, reservedMACOptions(spec.NICs), []types.BaseOptionValue{option(blankKey, "yes")})

	controller := blankController(spec.OS)
	disk := &types.VirtualDisk{CapacityInKB: int64(spec.DiskGiB) << 20, VirtualDevice: types.VirtualDevice{
		Key: -2, ControllerKey: controller.GetVirtualDevice().Key, UnitNumber: new(int32(0)),
		// Without a file name, the disk goes into the VM's directory, even if another VM has the directory with the VM's name.
		Backing: &types.VirtualDiskFlatVer2BackingInfo{DiskMode: string(types.VirtualDiskModePersistent), ThinProvisioned: new(true)}}}
	if config.DeviceChange, err = append(object.VirtualDeviceList{controller, disk}, nics...).ConfigSpec(types.VirtualDeviceConfigSpecOperationAdd); err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	res, err := methods.CreateVM_Task(ctx, d.api.changes, &types.CreateVM_Task{This: to.folder, Config: *config, Pool: to.pool, Host: to.host})
	if err != nil {
		return drivers.Task{}, fail(err, opChange)
	}
	return promised(res.Returnval, nil, opTaskCreate)
}

// blankController returns a controller whose driver comes with the operating system.
func blankController(os hcp.OSKind) types.BaseVirtualDevice {
	scsi := types.VirtualSCSIController{SharedBus: types.VirtualSCSISharingNoSharing}
	scsi.Key = -1
	if os == hcp.OSWindows {
		return &types.VirtualLsiLogicSASController{VirtualSCSIController: scsi}
	}
	return &types.ParaVirtualSCSIController{VirtualSCSIController: scsi}
}

// inboxNIC returns a NIC whose driver comes with the operating system.
func inboxNIC(os hcp.OSKind) types.BaseVirtualEthernetCard {
	if os == hcp.OSWindows {
		return &types.VirtualE1000e{}
	}
	return &types.VirtualVmxnet3{}
}

// blankNICs returns NICs with the VM's MAC addresses.
func (d *Driver) blankNICs(ctx context.Context, spec drivers.Spec) (nics []types.BaseVirtualDevice, err error) {
	for i, want := range spec.NICs {
		network := d.opts.network
		if i < len(spec.Networks) {
			network = spec.Networks[i]
		}
		if network == "" {
			return nil, badSite("network", "the VM specifies no network, and this option is not set")
		}
		nic := inboxNIC(spec.OS)
		card := nic.GetVirtualEthernetCard()
		if card.Backing, err = d.backing(ctx, network); err != nil {
			return nil, err
		}
		card.Key, card.AddressType, card.MacAddress = int32(-100-i), string(types.VirtualEthernetCardMacTypeManual), want.MAC
		card.Connectable = &types.VirtualDeviceConnectInfo{StartConnected: true, AllowGuestControl: true}
		nics = append(nics, nic.(types.BaseVirtualDevice))
	}
	return nics, nil
}

// reservedMACOptions lets a VM keep the MAC addresses that vSphere once generated for it. ESXi accepts static
// addresses of other vendors, but refuses to power on with one from VMware's reserved ranges.
func reservedMACOptions(nics []hcp.NIC) (options []types.BaseOptionValue) {
	for i, nic := range nics {
		if mac := strings.ToLower(nic.MAC); strings.HasPrefix(mac, "00:0c:29:") || strings.HasPrefix(mac, "00:50:56:") {
			options = append(options, option(fmt.Sprintf("ethernet%d.checkMACAddress", i), "FALSE"))
		}
	}
	return options
}
