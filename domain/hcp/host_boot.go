package hcp

import "time"

// HostBoot identifies one boot of a hypervisor host. A driver sets the field that it can
// prove, and the zero value means that it cannot tell.
type HostBoot struct {
	// ID changes when, and only when, the host boots.
	ID string `json:"id,omitempty"`
	// At is when the host booted. It may be derived from the uptime, so two readings of
	// one boot can differ by a few seconds.
	At time.Time `json:"at,omitzero"`
}

// hostBootJitter is how far two readings of HostBoot.At may be apart for the same boot.
const hostBootJitter = time.Minute

// Follows reports whether b is provably a later boot of the same host than earlier.
func (b HostBoot) Follows(earlier HostBoot) bool {
	if b.ID != "" && earlier.ID != "" {
		return b.ID != earlier.ID
	}
	return !earlier.At.IsZero() && b.At.After(earlier.At.Add(hostBootJitter))
}

// LastRun is the host and the host's boot on which a VM was last seen running. The zero value
// means that a host reboot cannot explain why the VM is off.
type LastRun struct {
	Host string   `json:"host,omitempty"`
	Boot HostBoot `json:"boot,omitzero"`
	// Interrupted is set once the VM has been seen off on a later boot of that host, or with Crashed.
	Interrupted bool `json:"interrupted,omitempty"`
	// Crashed says that the VM's own process failed, and not its host.
	Crashed bool `json:"crashed,omitempty"`
}

// Trigger is the JobParams.Trigger of the start that follows an interruption.
func (r LastRun) Trigger() string {
	if r.Crashed {
		return JobTriggerCrash
	}
	return JobTriggerHostReboot
}

// WantsAutoRestart reports whether HCP restarts the VM if a crash or a reboot of its host stops it.
func (v VM) WantsAutoRestart() bool {
	return v.AutoRestart && v.Lifecycle == LifecycleActive && v.Desired.Power == PowerRunning
}

// JobTriggerHostReboot is the JobParams.Trigger of a start that follows a reboot of the VM's host.
const JobTriggerHostReboot = "host_reboot"

// JobTriggerCrash is the JobParams.Trigger of a start that follows a crash of the VM.
const JobTriggerCrash = "crash"

// IsAutoRestart reports whether HCP started the job because of the VM's setting auto_restart.
func (j Job) IsAutoRestart() bool {
	return j.Params.Trigger == JobTriggerHostReboot || j.Params.Trigger == JobTriggerCrash
}
