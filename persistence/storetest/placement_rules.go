package storetest

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// seated is a VM of a group on a host, as the commit that accepts it says.
func (w *world) seated(g hcp.GroupPin, host string, crowd int) persistence.Commit {
	return w.seatedIn(zoneZ, g, host, crowd)
}

func (w *world) seatedIn(zone hcp.ZoneID, g hcp.GroupPin, host string, crowd int) persistence.Commit {
	v := w.vm(func(v *hcp.VM) { v.Group, v.Host, v.Zone = &g, host, zone })
	c := w.insert(v)
	member := hcp.GroupMember{Group: g.ID, VM: v.ID, Cluster: clusterC, Host: host, Zone: zone}
	c.Groups = []persistence.GroupChange{{GroupMember: member, Pin: g, Crowd: crowd}}
	return c
}

func (w *world) wantRule(err error, rule hcp.GroupRule) {
	w.t.Helper()
	if r, is := persistence.RefusalOf(err); !is || r.Kind != persistence.RefusedCapacity || r.Err.Code != hcp.CodeNoCapacity || r.Err.Reason != string(rule) {
		w.t.Errorf("got %v, want it refused by %s", err, rule)
	}
}

// Two creates saw the same host free, and both went there.
func (s *suite) TestOfManyThatWantOneHostTheGroupTakesOne(t *testing.T) {
	w := s.world(t)
	apart := hcp.GroupPin{ID: "pgr_a", Name: "db", Rule: hcp.RuleAntiAffinity, Hard: true}
	hosts := []string{"h1", "h2", "h3"}
	var taken atomic.Int64
	done := make(chan struct{})
	for i := range 30 {
		c := w.seated(apart, hosts[i%len(hosts)], 0)
		w.store.Submit(c, func(err error) {
			if err == nil {
				taken.Add(1)
			} else if r, is := errors.AsType[*persistence.Refusal](err); !is || r.Err.Reason != string(hcp.RuleAntiAffinity) {
				t.Errorf("got %v", err)
			}
			done <- struct{}{}
		})
	}
	for range 30 {
		<-done
	}
	members := ok(w.store.GroupMembers(w.ctx, apart.ID, ""))(w)
	if taken.Load() != 3 || len(members) != 3 || len(apart.Rule.Breaking(members)) != 0 {
		t.Errorf("%d were taken, the members are %+v", taken.Load(), members)
	}
	w.same("of the cluster", members, ok(w.store.GroupMembers(w.ctx, "", clusterC))(w))
	w.same("of another cluster", 0, len(ok(w.store.GroupMembers(w.ctx, "", clusterD))(w)))
}

func (s *suite) TestAGroupIsJudgedAsItIsInTheCommit(t *testing.T) {
	w := s.world(t)
	together := hcp.GroupPin{ID: "pgr_t", Rule: hcp.RuleAffinity, Hard: true}
	first := w.seated(together, "h1", 0)
	w.must(first)
	w.wantRule(w.store.Commit(w.ctx, w.seated(together, "h2", 0)), hcp.RuleAffinity)
	w.must(w.seated(together, "h1", 1))

	wish := hcp.GroupPin{ID: "pgr_w", Rule: hcp.RuleAntiAffinity}
	w.must(w.seated(wish, "h1", 0))
	w.wantRule(w.store.Commit(w.ctx, w.seated(wish, "h1", 0)), hcp.RuleAntiAffinity)
	w.must(w.seated(wish, "h1", 1)) // whoever knows of the other may go there

	// A machine that was moved is noted where it is, whatever the rule says.
	m := first.Groups[0]
	m.Host, m.Standing = "h3", true
	w.must(persistence.Commit{Groups: []persistence.GroupChange{m}})
	if broken := together.Rule.Breaking(ok(w.store.GroupMembers(w.ctx, together.ID, ""))(w)); len(broken) != 1 {
		t.Errorf("%v are apart, want one", broken)
	}
	m.Cluster = ""
	w.must(persistence.Commit{Groups: []persistence.GroupChange{m}})
	m.Cluster = clusterC
	w.must(persistence.Commit{Groups: []persistence.GroupChange{m}}) // seen late: it has left
	w.same("members", 1, len(ok(w.store.GroupMembers(w.ctx, together.ID, ""))(w)))
}

