package hcp

import (
	"cmp"
	"slices"
)

// Health says whether a resource does its job. It is derived when the resource is read, and never stored.
type Health string

// The values of Health.
const (
	HealthOK       Health = "ok"
	HealthDegraded Health = "degraded" // It works, but something is wrong.
	HealthUnknown  Health = "unknown"  // HCP cannot tell, or the resource is being created or deleted.
	HealthFailing  Health = "failing"  // It does not do its job.
)

// Healths lists the values from the best to the worst. Unknown is worse than degraded, which claims that the resource works.
func Healths() []Health { return []Health{HealthOK, HealthDegraded, HealthUnknown, HealthFailing} }

// Compare returns a positive number if h is worse than other.
func (h Health) Compare(other Health) int {
	return cmp.Compare(slices.Index(Healths(), h), slices.Index(Healths(), other))
}

// Assessment is a Health with its cause, which is empty for HealthOK.
type Assessment struct {
	Health Health
	// Reason is the type of a condition, or a word for the state.
	Reason, Message string
}

// IsTransient reports whether the health is unknown only because the resource is being created or deleted.
func (a Assessment) IsTransient() bool {
	return a.Health == HealthUnknown && slices.Contains([]string{"creating", "deleting", "deleted"}, a.Reason)
}

// Or returns the worse of two assessments, and a if they are equally bad. Nothing replaces a transient one.
func (a Assessment) Or(other Assessment) Assessment {
	if !a.IsTransient() && other.Health.Compare(a.Health) > 0 {
		return other
	}
	return a
}

// With returns the assessment of a resource that also has the conditions.
func (a Assessment) With(conditions ...Condition) Assessment {
	for _, c := range conditions {
		a = a.Or(Assessment{c.Health(), c.Type, c.Message})
	}
	return a
}

// Types of conditions that resources of any kind can have.
const (
	// ConditionUnobserved says that HCP cannot check the resource. Its other conditions may be outdated.
	ConditionUnobserved = "unobserved"
	// ConditionNotEvaluated says that a check which decides the resource's health has no result.
	ConditionNotEvaluated = "not_evaluated"
	// ConditionDependencyFailing says that what the resource belongs to is failing.
	ConditionDependencyFailing = "dependency_failing"
)

// Health returns what a condition means for its resource. A type that is not listed here makes it degraded, so that no
// condition is ever overlooked.
func (c Condition) Health() Health {
	switch c.Type {
	case "in_progress", "nodes_outdated", "restart_pending", "rolled_back", ConditionTPMNotIncluded:
		return HealthOK
	case ConditionUnobserved, "nodes_unknown", "replicas_unknown", ConditionNotEvaluated:
		return HealthUnknown
	case ConditionDependencyFailing, "missing", "expired", "not_serving", "unusable", "undelivered", "cannot_run", // several kinds
		ConditionCrashed, ConditionHAError, ConditionIOError, ConditionRestoreIncomplete, "host_reboot", // VMs
		"no_primary", "read_only", "commits_waiting", "failover_blocked", // databases
		"not_connected", "no_next_hop", "no_healthy_member", "unhealthy", "bucket_unreadable", "no_certificate", // networking
		"files_lost", "export_down", "not_restorable", "public_url_failing":
		return HealthFailing
	case "waf_failed":
		if c.Reason == "requests_refused" {
			return HealthFailing
		}
	case ConditionGuestPanicked:
		if c.Reason == ReasonPanicsRepeatedly {
			return HealthFailing
		}
	}
	return HealthDegraded
}

func inTransit(state string) Assessment {
	return Assessment{Health: HealthUnknown, Reason: state, Message: "its state is " + state}
}

// failedJob is the assessment of a resource in the state error.
func failedJob(health Health, last *LastJob) Assessment {
	a := Assessment{Health: health, Reason: "job_failed", Message: "its last job has failed"}
	if last != nil && last.Error != nil {
		a.Message += ": " + last.Error.Message
	}
	return a
}

