package hcp

import (
	"encoding/json"
	"time"
)

// EventType names what happened; the list is part of the API.
type EventType string

const (
	EventResourceCreated EventType = "resource.created"
	EventResourceUpdated EventType = "resource.updated"
	EventResourceDeleted EventType = "resource.deleted"
	EventHealthChanged   EventType = "resource.health_changed"
	EventVMStarted       EventType = "vm.started"
	EventVMStopped       EventType = "vm.stopped"
	EventVMFailed        EventType = "vm.failed"
	EventVMUnknown       EventType = "vm.unknown"
	EventVMExpiring      EventType = "vm.expiring" // its expires_at is near; see EventData.At
	EventVMExpired       EventType = "vm.expired"  // it is stopped now, and deleted later unless it is protected
	EventVMBinned        EventType = "vm.binned"   // it is in the recycle bin
	EventVMRestored      EventType = "vm.restored"
	EventVMMigrated      EventType = "vm.migrated"
	EventJobQueued       EventType = "job.queued"
	EventJobStarted      EventType = "job.started"
	EventJobProgress     EventType = "job.progress"
	EventJobSucceeded    EventType = "job.succeeded"
	EventJobFailed       EventType = "job.failed"
	EventJobCancelled    EventType = "job.cancelled"
	EventJobAttention    EventType = "job.needs_attention"
	EventJobAbandoned    EventType = "job.abandoned"
	EventClusterUp       EventType = "cluster.reachable"
	EventClusterDown     EventType = "cluster.unreachable"
	EventClusterChanged  EventType = "cluster.changed"
	EventQuotaExceeded   EventType = "quota.exceeded"
	EventSecurityAlert   EventType = "security.alert"
	// The rule of a hard placement group is broken, and holds again.
	EventPlacementViolation EventType = "placement.violation"
	EventPlacementRestored  EventType = "placement.restored"
	// A field of a VM has begun, or has ceased, to differ from its desired state; see EventData.Drift.
	EventVMDriftDetected EventType = "vm.drift_detected"
	EventVMDriftCleared  EventType = "vm.drift_cleared"
	// The hypervisor no longer has a volume of the VM, or has it again; see EventData.Volume.
	EventVMVolumeMissing EventType = "vm.volume_missing"
	EventVMVolumeFound   EventType = "vm.volume_found"
	// EventClusterOwnerChanged reports a takeover, a failback or a lapsed override.
	EventClusterOwnerChanged EventType = "cluster.owner_changed"
	// EventHostCordoned and EventHostUncordoned have the cluster as their subject; see EventData.Host.
	EventHostCordoned   EventType = "host.cordoned"
	EventHostUncordoned EventType = "host.uncordoned"
	// A VM has moved to another cluster, and an operator has confirmed the move or rolled it back.
	EventVMMoved          EventType = "vm.moved"
	EventVMMoveConfirmed  EventType = "vm.move_confirmed"
	EventVMMoveRolledBack EventType = "vm.move_rolled_back"
	// Drift repair has changed objects at a network or DNS provider, or has found some that the store has no record of.
	EventDriftRepaired EventType = "provider.drift_repaired"
	EventOrphansFound  EventType = "provider.orphans_found"
	// EventProviderHealth has a network or DNS provider as its subject, and its new state as the reason.
	EventProviderHealth EventType = "provider.health_changed"
	// EventUsageReported reports one closed usage interval; see EventData.Usage.
	EventUsageReported EventType = "billing.usage.reported"
	// EventSubscriptionTest is only sent to a subscription that is being tested. It is not stored.
	EventSubscriptionTest EventType = "subscription.test"
)

// Event is one entry of an actor's journal and of the outbox.
type Event struct {
	ID      EventID   `json:"id"`
	Type    EventType `json:"type"`
	Subject string    `json:"subject"`       // LRN
	Actor   string    `json:"actor"`         // who caused it
	Seq     int64     `json:"seq"`           // of the actor; set by the store
	Pos     int64     `json:"pos,omitempty"` // gap-free position; set by the publisher
	N       int64     `json:"-"`             // order of insertion; set where a history is read
	Time    time.Time `json:"time"`
	TraceID string    `json:"trace_id,omitempty"`
	Org     OrgID     `json:"org,omitempty"`     // empty: operators only
	Project ProjectID `json:"project,omitempty"` // empty: operators only
	Owner   string    `json:"owner,omitempty"`
	VM      VMID      `json:"vm,omitempty"`
	Job     JobID     `json:"job,omitempty"`
	Data    EventData `json:"data,omitzero"`
}

// EventData carries enough of the VM that metering derives from events alone.
// It holds nothing a tenant may not see.
type EventData struct {
	Name     string   `json:"name,omitempty"`
	Zone     string   `json:"zone,omitempty"`
	Sizes    *Sizes   `json:"sizes,omitempty"`
	OldState State    `json:"old_state,omitempty"`
	NewState State    `json:"new_state,omitempty"`
	OldPower Power    `json:"old_power,omitempty"`
	NewPower Power    `json:"new_power,omitempty"`
	JobKind  JobKind  `json:"job_kind,omitempty"`
	JobState JobState `json:"job_state,omitempty"`
	Step     string   `json:"step,omitempty"`
	Progress int      `json:"progress,omitempty"`
	Code     Code     `json:"code,omitempty"`
	Reason   string   `json:"reason,omitempty"`
	// OldHealth and NewHealth are set in resource.health_changed.
	OldHealth Health `json:"old_health,omitempty"`
	NewHealth Health `json:"new_health,omitempty"`
	// At is when something will be done: the stop at an expiry, the delete after it or
	// at the end of the recycle bin's time.
	At *time.Time `json:"at,omitempty"`
	// OldNode and NewNode are set in cluster.owner_changed, which only operators see.
	OldNode string `json:"old_node,omitempty"`
	NewNode string `json:"new_node,omitempty"`
	// Host is set in the events of hosts, which only operators see.
	Host string `json:"host,omitempty"`
	// Volume is set in the events about one volume of a VM.
	Volume VolumeID `json:"volume,omitempty"`
	// Message says what happened, for a person.
	Message string `json:"message,omitempty"`
	// Reading is the sample that crossed a threshold.
	Reading *Reading `json:"reading,omitempty"`
	// Quota is what quota.exceeded tells.
	Quota *QuotaShortfall `json:"quota,omitempty"`
	// Spending is set in the events of a budget.
	Spending *Spending `json:"spending,omitempty"`
	// Drift is the difference as it was when it was detected.
	Drift *Drift `json:"drift,omitempty"`
	// Custom is the CloudEvent that a project has published, in the JSON format. HCP does not act on it.
	Custom *json.RawMessage `json:"custom,omitempty"`
	// Labels are those of the resource after the event. The pointer keeps EventData comparable.
	Labels *map[string]string `json:"labels,omitempty"`
	// Metered is the resource's metered state from this event on. It is set if that state, the name or the labels changed.
	Metered *Metered `json:"metered,omitempty"`
	// Usage is the interval that billing.usage.reported reports.
	Usage *UsageInterval `json:"usage,omitempty"`
}

// Reading is the value of a resource's metric beside its threshold.
type Reading struct {
	Resource  string  `json:"resource" doc:"ID of the resource that was measured"`
	Metric    string  `json:"metric" doc:"Name of the metric"`
	Value     float64 `json:"value" doc:"The measured value"`
	Threshold float64 `json:"threshold" doc:"The value that it exceeded"`
}

// WithLabels returns the data with the labels of its resource.
func (d EventData) WithLabels(labels map[string]string) EventData {
	if len(labels) > 0 {
		d.Labels = &labels
	}
	return d
}
