package hcp

import "maps"

// Forecast is what creates of one kind would come to.
type Forecast struct {
	Fits int               // how many find a place
	On   map[ClusterID]int // where they would go
	// Rejected says why one more would not fit; empty when as many fit as were asked for.
	Rejected []Rejection
}

// Foresee places up to n VMs of one kind, one after the other, as their creates would.
func Foresee(r PlaceRequest, candidates []Candidate, n int) Forecast {
	f := Forecast{On: map[ClusterID]int{}}
	candidates = append([]Candidate(nil), candidates...)
	for i, c := range candidates {
		candidates[i].Claimed.MemoryMiB += r.strandedMiB(c)
		candidates[i].FreeGPUs = maps.Clone(c.FreeGPUs)
	}
	members := append([]GroupMember(nil), r.Members...)
	for f.Fits < n {
		r.Members = members
		ranked, rejected := Place(r, candidates)
		if len(ranked) == 0 {
			f.Rejected = rejected
			return f
		}
		at := ranked[0]
		f.Fits++
		f.On[at.Cluster]++
		for i := range candidates {
			if candidates[i].Cluster == at.Cluster { // several zones or pools may share it
				candidates[i].Claimed = candidates[i].Claimed.Plus(r.Sizes)
				if free := candidates[i].FreeGPUs; r.GPUs > 0 {
					free[at.Seat.Host] = free[at.Seat.Host][r.GPUs:]
				}
			}
		}
		if r.Group != nil {
			members = append(members, GroupMember{Group: r.Group.ID, Cluster: at.Cluster, Host: at.Seat.Host, Zone: at.Zone.ID})
		}
	}
	return f
}

// strandedMiB is the memory that is left on the hosts when each is full of such VMs: part of
// the cluster's sum, and of no use to one more. It is as old as the last probe, so that it
// keeps HCP from a promise and refuses no create.
func (r PlaceRequest) strandedMiB(c Candidate) (sum int64) {
	for _, h := range c.Hosts {
		switch {
		case !h.Reachable || r.Sizes.MemoryMiB <= 0:
		case !r.isEligible(c, h):
			sum += max(0, c.roomOn(h).MemoryMiB)
		default:
			sum += max(0, c.roomOn(h).MemoryMiB) % r.Sizes.MemoryMiB
		}
	}
	return sum
}
