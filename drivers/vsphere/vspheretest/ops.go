package vspheretest

import (
	"strings"

	"github.com/vmware/govmomi/simulator"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// everyCall counts all that comes, also what is only a part of something.
const everyCall simapi.Op = "every_call"

// opsOf says what a call is in the words of the simulated hypervisor; the first is what
// it counts as. Calls that are only a part of another are none.
func opsOf(m *simulator.Method) []simapi.Op {
	switch m.Name {
	case "CloneVM_Task", "CreateVM_Task":
		return []simapi.Op{simapi.OpClone}
	case "PowerOnVM_Task":
		return []simapi.Op{simapi.OpPowerOn}
	case "PowerOffVM_Task", "SuspendVM_Task":
		return []simapi.Op{simapi.OpPowerOff}
	case "ShutdownGuest":
		return []simapi.Op{simapi.OpShutdown}
	case "ResetVM_Task", "RebootGuest":
		return []simapi.Op{simapi.OpReset}
	case "Destroy_Task":
		return []simapi.Op{simapi.OpDelete}
	case "CreateSnapshot_Task", "CreateSnapshotEx_Task":
		return []simapi.Op{simapi.OpSnapshot}
	case "RevertToSnapshot_Task":
		return []simapi.Op{simapi.OpRevert}
	case "RemoveSnapshot_Task", "RemoveAllSnapshots_Task":
		return []simapi.Op{simapi.OpDeleteSnapshot}
	case "CreateVirtualDisk_Task", "CopyVirtualDisk_Task":
		return []simapi.Op{simapi.OpCreateVolume}
	case "DeleteVirtualDisk_Task":
		return []simapi.Op{simapi.OpDeleteVolume}
	case "ImportVApp":
		return []simapi.Op{simapi.OpImportImage}
	case "RelocateVM_Task":
		return []simapi.Op{simapi.OpMigrate}
	case "MoveVirtualDisk_Task":
		return []simapi.Op{simapi.OpCluster, simapi.OpMigrate}
	case "AcquireTicket":
		return []simapi.Op{simapi.OpOpenConsole}
	case "Login":
		return []simapi.Op{simapi.OpLogin}
	case "Logout":
		return []simapi.Op{simapi.OpLogout}
	case "ReconfigVM_Task":
		return reconfigOps(m.Body.(*types.ReconfigVM_Task).Spec)
	case "RetrievePropertiesEx":
		return readOps(m.Body.(*types.RetrievePropertiesEx))
	case "FindAllByUuid": // whoever reads a machine looks for it first
		return []simapi.Op{simapi.OpGet}
	case "WaitForUpdatesEx":
		if o := m.Body.(*types.WaitForUpdatesEx).Options; o != nil && o.MaxWaitSeconds != nil && *o.MaxWaitSeconds == 0 {
			return []simapi.Op{simapi.OpList} // A poll takes the place of a listing.
		}
		return nil
	case "CreateContainerView", "DestroyView", "ContinueRetrievePropertiesEx", "CurrentTime":
		return nil
	}
	return []simapi.Op{simapi.OpCluster}
}

// reconfigOps tells a change of the marker, or of the disks, from one of the machine.
func reconfigOps(c types.VirtualMachineConfigSpec) []simapi.Op {
	if c.NumCPUs == 0 && c.MemoryMB == 0 && len(c.DeviceChange) == 0 && len(c.ExtraConfig) > 0 {
		for _, o := range c.ExtraConfig {
			if v := o.GetOptionValue(); v.Key == markerKey && v.Value != "" {
				return []simapi.Op{simapi.OpMark}
			} else if v.Key == markerKey {
				return []simapi.Op{simapi.OpUnmark}
			}
		}
	}
	if c.NumCPUs != 0 || c.MemoryMB != 0 || len(c.ExtraConfig) > 0 {
		return []simapi.Op{simapi.OpConfigure}
	}
	for _, one := range c.DeviceChange {
		spec := one.GetVirtualDeviceConfigSpec()
		if _, isDisk := spec.Device.(*types.VirtualDisk); !isDisk {
			continue
		}
		switch spec.Operation {
		case types.VirtualDeviceConfigSpecOperationAdd:
			return []simapi.Op{simapi.OpAttach}
		case types.VirtualDeviceConfigSpecOperationRemove:
			return []simapi.Op{simapi.OpDetach}
		}
		return []simapi.Op{simapi.OpResize, simapi.OpConfigure}
	}
	return []simapi.Op{simapi.OpConfigure}
}

func readOps(r *types.RetrievePropertiesEx) []simapi.Op {
	if len(r.SpecSet) == 0 || len(r.SpecSet[0].ObjectSet) == 0 || len(r.SpecSet[0].PropSet) == 0 {
		return nil
	}
	kind := r.SpecSet[0].PropSet[0].Type
	switch from := r.SpecSet[0].ObjectSet[0].Obj.Type; {
	case kind == "Task" && from == "HostSystem":
		return nil
	case kind == "Task":
		return []simapi.Op{simapi.OpTask}
	case kind == "VirtualMachine" && from == "VirtualMachine":
		return nil
	case kind == "VirtualMachine" && strings.HasSuffix(from, "View"): // whoever wants one by its marker reads all
		return []simapi.Op{simapi.OpList, simapi.OpFind}
	}
	return []simapi.Op{simapi.OpCluster}
}
