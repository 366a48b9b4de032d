package hcp

import (
	"cmp"
	"slices"
	"time"
)

// PlaceRequest is what a create needs of a cluster.
type PlaceRequest struct {
	Zone     ZoneID
	Sizes    Sizes
	GPUs     int // from Candidate.FreeGPUs, all on one host
	Image    Image
	AnyImage bool // no image is asked for: Image is empty
	Requires []Capability
	Labels   map[string]string // what the place must bear
	Networks []string          // by name
	// Group is the placement group of the VM, nil: none, and Members who is in it now.
	Group   *GroupPin
	Members []GroupMember
}

// Candidate is one cluster of a zone as the read model knows it.
type Candidate struct {
	Cluster   ClusterID
	Name      string
	Zone      Zone
	Member    ZoneCluster
	Reachable bool
	// Maintenance takes no new VM.
	Maintenance bool
	// Frozen takes none either: an operator holds its work back.
	Frozen       bool
	Capabilities Capabilities
	Limit        Sizes // capacity x ratio - what is used by machines that are not ours
	Claimed      Sizes
	Hosts        []Host
	ImageHosts   map[string][]string // as in ClusterInfo
	NetworkGaps  NetworkGaps         // as in ClusterInfo
	Networks     map[string]Network  // of its zone that the cluster has, by name
	// FreeGPUs are the devices of the requested pool that a new VM can take, by host.
	FreeGPUs map[string][]string
	// Seat is where Place put a VM of a group or with GPUs; the zero value leaves the host to the cluster.
	Seat Seat
}

// Free is what the candidate still has to give.
func (c Candidate) Free() Sizes { return c.Limit.Minus(c.Claimed) }

// Rejection says why a candidate was not taken. Operators see the cluster;
// tenants see the reason and the count.
type Rejection struct {
	Cluster ClusterID
	Zone    string
	Reason  string // maintenance, frozen, no_artefact, capability, network, labels, no_gpu, unreachable, no_room, or a GroupRule
	// Short is the requested amount of each resource that the candidate lacks. Only no_room sets it.
	Short Sizes
	// Lacks is the first required capability that the cluster does not have.
	Lacks Capability
}

// filters run in this order; the first that refuses gives the reason.
var filters = []struct {
	reason string
	keeps  func(PlaceRequest, Candidate) bool
}{
	{string(RuleZoneAntiAffinity), PlaceRequest.zoneTakesMore},
	{"maintenance", PlaceRequest.isInService},
	{"frozen", func(_ PlaceRequest, c Candidate) bool { return !c.Frozen }},
	{"no_artefact", PlaceRequest.hasImage},
	{"capability", PlaceRequest.isMet},
	{"network", func(r PlaceRequest, c Candidate) bool {
		return !slices.ContainsFunc(r.Networks, func(n string) bool { return c.Networks[n].On[c.Cluster] == "" }) &&
			c.hasHost(func(h Host) bool { return r.canRun(c, h) })
	}},
	{"labels", func(r PlaceRequest, c Candidate) bool {
		for k, v := range r.Labels {
			if have, has := c.Member.Labels[k]; !has || have != v {
				return false
			}
		}
		return true
	}},
	{ReasonNoGPU, PlaceRequest.findsGPUs},
	{"unreachable", PlaceRequest.isReachable},
	{"no_room", func(r PlaceRequest, c Candidate) bool { return r.Sizes.Fits(c.Free()) && !r.exceedsEveryHost(c) }},
}

// exceedsEveryHost reports whether the VM has more memory than any host could give were it
// empty. Of one that does not answer nobody knows.
func (r PlaceRequest) exceedsEveryHost(c Candidate) bool {
	return !c.hasHost(func(h Host) bool {
		return r.isEligible(c, h) && (!h.Reachable || r.Sizes.MemoryMiB <= LimitOfCluster(h.Capacity, Sizes{}, c.Member).MemoryMiB)
	})
}

// roomOn is what a host of the candidate had to give at the last probe.
func (c Candidate) roomOn(h Host) Sizes {
	return LimitOfCluster(h.Capacity, h.Capacity.Minus(h.Free), c.Member)
}

func (r PlaceRequest) hasImage(c Candidate) bool {
	return r.AnyImage || r.Image.Artefacts[c.Cluster] != "" && c.hasHost(func(h Host) bool { return r.canClone(c, h) })
}

func (r PlaceRequest) isMet(c Candidate) bool { return r.lacking(c) == "" }

// Suits reports whether the image could run there, were there room.
func (r PlaceRequest) Suits(c Candidate) bool { return r.hasImage(c) && r.isMet(c) }

