package hcp_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// drawCandidates makes up to six clusters of up to four hosts, and VMs of a group on them.
func drawCandidates(t *rapid.T, group *hcp.GroupPin) ([]hcp.Candidate, []hcp.GroupMember) {
	flag := func(name string) bool { return rapid.IntRange(0, 5).Draw(t, name) > 0 }
	var all []hcp.Candidate
	var members []hcp.GroupMember
	for i := range rapid.IntRange(0, 6).Draw(t, "clusters") {
		c := hcp.Candidate{Cluster: hcp.ClusterID(fmt.Sprintf("cl_%d", i)), Zone: hcp.Zone{Name: "z"}, Reachable: flag("reachable"),
			Maintenance: !flag("open"), Frozen: !flag("thawed"), Capabilities: hcp.Capabilities{}, Member: hcp.ZoneCluster{Weight: rapid.IntRange(0, 3).Draw(t, "weight")}}
		for _, k := range []hcp.Capability{hcp.CapUEFI, hcp.CapPinHost, hcp.CapAntiAffinity} {
			c.Capabilities[k] = hcp.CapabilityState{Supported: flag(string(k))}
		}
		if flag("labelled") {
			c.Member.Labels = map[string]string{"disk": rapid.SampledFrom([]string{"nvme", "hdd"}).Draw(t, "disk")}
		}
		c.Limit = hcp.Sizes{VCPUs: 100, MemoryMiB: int64(rapid.IntRange(0, 9).Draw(t, "memory")) * 1000, DiskGiB: 100}
		c.Claimed = hcp.Sizes{VCPUs: 1, MemoryMiB: int64(rapid.IntRange(0, 9).Draw(t, "claimed")) * 1000, DiskGiB: 1}
		for h := range rapid.IntRange(0, 4).Draw(t, "hosts") {
			host := hcp.Host{Name: fmt.Sprintf("h%d", h), Reachable: flag("host"), Maintenance: !flag("in service"), Capacity: hcp.Sizes{VCPUs: 8, MemoryMiB: 4000},
				Free: hcp.Sizes{VCPUs: 8, MemoryMiB: int64(rapid.IntRange(0, 4).Draw(t, "free")) * 1000}}
			c.Hosts = append(c.Hosts, host)
			for range rapid.IntRange(0, 2).Draw(t, "members") {
				if group != nil {
					members = append(members, hcp.GroupMember{Group: group.ID, VM: hcp.VMID(fmt.Sprint(len(members))), Cluster: c.Cluster, Host: host.Name})
				}
			}
		}
		all = append(all, c)
	}
	return all, members
}

func drawRequest(t *rapid.T) (hcp.PlaceRequest, []hcp.Candidate) {
	r := hcp.PlaceRequest{Sizes: hcp.Sizes{VCPUs: 1, MemoryMiB: 1000, DiskGiB: 1}}
	if rapid.Bool().Draw(t, "needs uefi") {
		r.Requires = append(r.Requires, hcp.CapUEFI)
	}
	if rapid.Bool().Draw(t, "wants nvme") {
		r.Labels = map[string]string{"disk": "nvme"}
	}
	if rapid.Bool().Draw(t, "in a group") {
		r.Group = &hcp.GroupPin{ID: "pgr_1", Rule: rapid.SampledFrom(hcp.GroupRules()).Draw(t, "rule"), Hard: rapid.Bool().Draw(t, "hard")}
		r.Requires = append(r.Requires, r.Group.Needs()...)
	}
	var all []hcp.Candidate
	all, r.Members = drawCandidates(t, r.Group)
	r.Image = hcp.Image{ID: "img", Artefacts: map[hcp.ClusterID]string{}}
	for _, c := range all {
		if rapid.IntRange(0, 5).Draw(t, "artefact") > 0 {
			r.Image.Artefacts[c.Cluster] = "a"
		}
	}
	return r, all
}

// seats are all pairs of a cluster and a host on which the VM may go, found by trying
// each; a cluster that cannot be told has one without a name.
func seats(r hcp.PlaceRequest, c hcp.Candidate) map[string]int {
	free := c.Limit.Minus(c.Claimed)
	isOut := c.Maintenance || c.Frozen || !c.Reachable || r.Image.Artefacts[c.Cluster] == "" || free.MemoryMiB < 1000 || r.Labels != nil && c.Member.Labels["disk"] != "nvme"
	for _, need := range r.Requires {
		isOut = isOut || !c.Capabilities[need].Supported
	}
	isOut = isOut || len(c.Hosts) > 0 && !slices.ContainsFunc(c.Hosts, func(h hcp.Host) bool { return h.Reachable && !h.Maintenance })
	out := map[string]int{}
	switch {
	case isOut:
		return out
	case r.Group == nil || !c.Capabilities[hcp.CapPinHost].Supported:
		return map[string]int{"": 0}
	}
	for _, h := range c.Hosts {
		with := 0
		for _, m := range r.Members {
			if m.Cluster == c.Cluster && m.Host == h.Name {
				with++
			}
		}
		after := append(slices.Clone(r.Members), hcp.GroupMember{Cluster: c.Cluster, Host: h.Name, VM: "new"})
		isBroken := r.Group.Hard && r.Group.Rule == hcp.RuleAntiAffinity && with > 0
		if r.Group.Hard && r.Group.Rule == hcp.RuleAffinity {
			for _, m := range after {
				isBroken = isBroken || m.Cluster != c.Cluster || m.Host != h.Name
			}
		}
		if h.Reachable && !h.Maintenance && h.Free.MemoryMiB >= 1000 && !isBroken {
			out[h.Name] = with
		}
	}
	return out
}

