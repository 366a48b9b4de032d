package model

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest/internal/pwsh"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// Condition is what can be unusual about a VM. The zero value is a healthy VM with a guest that
// runs the integration services.
type Condition struct {
	// HasNoServices is set if the guest has no integration services. A guest that IgnoresShutdown
	// accepts the request and keeps running, and a VM that IsStuck accepts no change of its state.
	HasNoServices, IgnoresShutdown, IsStuck bool
	// HasIOError is set while the VM is paused because its storage is full.
	HasIOError bool
	// IsUnreadable is set while the storage of the VM's configuration is lost.
	IsUnreadable bool
	// IsUnregistered is set while only the cluster knows the VM, because its configuration resource is offline.
	IsUnregistered bool
	// HasStaleRole is set while the cluster has not been told of a change to the VM's drives.
	HasStaleRole bool
	// MigratesTo is the host that has a planned VM for it.
	MigratesTo *Host
	// PlannedOn has a planned VM from a migration job, which may have ended.
	PlannedOn *Host
	// ReplicationMode is 1 for a primary VM and 2 for a replica.
	ReplicationMode int
	IsShielded      bool

	// readyAt is when the guest has booted.
	readyAt time.Time
}

func vmSurface() surface {
	return surface{
		cmdlets: map[string]func(*call) ([]pwsh.Object, error){"Get-VM": getVM},
		classes: map[string]func(*call) []props{
			"Msvm_VirtualSystemManagementService":   func(c *call) []props { return []props{{"Name": "vmms", "SystemName": c.host.Name}} },
			"Msvm_ComputerSystem":                   computerSystems,
			"Msvm_VirtualSystemSettingData":         allSettingData,
			"Msvm_StorageAllocationSettingData":     storageAllocations,
			"Msvm_GuestNetworkAdapterConfiguration": guestNetworks,
			"Msvm_SecuritySettingData": eachVM(func(v *VM) props {
				return props{"InstanceID": instanceID(v) + `\SecuritySettings`, "ShieldingRequested": v.IsShielded, "TpmEnabled": v.HasTPM}
			}),
		},
	}
}

// localVMs returns the VMs that are registered on the caller's host.
func (c *call) localVMs() []*VM {
	return slices.DeleteFunc(slices.Clone(c.VMs), func(v *VM) bool { return v.Host != c.host || v.IsUnregistered })
}

// eachVM is a class that has one instance for each VM on the host whose configuration is readable.
func eachVM(describe func(*VM) props) func(*call) []props {
	return func(c *call) (all []props) {
		for _, v := range c.localVMs() {
			if !v.IsUnreadable {
				all = append(all, describe(v))
			}
		}
		return all
	}
}

func (c *call) isStopped(service string) bool {
	return slices.Contains(c.host.StoppedServices, service)
}

// localVM returns the VM with that VMId if it is on the caller's host.
func (c *call) localVM(id any) (*VM, error) {
	if c.isStopped("vmms") {
		return nil, &pwsh.Error{ID: "ObjectNotFound", Category: "ObjectNotFound", Message: c.host.messages().noService}
	}
	for _, v := range c.localVMs() {
		if strings.EqualFold(v.ID, fmt.Sprint(id)) {
			return v, nil
		}
	}
	return nil, &pwsh.Error{ID: "InvalidParameter", Category: "InvalidArgument", Message: fmt.Sprintf(c.host.messages().noVM, id)}
}

// vm returns the VM of the cmdlet's -VM parameter.
func (c *call) vm() (*VM, error) { return c.localVM(c.object("VM")["Id"]) }

func getVM(c *call) ([]pwsh.Object, error) {
	if c.has("Id") {
		v, err := c.localVM(c.str("Id"))
		if err != nil {
			return nil, err
		}
		return []pwsh.Object{c.vmObject(v)}, nil
	}
	var all []pwsh.Object
	for _, p := range eachVM(func(v *VM) props { return c.vmObject(v).Props })(c) {
		all = append(all, pwsh.Object{Type: "VirtualMachine", Props: p})
	}
	return all, nil
}

