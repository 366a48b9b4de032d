package vsphere

import (
	"iter"
	"reflect"
	"slices"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var (
	hostGone   = hcp.Errorf(hcp.CodeNoCapacity, "host_gone", "the host selected for the VM is currently unavailable")
	noSnapshot = hcp.Errorf(hcp.CodeConflict, "no_snapshot", "the hypervisor cannot create this kind of snapshot of the VM")
	// hostFault and storageFault stand for errors that faultError completes with their cause.
	hostFault    = drivers.HostUnreachable("", nil)
	storageFault = drivers.StorageOffline("", "", nil)
)

// knownFaults maps the faults of calls and tasks to errors. A fault that is not listed has
// the meaning of its nearest listed base type.
var knownFaults = map[string]*hcp.Error{
	"TaskInProgress": busy, "ConcurrentAccess": busy, "ResourceInUse": busy, "FileLocked": busy, "MethodDisabled": busy,
	"VmPowerOnDisabled": busy, "SnapshotLocked": busy, "CustomizationPending": busy, "VAppOperationInProgress": busy,
	"DisallowedChangeByService": busy, "TooManyConcurrentNativeClones": busy, "ToolsInstallationInProgress": busy,

	"ManagedObjectNotFound": hcp.NotFound("VM on the hypervisor"), "NotFound": hcp.NotFound("object"), "FileNotFound": hcp.NotFound("file"),
	"DuplicateName": exists, "AlreadyExists": exists, "FileAlreadyExists": exists,

	"NotAuthenticated": authFailed, "InvalidLogin": authFailed,
	"SecurityError": forbidden, "RestrictedByAdministrator": forbidden, "LicenseRestricted": forbidden,

	"InsufficientResourcesFault": noRoom, "InsufficientStorageIops": noRoom, "NoDiskSpace": noRoom, "NotEnoughLicenses": noRoom,
	"NotEnoughCpus": noRoom, "NoCompatibleHost": noRoom, "NoCompatibleDatastore": noRoom, "NoActiveHostInCluster": noRoom,
	"NoCompatibleHardAffinityHost": noRoom, "NoCompatibleSoftAffinityHost": noRoom, "RuleViolation": noRoom,
	"VmHostAffinityRuleViolation": noRoom, "GenericDrsFault": noRoom, "StorageDrsUnableToMoveFiles": noRoom,
	"DatastoreNotWritableOnHost": noRoom, "InvalidDatastoreState": noRoom,
	"InvalidHostState": hostGone, "QuarantineModeFault": hostGone, "DisallowedOperationOnFailoverHost": hostGone,

	"InvalidArgument": refused, "InvalidName": refused, "InvalidDatastore": refused, "InvalidFolder": refused, "VmConfigFault": refused,
	"VAppConfigFault": refused, "CustomizationFault": refused, "MigrationFault": refused, "OvfFault": refused,
	"FileTooLarge": refused, "FileNameTooLong": refused, "VmValidateMaxDevice": refused,

	"CpuHotPlugNotSupported": notStopped, "MemoryHotPlugNotSupported": notStopped, "DeviceHotPlugNotSupported": notStopped,
	"NotSupported": unsupported, "MethodNotFound": unsupported, "NotImplemented": unsupported,
	"ToolsUnavailable": noTools, "GuestOperationsUnavailable": noTools,
	"InvalidState": wrongState, "QuestionPending": question,
	"SnapshotFault":         noSnapshot,
	"TooManySnapshotLevels": hcp.Errorf(hcp.CodeConflict, noSnapshot.Reason, "the VM has too many snapshots").WithHint("delete a snapshot first"),

	"HostCommunication": hostFault, "HostConnectFault": hostFault, "InvalidHostConnectionState": hostFault,
	"InaccessibleDatastore": storageFault, "NoConnectedDatastore": storageFault, "CannotAccessVmConfig": storageFault,
	"Timedout": unknown, "RequestCanceled": unknown,
}

// lineage yields the name of a fault's type and those of its base types. govmomi embeds
// the base type as the first field.
func lineage(f types.BaseMethodFault) iter.Seq[string] {
	return func(yield func(string) bool) {
		t := reflect.TypeOf(f).Elem()
		for yield(t.Name()) && t.NumField() > 0 && t.Field(0).Anonymous {
			t = t.Field(0).Type
		}
	}
}

// isA reports whether a fault is of one of the types, or of a subtype.
func isA(f types.BaseMethodFault, kinds ...string) bool {
	return slices.ContainsFunc(slices.Collect(lineage(f)), func(kind string) bool { return slices.Contains(kinds, kind) })
}

// meaning returns the entry of knownFaults that applies to a fault.
func meaning(f types.BaseMethodFault) *hcp.Error {
	for kind := range lineage(f) {
		if e, isKnown := knownFaults[kind]; isKnown {
			return e
		}
	}
	return hcp.Errorf(hcp.CodeInternal, "hypervisor_error", "the hypervisor reported an internal error")
}

// faultError returns the error for a fault. One that concerns a single host or datastore
// is marked as local.
func faultError(f types.BaseMethodFault, cause error) *hcp.Error {
	name := "(not named by vCenter)"
	switch e := meaning(f); e {
	case hostFault:
		return drivers.HostUnreachable(name, cause)
	case storageFault:
		if ds, isNamed := f.(types.BaseInvalidDatastore); isNamed && ds.GetInvalidDatastore().Name != "" {
			name = ds.GetInvalidDatastore().Name
		}
		return drivers.StorageOffline(name, "", cause)
	default:
		return e.WithCause(cause)
	}
}

// wasAlready reports whether a power operation failed because the VM was in that state already.
func wasAlready(f types.BaseMethodFault, state types.VirtualMachinePowerState) bool {
	p, is := f.(*types.InvalidPowerState)
	return is && p.ExistingState == state
}
