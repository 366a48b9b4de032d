package hcp

import (
	"slices"
	"strconv"
	"time"
)

// DriftPolicy is what HCP does about a field that is not as it was wished.
type DriftPolicy string

const (
	DriftReport DriftPolicy = "report" // say so, and leave it alone
	DriftRevert DriftPolicy = "revert" // make it as wished again
	DriftAccept DriftPolicy = "accept" // take what is there as the wish
)

// DriftPolicies lists them.
func DriftPolicies() []DriftPolicy { return []DriftPolicy{DriftReport, DriftRevert, DriftAccept} }

// Reconcile is the policy of each field that HCP can do something about; the
// others are reported. Disks are never touched.
type Reconcile struct {
	Power DriftPolicy `json:"power,omitempty" enum:"report,revert,accept"` // empty: report
}

// OfPower is the policy of the power.
func (r Reconcile) OfPower() DriftPolicy {
	if r.Power == "" {
		return DriftReport
	}
	return r.Power
}

// Drift is one field that is not as it was wished.
type Drift struct {
	Field    string      `json:"field" enum:"power,vcpus,memory_mib,disk_gib,disks,machine"`
	Desired  string      `json:"desired"`
	Observed string      `json:"observed"`
	Policy   DriftPolicy `json:"policy" enum:"report,revert,accept"`
}

// DriftsPower reports whether the VM at rest has another power than was wished. An
// unknown power is no drift: nobody has seen it.
func (v VM) DriftsPower() bool {
	return v.Lifecycle == LifecycleActive && v.Activity == "" && v.Desired.Power != "" && v.Power != v.Desired.Power &&
		(v.Power == PowerRunning || v.Power == PowerStopped)
}

// Shape is how large the VM's machine is to be, as a list of machines shows it.
type Shape struct {
	VCPUs     int `json:"vcpus"`
	MemoryMiB int `json:"memory_mib"`
	DiskGiB   int `json:"disk_gib"` // of all attached disks
	Disks     int `json:"disks"`
}

// Shape is what the record says.
func (v VM) Shape() Shape {
	disks, gib := v.attached()
	return Shape{v.Flavor.VCPUs, v.Flavor.MemoryMiB, v.Flavor.DiskGiB + gib, disks + 1}
}

// WasShaped is the shape before the last job of HCP's own that changed it.
type WasShaped struct {
	Shape
	Until time.Time `json:"until"`
	After JobID     `json:"after,omitempty"` // the job before that one
}

// shownWithin is how long a hypervisor may list a machine as it was before a change.
const shownWithin = 30 * time.Second

// Drift compares what was wished with what was seen last. While a job has the turn,
// and while the provider is away, there is none to tell.
func (k Known) Drift() []Drift {
	v := k.VM
	if v.Lifecycle != LifecycleActive || v.Activity != "" || !k.Reachable() {
		return nil
	}
	if i := slices.IndexFunc(v.Conditions, func(c Condition) bool { return c.Type == "missing" }); i >= 0 {
		seen := "gone"
		if v.Conditions[i].Reason == "unmarked" {
			seen = "unmarked"
		}
		return []Drift{{Field: "machine", Desired: "present", Observed: seen, Policy: DriftReport}}
	}
	var list []Drift
	if v.DriftsPower() {
		list = append(list, Drift{Field: "power", Desired: string(v.Desired.Power), Observed: string(v.Power), Policy: v.Reconcile.OfPower()})
	}
	o := k.Observed
	if o == nil || o.Missing {
		return list
	}
	return append(list, v.shapeDrift(*o)...)
}

// shapeDrift compares the observed sizes with the desired ones. An observation that predates HCP's
// latest change says nothing about the machine as it is now. For shownWithin after a change, the
// hypervisor may also still list the sizes that the change replaced.
func (v VM) shapeDrift(o Observed) (list []Drift) {
	past := slices.Clone(v.PastShapes)
	if v.Was != nil {
		past = append(past, *v.Was)
	}
	if slices.ContainsFunc(past, func(p WasShaped) bool { return !o.At.After(p.Until) }) {
		return nil
	}
	past = slices.DeleteFunc(past, func(p WasShaped) bool { return o.At.Sub(p.Until) >= shownWithin })
	desired, observed := v.Shape(), Shape{o.VCPUs, o.MemoryMiB, o.DiskGiB, o.Disks}
	if v.Adoption != nil {
		desired.Disks = o.Disks // how many it had is not known
	}
	for i, field := range shapeFields() {
		want, got := desired.values()[i], observed.values()[i]
		isPast := slices.ContainsFunc(past, func(p WasShaped) bool { return p.values()[i] == got })
		if got > 0 && got != want && !isPast {
			list = append(list, Drift{Field: field, Desired: strconv.Itoa(want), Observed: strconv.Itoa(got), Policy: DriftReport})
		}
	}
	return list
}

// shapeFields names the values of a shape, in order.
func shapeFields() []string { return []string{"vcpus", "memory_mib", "disk_gib", "disks"} }

func (s Shape) values() [4]int { return [4]int{s.VCPUs, s.MemoryMiB, s.DiskGiB, s.Disks} }

// MostReverts is how often HCP makes a field as wished within RevertWindow: who
// changes it again and again is told so, and not fought for ever.
const (
	MostReverts  = 3
	RevertWindow = 10 * time.Minute
)

// RevertsSince keeps those reverts that are still counted.
func RevertsSince(reverts []time.Time, now time.Time) []time.Time {
	return slices.DeleteFunc(slices.Clone(reverts), func(t time.Time) bool { return now.Sub(t) >= RevertWindow })
}