func (w *World) vmObject(v *VM) pwsh.Object {
	names := map[int]string{Running: "Running", Off: "Off", Saved: "Saved", Paused: "Paused", Stopping: "Stopping"}
	return pwsh.Object{Type: "VirtualMachine", Props: props{
		"Id": pwsh.GUID(v.ID), "VMId": pwsh.GUID(v.ID), "Name": v.Name, "Notes": v.Notes, "Path": v.Path,
		"State": pwsh.Enum{Name: names[v.State], Value: v.State}, "Generation": v.Generation,
		"ProcessorCount": v.Processors, "MemoryStartup": v.MemoryBytes, "IsClustered": v.IsClustered,
		"ConfigurationLocation": v.Path, "SnapshotFileLocation": v.Path, "SmartPagingFilePath": v.Path,
		"MemoryAssigned": v.assignedBytes(), "MemoryDemand": v.Usage.MemoryDemand,
		"CheckpointType": cmp.Or(v.CheckpointType, "Production"), "ParentSnapshotId": v.currentCheckpointID(),
		"HardDrives": driveObjects(v, "HardDiskDrive", v.Disks), "DVDDrives": driveObjects(v, "DvdDrive", v.DVDs),
		"NetworkAdapters": w.nicObjects(v), "AutomaticStartAction": cmp.Or(v.StartAction, "StartIfRunning"),
	}}
}

func driveObjects(v *VM, typ string, drives []Drive) []pwsh.Object {
	out := make([]pwsh.Object, len(drives))
	for i, d := range drives {
		controller := pwsh.Enum{Name: d.Controller}
		if d.Controller == "SCSI" {
			controller.Value = 1
		}
		out[i] = pwsh.Object{Type: typ, Props: props{"VMId": pwsh.GUID(v.ID), "ControllerType": controller,
			"ControllerNumber": d.Number, "ControllerLocation": d.Location, "Path": d.Path}}
		if typ == "HardDiskDrive" {
			out[i].Props["DiskNumber"], out[i].Props["SupportPersistentReservations"] = nil, d.IsShared
		}
	}
	return out
}

func (w *World) nicObjects(v *VM) []pwsh.Object {
	out := make([]pwsh.Object, len(v.NICs))
	for i, n := range v.NICs {
		out[i] = pwsh.Object{Type: "VMNetworkAdapter", Props: props{"VMId": pwsh.GUID(v.ID), "Name": n.Name,
			"SwitchName": n.Switch, "MacAddress": n.MAC, "IPAddresses": w.GuestAddresses(v, i)}}
	}
	return out
}

// hasContact reports whether the guest's integration services respond.
func (w *World) hasContact(v *VM) bool {
	return v.State == Running && !v.HasNoServices && !w.Now().Before(v.readyAt)
}

// GuestAddresses returns what the guest reports for its NIC with that index. Unless the test has
// chosen addresses, a connected NIC has one from DHCP and a link-local one.
func (w *World) GuestAddresses(v *VM, nic int) []string {
	switch n := v.NICs[nic]; {
	case !w.hasContact(v) || n.Switch == "":
		return []string{}
	case n.Addresses != nil:
		return n.Addresses
	}
	sum := sha256.Sum256(fmt.Append(nil, v.ID, nic))
	return []string{fmt.Sprintf("10.%d.%d.%d", sum[0], sum[1], 1+sum[2]%254), fmt.Sprintf("fe80::215:5dff:fe00:%x", sum[:2])}
}

func instanceID(v *VM) string { return "Microsoft:" + strings.ToUpper(v.ID) }

// Values of HealthState and OperationalStatus.
const (
	healthOK, healthMajorFailure, healthCritical = 5, 20, 25
	statusOK, statusDegraded, statusInService    = 2, 3, 11
	statusMigrating                              = 32774
)

// computerSystems lists the host itself and its VMs.
func computerSystems(c *call) []props {
	all := []props{{"Name": c.host.Name, "ElementName": c.host.Name, "EnabledState": Running, "HealthState": healthOK,
		"OperationalStatus": []int{statusOK}, "ReplicationMode": nil, "ProcessID": nil}}
	for _, v := range c.localVMs() {
		state, status := c.activity(v)
		p := props{"Name": strings.ToUpper(v.ID), "ElementName": v.Name, "EnabledState": state, "HealthState": healthOK,
			"OperationalStatus": status, "ReplicationMode": v.ReplicationMode, "ProcessID": nil}
		if v.State != Off && v.State != Saved {
			p["ProcessID"] = v.processID()
		}
		if v.HasIOError {
			p["HealthState"] = healthMajorFailure
		}
		if v.IsUnreadable {
			p["HealthState"], p["OperationalStatus"] = healthCritical, []int{statusDegraded}
		}
		all = append(all, p)
	}
	return all
}