func TestPlaceAgreesWithTryingEveryHost(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r, all := drawRequest(t)
		ranked, rejected := hcp.Place(r, all)
		if len(ranked)+len(rejected) != len(all) {
			t.Fatalf("%d clusters, %d ranked and %d rejected", len(all), len(ranked), len(rejected))
		}
		taken := map[hcp.ClusterID]hcp.Candidate{}
		for _, c := range ranked {
			taken[c.Cluster] = c
		}
		best := -1 // the crowd that the group likes best, anywhere
		for _, c := range all {
			possible := seats(r, c)
			got, is := taken[c.Cluster]
			if is != (len(possible) > 0) {
				t.Fatalf("%s is taken: %v, and has %v", c.Cluster, is, possible)
			}
			if !is {
				continue
			}
			crowd, known := possible[got.Seat.Host]
			if !known || crowd != got.Seat.Crowd {
				t.Fatalf("%s: the seat is %+v of %v", c.Cluster, got.Seat, possible)
			}
			if r.Group != nil {
				crowds := slices.Sorted(maps.Values(possible))
				want := crowds[0]
				if r.Group.Rule == hcp.RuleAffinity {
					want = crowds[len(crowds)-1]
				}
				if crowd != want {
					t.Fatalf("%s: a host with %d was chosen of %v", c.Cluster, crowd, possible)
				}
				if best < 0 || r.Group.Rule == hcp.RuleAntiAffinity && want < best || r.Group.Rule == hcp.RuleAffinity && want > best {
					best = want
				}
			}
		}
		if len(ranked) == 0 {
			if e := hcp.PlaceRefusal(rejected); e == nil || e.Reason == "" {
				t.Fatal("a refusal says nothing")
			}
			return
		}
		if r.Group != nil && ranked[0].Seat.Crowd != best {
			t.Fatalf("the first has a crowd of %d, the best %d", ranked[0].Seat.Crowd, best)
		}
		score := func(c hcp.Candidate) float64 {
			return float64(max(c.Member.Weight, 1)) * float64(c.Limit.MemoryMiB-c.Claimed.MemoryMiB) / float64(c.Limit.MemoryMiB)
		}
		if !slices.IsSortedFunc(ranked, func(a, b hcp.Candidate) int {
			if a.Seat.Crowd != b.Seat.Crowd {
				return 0 // judged above
			}
			return cmp.Compare(score(b), score(a))
		}) {
			t.Fatal("they are not in the order of their free share")
		}
	})
}

// A forecast was right in its sum and wrong about where: the next zone ran full first.
func TestAForecastIsWhatOneCreateAfterTheOtherDoes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r, all := drawRequest(t)
		for _, c := range all { // The next test covers the memory that no VM can use.
			for i := range c.Hosts {
				c.Hosts[i].Maintenance = false
			}
		}
		n := rapid.IntRange(1, 60).Draw(t, "n")
		f := hcp.Foresee(r, all, n)
		on, placed := map[hcp.ClusterID]int{}, 0
		for range n {
			ranked, _ := hcp.Place(r, all)
			if len(ranked) == 0 {
				break
			}
			at := ranked[0]
			if r.Group != nil {
				m := hcp.GroupMember{Group: r.Group.ID, VM: hcp.VMID(fmt.Sprint("new-", placed)), Cluster: at.Cluster, Host: at.Seat.Host}
				if e := r.Group.Takes(m, at.Seat.Crowd, r.Members); e != nil {
					t.Fatalf("the store would refuse what placement chose: %v", e)
				}
				r.Members = append(r.Members, m)
			}
			i := slices.IndexFunc(all, func(c hcp.Candidate) bool { return c.Cluster == at.Cluster })
			all[i].Claimed = all[i].Claimed.Plus(r.Sizes)
			on[at.Cluster]++
			placed++
		}
		if f.Fits != placed || !maps.Equal(f.On, on) || (len(f.Rejected) > 0) != (placed < n && len(all) > 0) {
			t.Fatalf("foreseen %d %v, placed %d %v", f.Fits, f.On, placed, on)
		}
	})
}

// Four hosts of 14,000 MiB were foreseen to take three VMs of 16,000, and room was reserved for them.
func TestNoVMIsPromisedTheMemoryOfTwoHosts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := hcp.PlaceRequest{AnyImage: true, Sizes: hcp.Sizes{MemoryMiB: rapid.Int64Range(1000, 20000).Draw(t, "flavor")}}
		c, fits := hcp.Candidate{Reachable: true}, 0
		for _, free := range rapid.SliceOfN(rapid.Int64Range(0, 14000), 1, 5).Draw(t, "free") {
			inMaintenance := rapid.Bool().Draw(t, "maintenance")
			c.Hosts = append(c.Hosts, hcp.Host{Reachable: true, Maintenance: inMaintenance, Capacity: hcp.Sizes{MemoryMiB: 14000}, Free: hcp.Sizes{MemoryMiB: free}})
			c.Limit.MemoryMiB += 14000
			c.Claimed.MemoryMiB += 14000 - free
			for ; !inMaintenance && free >= r.Sizes.MemoryMiB; free -= r.Sizes.MemoryMiB {
				fits++
			}
		}
		if f := hcp.Foresee(r, []hcp.Candidate{c}, 100); f.Fits != fits {
			t.Fatalf("%d are foreseen, %d fit", f.Fits, fits)
		}
		if ranked, _ := hcp.Place(r, []hcp.Candidate{c}); len(ranked) > 0 && r.Sizes.MemoryMiB > 14000 {
			t.Fatal("a VM is placed that no host could hold")
		}
	})
}
