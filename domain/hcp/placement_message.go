package hcp

import (
	"fmt"
	"slices"
	"strings"
)

// shortage returns the requested amount of each resource that the candidate has too little of.
func (r PlaceRequest) shortage(c Candidate) Sizes {
	var short Sizes
	free := c.Free()
	if r.Sizes.VCPUs > free.VCPUs {
		short.VCPUs = r.Sizes.VCPUs
	}
	if r.Sizes.MemoryMiB > free.MemoryMiB || r.exceedsEveryHost(c) {
		short.MemoryMiB = r.Sizes.MemoryMiB
	}
	if r.Sizes.DiskGiB > free.DiskGiB {
		short.DiskGiB = r.Sizes.DiskGiB
	}
	return short
}

// lacking returns the first required capability that the candidate does not have, or "".
func (r PlaceRequest) lacking(c Candidate) Capability {
	for _, need := range r.Requires {
		if !c.Capabilities.Has(need) {
			return need
		}
	}
	if r.GPUs > 0 && !c.Capabilities.Has(CapGPU) {
		return CapGPU
	}
	return ""
}

// noCapabilityMessage tells a tenant what the clusters lack.
func noCapabilityMessage(rejected []Rejection) string {
	var lacks []string
	for _, r := range rejected {
		lacks = append(lacks, string(r.Lacks))
	}
	slices.Sort(lacks)
	return "no cluster in the zone has the capabilities that the image or request requires (missing: " + strings.Join(slices.Compact(lacks), ", ") + ")"
}

// noCapacityMessage explains a NO_CAPACITY reason to a tenant. It may name the zone and the
// requested amounts, but not clusters or free capacity, which only operators may read.
func noCapacityMessage(reason string, rejected []Rejection) string {
	where := "any eligible zone"
	zone := rejected[0].Zone
	if zone != "" && !slices.ContainsFunc(rejected, func(r Rejection) bool { return r.Zone != zone }) {
		where = fmt.Sprintf("zone %q", zone)
	}
	prefix := "cannot place the VM in " + where + ": "
	switch reason {
	case "maintenance":
		return prefix + "all clusters are in maintenance mode"
	case "frozen":
		return prefix + "the operator has frozen all clusters"
	case ReasonNoGPU:
		return prefix + "no available host has enough free GPUs in the flavor's pool"
	case string(RuleAntiAffinity):
		return prefix + "no available host satisfies the placement group's anti-affinity rule"
	case string(RuleZoneAntiAffinity):
		return prefix + "the placement group has reached its limit of VMs per zone"
	case string(RuleAffinity):
		return prefix + "no available host satisfies the placement group's affinity rule"
	}
	if short := describeShortage(rejected); short != "" {
		return prefix + short
	}
	return prefix + "no available cluster has enough free capacity"
}

// describeShortage lists each resource that at least one candidate has too little of.
func describeShortage(rejected []Rejection) string {
	var short Sizes
	for _, r := range rejected {
		short = Sizes{max(short.VCPUs, r.Short.VCPUs), max(short.MemoryMiB, r.Short.MemoryMiB), max(short.DiskGiB, r.Short.DiskGiB)}
	}
	var parts []string
	if short.VCPUs > 0 {
		parts = append(parts, fmt.Sprintf("insufficient vCPUs (%d requested)", short.VCPUs))
	}
	if short.MemoryMiB > 0 {
		parts = append(parts, fmt.Sprintf("insufficient memory (%d MiB requested)", short.MemoryMiB))
	}
	if short.DiskGiB > 0 {
		parts = append(parts, fmt.Sprintf("insufficient disk space (%d GiB requested)", short.DiskGiB))
	}
	return strings.Join(parts, ", ")
}
