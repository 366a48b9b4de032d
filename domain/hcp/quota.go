package hcp

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
)

// Resource is something a quota counts.
type Resource string

const (
	ResourceVMs       Resource = "vms"
	ResourceVCPUs     Resource = "vcpus"
	ResourceMemoryMiB Resource = "memory_mib"
	// ResourceStorageGiB is the disks of VMs, whether they run or not, and their data
	// volumes, also those that outlive their VM.
	ResourceStorageGiB Resource = "storage_gib"
	ResourceSnapshots  Resource = "snapshots"
	// ResourceRunningVMs counts a VM from the accept of what starts it until its
	// hypervisor has shown it off.
	ResourceRunningVMs Resource = "running_vms"
	// ResourceGPUs counts the passthrough devices of VMs, whether they run or not.
	ResourceGPUs Resource = "gpus"
)

// QuotaResources lists what is counted, in display order.
func QuotaResources() []Resource {
	return []Resource{ResourceVMs, ResourceVCPUs, ResourceMemoryMiB, ResourceStorageGiB, ResourceSnapshots, ResourceRunningVMs, ResourceGPUs}
}

// QuotaScope is one of the three levels that a hold counts against together.
type QuotaScope string

const (
	QuotaOrg     QuotaScope = "org"
	QuotaProject QuotaScope = "project"
	QuotaUser    QuotaScope = "user" // a user within one project
)

// QuotaSubject is one counter: an org, a project, or a user in a project.
type QuotaSubject struct {
	Scope QuotaScope `json:"scope"`
	ID    string     `json:"id"` // org id, project id, or project id "/" subject
}

// Limit is a count or unlimited. In JSON it is a number or the word "unlimited";
// null is refused, and 0 means none at all.
type Limit struct {
	Unlimited bool
	Max       int64
}

func LimitOf(n int64) Limit { return Limit{Max: n} }

// NoLimit is what a new subject has.
func NoLimit() Limit { return Limit{Unlimited: true} }

func (l Limit) String() string {
	if l.Unlimited {
		return "unlimited"
	}
	return strconv.FormatInt(l.Max, 10)
}

func (l Limit) MarshalJSON() ([]byte, error) {
	if l.Unlimited {
		return []byte(`"unlimited"`), nil
	}
	return []byte(strconv.FormatInt(l.Max, 10)), nil
}

func (l *Limit) UnmarshalJSON(b []byte) error {
	if bytes.Equal(b, []byte(`"unlimited"`)) {
		*l = NoLimit()
		return nil
	}
	var n int64
	if bytes.Equal(b, []byte("null")) || json.Unmarshal(b, &n) != nil || n < 0 {
		return fmt.Errorf(`a limit must be a non-negative integer or "unlimited"`)
	}
	*l = LimitOf(n)
	return nil
}

// Allows reports whether used+more stays within the limit.
func (l Limit) Allows(used, more int64) bool { return l.Unlimited || used+more <= l.Max }

// QuotaLine is one resource of one subject.
type QuotaLine struct {
	Resource Resource `json:"resource"`
	Limit    Limit    `json:"limit"`
	Used     int64    `json:"used"`
}

// HoldsOf is what a VM of these sizes counts as while it is off.
func HoldsOf(f FlavorPin) map[Resource]int64 {
	holds := map[Resource]int64{ResourceVMs: 1, ResourceVCPUs: int64(f.VCPUs), ResourceMemoryMiB: int64(f.MemoryMiB), ResourceStorageGiB: int64(f.DiskGiB)}
	if f.GPUs > 0 {
		holds[ResourceGPUs] = int64(f.GPUs)
	}
	return holds
}

// Holds is what the VM counts as now.
func (v VM) Holds() map[Resource]int64 {
	holds := HoldsOf(v.Held())
	holds[ResourceStorageGiB] += int64(v.VolumeGiB())
	if v.Runs {
		holds[ResourceRunningVMs] = 1
	}
	if n := len(v.Snapshots); n > 0 {
		holds[ResourceSnapshots] = int64(n)
	}
	return holds
}

// SubjectsOf are the three counters a VM counts against: all together or none.
func SubjectsOf(org OrgID, project ProjectID, owner string) []QuotaSubject {
	project = project.Tenant()
	return []QuotaSubject{{QuotaOrg, string(org)}, {QuotaProject, string(project)}, {QuotaUser, string(project) + "/" + owner}}
}

// QuotaShortfall says which limit was in the way, and by how much.
type QuotaShortfall struct {
	Scope     QuotaScope `json:"scope"`
	Resource  Resource   `json:"resource"`
	Limit     Limit      `json:"limit"`
	Used      int64      `json:"used"`
	Requested int64      `json:"requested"`
}

// ShortfallOf finds it in an error; nil: the quota was not in the way. The error
// may have travelled between nodes, as JSON.
func ShortfallOf(e *Error) *QuotaShortfall {
	if e == nil || e.Code != CodeQuotaExceeded {
		return nil
	}
	var q QuotaShortfall
	if b, err := json.Marshal(e.Details); err != nil || json.Unmarshal(b, &q) != nil {
		return nil
	}
	return &q
}

// QuotaRefusal is the error of a hold that does not fit.
func QuotaRefusal(s QuotaSubject, r Resource, limit Limit, used, requested int64) *Error {
	e := Errorf(CodeQuotaExceeded, "quota_exceeded", "%s quota exceeded for %s: %d of %s used, %d requested", s.Scope, r, used, limit, requested)
	e.Details = map[string]any{"scope": string(s.Scope), "resource": string(r), "limit": limit, "used": used, "requested": requested}
	return e
}