func (s *suite) TestAMigratingVMHoldsBothHostsInItsGroup(t *testing.T) {
	w := s.world(t)
	migrate := func(vm persistence.Commit, host string, withGroup bool) persistence.Commit {
		m := vm.Groups[0]
		m.Host, m.Zone, m.IsIncoming, m.WithGroup = host, "", true, withGroup
		return persistence.Commit{Groups: []persistence.GroupChange{m}}
	}
	apart := hcp.GroupPin{ID: "pgr_a", Rule: hcp.RuleAntiAffinity, Hard: true}
	first := w.seated(apart, "h1", 0)
	w.must(first)
	reserve := migrate(first, "h2", false)
	w.must(reserve)
	w.same("members", []hcp.GroupMember{first.Groups[0].GroupMember, reserve.Groups[0].GroupMember}, ok(w.store.GroupMembers(w.ctx, apart.ID, ""))(w))
	for _, host := range []string{"h1", "h2"} {
		w.wantRule(w.store.Commit(w.ctx, w.seated(apart, host, 0)), hcp.RuleAntiAffinity)
	}
	reserve.Groups[0].Cluster = ""
	w.must(reserve)
	w.must(w.seated(apart, "h2", 0))

	together := hcp.GroupPin{ID: "pgr_t", Rule: hcp.RuleAffinity, Hard: true}
	a, b := w.seated(together, "h1", 0), w.seated(together, "h1", 1)
	w.must(a)
	w.must(b)
	w.wantRule(w.store.Commit(w.ctx, migrate(a, "h2", false)), hcp.RuleAffinity)
	w.must(migrate(a, "h2", true))
	w.wantRule(w.store.Commit(w.ctx, migrate(b, "h3", true)), hcp.RuleAffinity)
	w.must(migrate(b, "h2", true))
}

// Two creates were given one address, and both guests answered to it.
func (s *suite) TestAnAddressIsOneVMsUntilItGivesItBack(t *testing.T) {
	w := s.world(t)
	take := func(release bool, vm hcp.VMID) persistence.Commit {
		return persistence.Commit{Addresses: []persistence.AddressChange{{Network: "net_1", IP: "10.0.0.5", VM: vm, Release: release}}}
	}
	w.must(take(false, "vm_a"))
	w.must(take(false, "vm_a"))
	refused := func() {
		t.Helper()
		if r, is := persistence.RefusalOf(w.store.Commit(w.ctx, take(false, "vm_b"))); !is || r.Kind != persistence.RefusedAddress || r.Err.Reason != "address_taken" {
			t.Errorf("the second VM got it: %v", r)
		}
	}
	refused()
	w.same("taken", []hcp.AddressUse{{IP: "10.0.0.5", VM: "vm_a", Left: true}}, ok(w.store.AddressesOf(w.ctx, "net_1", "10.0.0.5"))(w))
	w.same("another address", 0, len(ok(w.store.AddressesOf(w.ctx, "net_1", "10.0.0.6"))(w)))
	w.must(take(true, "vm_b")) // what it does not have it cannot give back
	refused()
	w.must(take(true, "vm_a"))
	w.must(take(false, "vm_b"))
}

// A network was deleted and published anew, and two running VMs had one address.
func (s *suite) TestANetworkStaysWhileVMsHaveItsAddresses(t *testing.T) {
	w := s.world(t)
	network := persistence.Record{Kind: persistence.RecordNetwork, ID: "net_2", Name: "z/back", Parent: "z", Body: []byte(`{}`)}
	address := persistence.AddressChange{Network: "net_2", IP: "10.0.0.5", VM: "vm_a"}
	w.must(persistence.Commit{Records: []persistence.RecordChange{{Record: network}}})
	w.must(persistence.Commit{Addresses: []persistence.AddressChange{address}})
	network.Version = 1
	drop := persistence.Commit{Records: []persistence.RecordChange{{Record: network, Delete: true}}}
	if r, is := persistence.RefusalOf(w.store.Commit(w.ctx, drop)); !is || r.Err.Reason != "in_use" {
		t.Errorf("the network was deleted: %v", r)
	}
	address.Release = true
	w.must(persistence.Commit{Addresses: []persistence.AddressChange{address}})
	w.must(drop)
}
