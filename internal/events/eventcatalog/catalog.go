// Package eventcatalog lists every event type with its meaning, audience and data. Event filters are checked against
// it, and docs/events.md is generated from it. Start reading at Types.
package eventcatalog

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Type describes one event type.
type Type struct {
	Name        hcp.EventType
	Description string
	// Tenant is set if events of this type can belong to a project. Otherwise only operators see them.
	Tenant bool
	// Transient is set if the event is never stored, so no filter can select it.
	Transient bool
	// Fields are the JSON names of the hcp.EventData fields that it can have, in addition to ResourceFields.
	Fields []string
}

// ResourceFields are the fields of hcp.EventData that describe the resource, whatever the event's type.
func ResourceFields() []string { return []string{"name", "zone", "sizes", "labels", "metered"} }

// JobFields are the fields of an event about a job.
func JobFields() []string {
	return []string{"job_kind", "job_state", "step", "progress", "code", "reason", "old_state", "new_state"}
}

// Catalog is a list of event types.
type Catalog []Type

// Types returns the built-in event types. kind.Registry.Events adds those of the kinds.
func Types() Catalog {
	state := []string{"old_state", "new_state", "old_power", "new_power", "reason"}
	job := JobFields()
	tenant := func(name hcp.EventType, description string, fields ...string) Type {
		return Type{Name: name, Description: description, Tenant: true, Fields: fields}
	}
	operator := func(name hcp.EventType, description string, fields ...string) Type {
		return Type{Name: name, Description: description, Fields: fields}
	}
	return Catalog{
		tenant(hcp.EventResourceCreated, "A resource was created. For a VM, the request was accepted and its job may still be running.", "new_state", "new_power"),
		tenant(hcp.EventResourceUpdated, "A resource changed.", state...),
		tenant(hcp.EventResourceDeleted, "A resource was deleted.", state...),
		tenant(hcp.EventHealthChanged, "The health of a resource or its reason changed.", "old_health", "new_health", "reason", "message"),
		tenant(hcp.EventVMStarted, "A VM was powered on, through HCP or outside it.", state...),
		tenant(hcp.EventVMStopped, "A VM was powered off, through HCP or outside it.", state...),
		tenant(hcp.EventVMFailed, "A VM entered the error state.", state...),
		tenant(hcp.EventVMUnknown, "The power state of a VM is unknown, because its hypervisor is unreachable or no longer lists it.", state...),
		tenant(hcp.EventVMExpiring, "A VM expires soon.", "at"),
		tenant(hcp.EventVMExpired, "A VM expired. It is stopped now, and deleted later unless it is protected.", "at"),
		tenant(hcp.EventVMBinned, "A VM was moved to the recycle bin.", "at", "job_kind", "job_state", "progress"),
		tenant(hcp.EventVMRestored, "A VM was restored from the recycle bin.", "old_state", "new_state"),
		tenant(hcp.EventVMMigrated, "An operator migrated a VM to another host."),
		tenant(hcp.EventVMMoved, "An operator moved a VM to another hypervisor. The move can still be rolled back."),
		tenant(hcp.EventVMMoveConfirmed, "An operator confirmed the move of a VM."),
		tenant(hcp.EventVMMoveRolledBack, "An operator rolled back the move of a VM. Its disks are as they were before the move."),
		tenant(hcp.EventVMDriftDetected, "A field of a VM began to differ from its desired state.", "drift", "reason"),
		tenant(hcp.EventVMDriftCleared, "A field of a VM matches its desired state again.", "drift", "reason"),
		tenant(hcp.EventVMVolumeMissing, "The hypervisor no longer has a volume of a VM.", "volume"),
		tenant(hcp.EventVMVolumeFound, "The hypervisor has a missing volume of a VM again.", "volume"),
		tenant(hcp.EventJobQueued, "A job waits for an earlier job of the same resource.", job...),
		tenant(hcp.EventJobStarted, "A job started.", job...),
		tenant(hcp.EventJobProgress, "A job reached another step, or began to roll back.", job...),
		tenant(hcp.EventJobSucceeded, "A job succeeded.", job...),
		tenant(hcp.EventJobFailed, "A job failed.", job...),
		tenant(hcp.EventJobCancelled, "A job was canceled.", job...),
		tenant(hcp.EventJobAttention, "A job could not be completed or rolled back, and needs manual intervention.", job...),
		tenant(hcp.EventJobAbandoned, "A job was abandoned, and may have left resources on the hypervisor.", job...),
		tenant(hcp.EventBackupCompleted, "A backup is complete and usable.", job...),
		tenant(hcp.EventBackupFailed, "A backup or its verification failed. The subject is a schedule if that could not start its backup.", job...),
		tenant(hcp.EventQuotaExceeded, "A request or job exceeded a quota.", "code", "quota"),
		tenant(hcp.EventPlacementViolation, "The rule of a hard placement group is violated.", "reason"),
		tenant(hcp.EventPlacementRestored, "The rule of a hard placement group is satisfied again.", "reason"),
		tenant(hcp.EventSpendingReached, "The costs of a month reached a threshold of a budget.", "reason", "spending"),
		tenant(hcp.EventSpendingForecast, "The forecast for a month reached a forecast threshold of a budget.", "reason", "spending"),
		tenant(hcp.EventUsageReported, "A usage interval was closed.", "usage"),
		{Name: hcp.EventSubscriptionTest, Description: "A test notification. It is sent only to the subscription that is being tested.", Tenant: true, Transient: true},
		tenant(hcp.EventCustom,
			"The project published a [custom event](users/events.md#publish-your-own-events). The star stands for its own type.", "custom"),
		operator(hcp.EventClusterUp, "A cluster is reachable again.", "reason"),
		operator(hcp.EventClusterDown, "A cluster is unreachable.", "reason"),
		operator(hcp.EventClusterChanged, "The settings or the condition of a cluster changed.", "reason"),
		operator(hcp.EventClusterOwnerChanged, "Another node took over a cluster, or gave it back.", "old_node", "new_node", "reason"),
		operator(hcp.EventHostCordoned, "A host was cordoned, so it gets no new VMs.", "host", "reason"),
		operator(hcp.EventHostUncordoned, "A host was uncordoned.", "host"),
		operator(hcp.EventDriftRepaired, "Objects at the network, DNS or object storage provider, or the firewall of a VM, "+
			"differed from the database and were repaired. The log names them.", "drift"),
		operator(hcp.EventOrphansFound, "The network, DNS or object storage provider has objects of this installation that the database has no record of. The log names them."),
		operator(hcp.EventProviderHealth, "The health of a network, DNS, object storage or backup provider changed. The reason is healthy, degraded or failing.", "reason"),
		operator(hcp.EventSecurityAlert, "Authentication failed repeatedly, an operator role was granted, break-glass access was activated, "+
			"or the audit log was truncated. See [security alerts](operators/security-alerts.md).", "reason"),
	}
}

// Find returns the type of that name, if a filter can select it.
func (c Catalog) Find(name hcp.EventType) (Type, bool) {
	if IsCustomFilter(name) {
		name = hcp.EventCustom
	}
	i := slices.IndexFunc(c, func(t Type) bool { return t.Name == name && !t.Transient })
	if i < 0 {
		return Type{}, false
	}
	return c[i], true
}
