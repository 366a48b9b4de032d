package hyperv_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// sweep returns the inventory by provider ID, and fails the test unless exactly the hosts
// wantUnreached were not reached.
func (l *lab) sweep(wantUnreached ...string) map[string]drivers.Observation {
	l.t.Helper()
	all := map[string]drivers.Observation{}
	unreached, err := l.d.Inventory(l.t.Context(), func(o drivers.Observation) error {
		if _, has := all[o.Ref.ID]; has {
			l.t.Errorf("the inventory lists %s twice", o.Ref.ID)
		}
		all[o.Ref.ID] = o
		return nil
	})
	if ok(l.t, err); !slices.Equal(unreached, wantUnreached) {
		l.t.Fatalf("the hosts %q were not reached, want %q", unreached, wantUnreached)
	}
	return all
}

// packer 4352: a guest without integration services reports no address.
func TestAddressesAreOnlyThoseThatOthersCanReach(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.adopted(simapi.OOBRequest{Power: simapi.Running})
	want := func(ips ...string) {
		t.Helper()
		for _, o := range []drivers.Observation{l.wantPower(v, hcp.PowerRunning), l.sweep()[v.ref.ID]} {
			if !slices.EqualFunc(o.Addresses, ips, func(a hcp.Address, ip string) bool { return a.IP == ip }) {
				t.Errorf("the addresses are %v, want %v", o.Addresses, ips)
			}
		}
	}
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) {
		m.HasNoServices = true
		m.NICs = []hypervtest.NIC{
			{Switch: hypervtest.Switch, Addresses: []string{"169.254.3.4", "fe80::1%4", "127.0.0.1", "0.0.0.0", "$(junk)", "2001:DB8::1"}},
			{Switch: hypervtest.Switch, Addresses: []string{"192.0.2.7", "2001:db8::1"}},
		}
	})
	want()
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.HasNoServices = false })
	want("2001:db8::1", "192.0.2.7")
}

func TestASweepHasPagesAndOpensEachDiskOnce(t *testing.T) {
	t.Parallel()
	var elapsed atomic.Int64
	start := time.Now()
	l := newLab(t, hypervtest.Options{Now: func() time.Time { return start.Add(time.Duration(elapsed.Load())) }})
	ids := l.oob(simapi.OOBRequest{Verb: "create", N: 101, VCPUs: 2, MemoryMiB: 768, DiskGiB: 3})
	// A sweep has limited time for opening disks, so a slow machine needs several.
	settle := func(gib int) {
		t.Helper()
		for range 20 {
			all := l.sweep()
			if !slices.ContainsFunc(ids, func(id string) bool {
				o := all[id]
				return o.DiskGiB != gib || o.Disks != 1 || o.VCPUs != 2 || o.MemoryMiB != 768
			}) {
				return
			}
		}
		t.Fatalf("not all VMs are listed with their sizes and %d GiB", gib)
	}
	settle(3)
	l.Edit(func(w *hypervtest.World) {
		for _, m := range w.VMs {
			w.File(m.Host, m.Disks[0].Path).VirtualBytes = 5 << 30
		}
		w.ResetCounts()
	})
	settle(3)
	count, err := l.Control.Count(t.Context(), hypervtest.OpCmdlet)
	if ok(t, err); count.Calls > 25 {
		t.Errorf("a sweep of %d VMs ran %d cmdlets", len(ids), count.Calls)
	}
	if o := l.get(labVM{ref: hcp.ProviderRef{ID: ids[0]}}); o.DiskGiB != 5 {
		t.Errorf("Get reports %d GiB, want the current size", o.DiskGiB)
	}
	elapsed.Store(int64(time.Hour))
	settle(5)
}

func TestAVMThatMigratesDuringASweepIsListedOnce(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2})
	v := l.adopted(simapi.OOBRequest{Power: simapi.Running})
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) { m.MigratesTo = w.Hosts[1] })
	if o := l.sweep()[v.ref.ID]; !o.Locked || o.Ref.Host != l.Hosts[0] {
		t.Errorf("beside its planned VM, the VM is listed as %+v", o)
	}
	// The source is read before the VM leaves, and the destination after it has arrived.
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		arrived := *m
		arrived.Host, arrived.MigratesTo = w.Hosts[1], nil
		w.VMs = append(w.VMs, &arrived)
	})
	if o := l.sweep()[v.ref.ID]; o.Locked || o.Ref.Host != l.Hosts[1] {
		t.Errorf("the VM is listed as %+v", o)
	}
}

func TestAVMMayLeaveBeforeAnyCmdletOfARead(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2})
	v := l.adopted(simapi.OOBRequest{Power: simapi.Running, VCPUs: 2})
	// leave puts the VM on the first host, and moves it to the second before the first runs its nth cmdlet.
	leave := func(n int) {
		l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
			w.Migrate(m, w.Hosts[0])
			m.MigratesTo = w.Hosts[1]
			w.BeforeCmdlet = func(h *hypervtest.Host) {
				if h == w.Hosts[0] {
					if n--; n == 0 {
						w.Migrate(m, w.Hosts[1])
					}
				}
			}
		})
	}
	for n := 1; n <= 8; n++ {
		leave(n)
		if o, isListed := l.sweep()[v.ref.ID]; isListed && (o.VCPUs != 2 || o.Disks != 1 || o.Power != hcp.PowerRunning) {
			t.Errorf("cmdlet %d: the VM is listed as %+v", n, o)
		}
		leave(0)
		l.get(v)
		leave(n)
		if o := l.wantPower(v, hcp.PowerRunning); o.VCPUs != 2 || o.Disks != 1 {
			t.Errorf("cmdlet %d: the VM is read as %+v", n, o)
		}
	}
}

func TestAReplicaIsNeverTakenForItsPrimaryVM(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2})
	v := l.adopted(simapi.OOBRequest{Host: l.Hosts[1], Power: simapi.Running})
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		replica := *m
		replica.Host, replica.State, replica.ReplicationMode, m.ReplicationMode = w.Hosts[0], hypervtest.Off, 2, 1
		w.VMs = append(w.VMs, &replica)
	})
	l.d, v.ref.Host = openDriver(t, l.Cluster), l.Hosts[0]
	l.wantPower(v, hcp.PowerRunning)
	refs, err := l.d.Find(t.Context(), v.tok.VM)
	if ok(t, err); len(refs) != 1 || refs[0].Host != l.Hosts[1] || l.sweep()[v.ref.ID].Ref != refs[0] {
		t.Errorf("the VM is found at %v", refs)
	}
	l.Edit(func(w *hypervtest.World) { w.Hosts[1].Down = true })
	l.wantUnproven(v, "unreachable")
	if all := l.sweep(l.Hosts[1]); len(all) != 0 {
		t.Errorf("without the primary VM, the inventory is %v", all)
	}
}

func TestAVMThatItsHostShutDownSaysSo(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.adopted(simapi.OOBRequest{Power: simapi.Running})
	before := l.get(v)
	l.oob(simapi.OOBRequest{Verb: "host_stop", VM: v.ref.ID})
	for _, o := range []drivers.Observation{l.get(v), l.sweep()[v.ref.ID]} {
		if !o.StoppedByHost || o.HostBoot != before.HostBoot || o.HAManaged {
			t.Errorf("while its host shuts down, the VM is %+v", o)
		}
	}
}