// activity returns the EnabledState and OperationalStatus of a VM, which show its running job.
func (w *World) activity(v *VM) (state int, status []int) {
	const other, starting = 1, 10
	transitions := map[simapi.Op]int{simapi.OpPowerOn: starting, simapi.OpResume: other, simapi.OpPause: other, simapi.OpSuspend: other}
	operations := map[simapi.Op]int{simapi.OpSnapshot: 32768, simapi.OpRevert: 32769, simapi.OpDeleteSnapshot: 32770,
		simapi.OpMigrate: statusMigrating}
	state, status = v.State, []int{statusOK}
	if v.MigratesTo != nil {
		status = []int{statusInService, statusMigrating}
	}
	for _, j := range w.Jobs {
		if j.VM != v || !j.IsRunning() {
			continue
		}
		state = cmp.Or(transitions[j.Op], state)
		if operation, has := operations[j.Op]; has {
			status = []int{statusInService, operation}
		} else if j.Op == OpMerge {
			status = append(status[:1], 32772)
		}
	}
	return state, status
}

func allSettingData(c *call) []props {
	all := append(eachVM(settingData)(c), checkpointSettings(c)...)
	for _, v := range c.VMs {
		if v.MigratesTo == c.host || v.PlannedOn == c.host {
			planned := settingData(v)
			planned["VirtualSystemType"] = "Microsoft:Hyper-V:System:Planned"
			all = append(all, planned)
		}
	}
	return all
}

func storageAllocations(c *call) []props {
	all := []props{{"InstanceID": `Microsoft:Definition\70BB60D2-A9D3-46AA-B654-3DE53004B4F8\Default`,
		"ResourceSubType": "Microsoft:Hyper-V:Virtual Hard Disk", "HostResource": nil}}
	add := func(v *VM, subType string, drives []Drive) {
		for _, d := range drives {
			if d.Path != "" && !v.IsUnreadable {
				all = append(all, props{"InstanceID": fmt.Sprintf(`%s\%s\%d\%d\L`, instanceID(v), d.Controller, d.Number, d.Location),
					"ResourceSubType": "Microsoft:Hyper-V:" + subType, "HostResource": []string{d.Path}})
			}
		}
	}
	for _, v := range c.localVMs() {
		add(v, "Virtual Hard Disk", v.Disks)
		add(v, "Virtual CD/DVD Disk", v.DVDs)
		for _, cp := range v.Checkpoints {
			add(&VM{ID: cp.ID, Condition: v.Condition}, "Virtual Hard Disk", cp.Disks)
			add(&VM{ID: cp.ID, Condition: v.Condition}, "Virtual CD/DVD Disk", cp.DVDs)
		}
	}
	return all
}

func guestNetworks(c *call) (all []props) {
	for _, v := range c.localVMs() {
		for i := range v.NICs {
			all = append(all, props{"InstanceID": fmt.Sprintf(`Microsoft:GuestNetwork\%s\%d`, strings.ToUpper(v.ID), i), "IPAddresses": c.GuestAddresses(v, i)})
		}
	}
	return all
}

func settingData(v *VM) props {
	id := strings.ToUpper(v.ID)
	return props{"InstanceID": "Microsoft:" + id, "VirtualSystemIdentifier": id, "VirtualSystemType": "Microsoft:Hyper-V:System:Realized",
		"ElementName": v.Name, "Notes": []string{v.Notes}, "BIOSGUID": v.BIOSGUID, "BaseBoardSerialNumber": v.BaseBoardSerialNumber,
		"ConfigurationDataRoot": v.Path}
}

// setNotes counts as the operation mark or unmark if it changes the ownership marker.
func setNotes(c *call, v *VM) error {
	notes := c.str("Notes")
	var op simapi.Op
	if marker := markerLine.FindStringSubmatch(notes); marker == nil {
		op = simapi.OpUnmark
	} else if owner, _ := v.marker(); owner != marker[1] {
		op = simapi.OpMark
	}
	return c.effect(op, func() error {
		v.Notes = notes
		return nil
	})
}