// Assess derives the health of a resource of a registered kind.
func (r ResourceView) Assess() Assessment {
	a := Assessment{Health: HealthOK}
	switch {
	case r.State == ResourceCreating, r.State == ResourceDeleting, r.State == ResourceDeleted:
		return inTransit(string(r.State))
	case r.State == ResourceError && r.ObservedGeneration == 0: // Its create has failed.
		return failedJob(HealthFailing, r.LastJob)
	}
	a = a.With(r.Conditions...)
	if len(r.Withheld) > 0 {
		a = a.With(Condition{Type: "permissions_withheld", Message: "some of its permissions are not in force since a restore of HCP's database"})
	}
	if r.State == ResourceError {
		a = a.Or(failedJob(HealthDegraded, r.LastJob))
	}
	return a
}

// Assessment returns the health that a response has. It is zero if the response is not that of a get or a list.
func (r ResourceView) Assessment() Assessment {
	return Assessment{cmp.Or(r.OverallHealth, r.Health), r.HealthReason, r.HealthMessage}
}

var unreachable = Assessment{HealthUnknown, "unreachable", "HCP cannot reach its hypervisor"}

// assess derives the health of a VM from the rest of its view. A VM that is stopped on purpose is ok.
func (k Known) assess(v *VMView) Assessment {
	a := Assessment{Health: HealthOK}
	switch v.Lifecycle {
	case LifecycleCreating, LifecycleDeleting, LifecycleDeleted:
		return inTransit(string(v.Lifecycle))
	case LifecycleError:
		a = failedJob(HealthFailing, v.LastJob)
	}
	a = a.With(v.Conditions...)
	for _, d := range v.Drift {
		drift := Assessment{HealthDegraded, "drift", "its " + d.Field + " is " + d.Observed + " instead of " + d.Desired}
		if d.Field == "power" && v.Desired.Power == PowerRunning {
			drift.Health = HealthFailing
		}
		a = a.Or(drift)
	}
	for _, volume := range v.Volumes {
		if volume.State == VolumeMissing {
			a = a.Or(Assessment{HealthDegraded, "volume_missing", "the hypervisor no longer has its volume " + volume.Name})
		}
	}
	switch {
	case !k.Reachable():
		return a.Or(unreachable)
	case v.Activity != "":
	case v.Power == PowerPaused, v.Power == PowerSuspended: // HCP asks for neither. A hypervisor also pauses a VM that it cannot run.
		return a.Or(Assessment{HealthFailing, string(v.Power), "the hypervisor reports it as " + string(v.Power)})
	case v.Power == PowerUnknown:
		return a.Or(Assessment{HealthUnknown, "power_unknown", "HCP does not know whether it is running"})
	}
	return a
}

// Assessment returns the health that the view has.
func (v VMView) Assessment() Assessment { return Assessment{v.Health, v.HealthReason, v.HealthMessage} }

func (v *VMView) setHealth(a Assessment) {
	v.Health, v.HealthReason, v.HealthMessage = a.Health, a.Reason, a.Message
}

// AddConditions adds those that are not stored with the VM, and lets its health follow.
func (v *VMView) AddConditions(conditions ...Condition) {
	v.Conditions = append(slices.Clip(v.Conditions), conditions...)
	v.setHealth(v.Assessment().With(conditions...))
}

// Assessment returns the health that the view has.
func (v VolumeView) Assessment() Assessment {
	return Assessment{v.Health, v.HealthReason, v.HealthMessage}
}

// SetHealth derives the health of a volume from its state. other is what else is known of it, and may be zero.
func (v *VolumeView) SetHealth(other Assessment) {
	a := Assessment{Health: HealthOK}
	switch v.State {
	case VolumeCreating, VolumeState(ResourceDeleting):
		a = inTransit(string(v.State))
	case VolumeMissing:
		a = Assessment{HealthFailing, "missing", "the hypervisor no longer has the volume"}
	case VolumeUnknown:
		a = Assessment{HealthUnknown, "attachment_unknown", "HCP does not know whether the volume is attached"}
	}
	a = a.Or(other)
	v.Health, v.HealthReason, v.HealthMessage = a.Health, a.Reason, a.Message
}