// Place ranks the candidates that can take the request, best first, and says of
// each other why not. Best is what the VM's group prefers, then the largest share of
// free memory times weight; ties go by cluster id, so that the answer is the same everywhere.
func Place(r PlaceRequest, candidates []Candidate) (ranked []Candidate, rejected []Rejection) {
candidate:
	for _, c := range candidates {
		for _, f := range filters {
			if !f.keeps(r, c) {
				rejection := Rejection{Cluster: c.Cluster, Zone: c.Zone.Name, Reason: f.reason}
				if f.reason == "no_room" {
					rejection.Short = r.shortage(c)
				}
				if f.reason == "capability" {
					rejection.Lacks = r.lacking(c)
				}
				rejected = append(rejected, rejection)
				continue candidate
			}
		}
		var why string
		if c.Seat, why = r.seatOn(c); why != "" {
			rejected = append(rejected, Rejection{Cluster: c.Cluster, Zone: c.Zone.Name, Reason: why})
			continue
		}
		ranked = append(ranked, c)
	}
	slices.SortStableFunc(ranked, func(a, b Candidate) int {
		return cmp.Or(cmp.Compare(r.ZoneCrowd(a.Zone.ID), r.ZoneCrowd(b.Zone.ID)), r.Group.compare(a.Seat, b.Seat),
			cmp.Compare(score(b), score(a)), cmp.Compare(a.Cluster, b.Cluster))
	})
	return ranked, rejected
}

func score(c Candidate) float64 {
	weight := float64(max(c.Member.Weight, 1))
	if c.Limit.MemoryMiB <= 0 {
		return 0
	}
	return weight * float64(c.Free().MemoryMiB) / float64(c.Limit.MemoryMiB)
}

// lookAgainAfter is when a create may find that a cluster answers that did not: those that
// are away are asked each second.
const lookAgainAfter = 2 * time.Second

// PlaceRefusal turns rejections into the tenant's error. A capability that no
// cluster of the zone has is FEATURE_NOT_SUPPORTED: waiting does not help. Where one that
// does not answer might have taken the VM, nobody knows whether there is room: that is
// UNAVAILABLE, and callers try again.
func PlaceRefusal(rejected []Rejection) *Error {
	counts := map[string]int{}
	for _, r := range rejected {
		counts[r.Reason]++
	}
	total := len(rejected)
	var e *Error
	switch {
	case total == 0:
		e = Errorf(CodeNoCapacity, "empty_zone", "the zone has no clusters").WithHint("choose another zone, or ask the operator")
	case counts["capability"] == total:
		e = Errorf(CodeFeatureNotSupported, "capability", "%s", noCapabilityMessage(rejected)).
			WithHint("choose another zone, or check the zone's capabilities")
	case counts["labels"] > 0 && counts["labels"]+counts["no_artefact"]+counts["capability"] == total:
		e = Errorf(CodeFeatureNotSupported, "labels", "no cluster in the zone matches the requested placement labels").WithHint("check the zone's placement labels")
	case counts["network"] > 0 && counts["network"]+counts["labels"]+counts["no_artefact"]+counts["capability"] == total:
		e = Errorf(CodeFeatureNotSupported, "network", "no cluster in the zone has all the requested networks").WithHint("check the zone's networks")
	case counts["no_artefact"]+counts["capability"] == total:
		e = Errorf(CodeFeatureNotSupported, "no_artefact", "the image is not available in this zone").WithHint("choose another zone or image")
	case counts["unreachable"] > 0:
		e = Errorf(CodeUnavailable, ReasonZoneAway, "a hypervisor in the zone is unreachable, and no other can host the VM").
			WithHint("try again later, or choose another zone").WithRetryAfter(lookAgainAfter)
	default:
		reason := "no_room"
		for r, n := range counts {
			if n == total {
				reason = r // one cause for all: maintenance, frozen
			}
		}
		if counts[ReasonNoGPU] > 0 && counts["no_room"] == 0 {
			reason = ReasonNoGPU
		}
		for _, rule := range GroupRules() {
			if counts[string(rule)] > 0 {
				reason = string(rule) // it would have had room but for its group
			}
		}
		e = Errorf(CodeNoCapacity, reason, "%s", noCapacityMessage(reason, rejected))
	}
	if total > 0 {
		e.Details = map[string]any{"reasons": counts}
	}
	return e
}

// LimitOfCluster is what HCP may claim: capacity x ratio - use by machines that are not ours.
func LimitOfCluster(capacity, foreign Sizes, m ZoneCluster) Sizes {
	ratio := func(n int64, r float64) int64 {
		if r <= 0 {
			r = 1
		}
		return int64(float64(n) * r)
	}
	return Sizes{ratio(capacity.VCPUs, m.CPURatio), ratio(capacity.MemoryMiB, m.MemoryRatio), capacity.DiskGiB}.Minus(foreign)
}
