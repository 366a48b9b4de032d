package hyperv_test

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// wantUnproven expects that Get, Find and Delete fail with that reason instead of reporting the VM
// as absent. It describes the error of Get.
func (l *lab) wantUnproven(v labVM, reason string) (cause string, isLocal bool) {
	l.t.Helper()
	_, err := l.d.Find(l.t.Context(), v.tok.VM)
	wantError(l.t, err, hcp.CodeProviderUnavailable, reason)
	_, err = l.d.Delete(l.t.Context(), v.tok, v.ref)
	wantError(l.t, err, hcp.CodeProviderUnavailable, reason)
	_, err = l.d.Get(l.t.Context(), v.ref)
	wantError(l.t, err, hcp.CodeProviderUnavailable, reason)
	return err.Error(), drivers.IsLocal(err)
}

func (l *lab) wantAbsent(v labVM) {
	l.t.Helper()
	if _, err := l.d.Get(l.t.Context(), v.ref); !hcp.IsCode(err, hcp.CodeNotFound) {
		l.t.Fatalf("Get returned %v, want NOT_FOUND", err)
	}
	if refs, err := l.d.Find(l.t.Context(), v.tok.VM); err != nil || len(refs) > 0 {
		l.t.Fatalf("Find returned %v and %v", refs, err)
	}
}

// neverCreated is a VM that the hosts do not have, and whose host would be the first.
func (l *lab) neverCreated() labVM {
	l.t.Helper()
	v := l.unmanaged(simapi.OOBRequest{Host: l.Hosts[0]})
	l.oob(simapi.OOBRequest{Verb: "delete", VM: v.ref.ID})
	return v
}

func onFirstHost(l *lab) func(*drivers.Spec) { return func(s *drivers.Spec) { s.Host = l.Hosts[0] } }

func TestAStoppedManagementServiceIsAFaultOfItsHost(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2, Locale: "pl-PL"})
	v := l.adopted(simapi.OOBRequest{Host: l.Hosts[0]})
	l.Edit(func(w *hypervtest.World) { w.Hosts[0].StoppedServices = []string{"vmms"} })
	if cause, isLocal := l.wantUnproven(v, "unreachable"); !isLocal {
		t.Errorf("%v is not a local fault", cause)
	}
	l.sweep(l.Hosts[0])
	l.Edit(func(w *hypervtest.World) { w.Hosts[1].Down = true })
	if cause, isLocal := l.wantUnproven(v, "unreachable"); isLocal {
		t.Errorf("with no host left, %v is a local fault", cause)
	}
}

func TestAStandaloneHostThatIsDownMayHaveTheVM(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2})
	v, unknown := l.adopted(simapi.OOBRequest{Host: l.Hosts[0]}), l.neverCreated()
	l.sweep()
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		w.Migrate(m, w.Hosts[1])
		m.Host.Down = true
	})
	l.wantUnproven(v, "unreachable")
	l.wantAbsent(unknown) // The sweep saw it on no host.
	l.d = openDriver(t, l.Cluster)
	l.wantUnproven(v, "unreachable")

	// Removing the host from the endpoint does not delete its VMs.
	l.d, v.ref.Host = openDriver(t, l.Cluster, func(cfg *drivers.Config) { cfg.Endpoint = "https://" + l.Hosts[0] }), l.Hosts[1]
	_, err := l.d.Get(t.Context(), v.ref)
	wantError(t, err, hcp.CodeProviderUnavailable, "unreachable")
}

func TestAVMThatIsOnlyPlannedIsNotAbsent(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2})
	v := l.adopted(simapi.OOBRequest{Host: l.Hosts[0]})
	// The destination is read before the VM arrives, and the source after it has left.
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) { m.MigratesTo, m.IsUnregistered = w.Hosts[1], true })
	l.wantUnproven(v, "busy")
}

func TestAVMWithoutItsConfigurationStorageIsNotAbsent(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.created()
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.IsUnreadable = true })
	if o := l.sweep()[v.ref.ID]; o.Power != hcp.PowerUnknown || o.VM != v.tok.VM {
		t.Errorf("the VM is listed as %+v", o)
	}
	l.d = openDriver(t, l.Cluster)
	l.wantUnproven(v, drivers.ReasonStorageOffline)
	l.wantAbsent(l.neverCreated())
}

func TestAnActionFollowsTheOwnerOfAClusteredVM(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 3, Cluster: true})
	v := l.created(onFirstHost(l))
	_, err := l.d.Start(l.beforeChange(v, func(w *hypervtest.World, m *hypervtest.VM) { w.Migrate(m, w.Hosts[1]) }), v.tok, v.ref)
	wantError(t, err, hcp.CodeProviderUnavailable, "busy")
	l.Edit(func(w *hypervtest.World) { w.Hosts[1].Paused = true }) // A paused node still runs its VMs.
	l.done(l.d.Start(t.Context(), v.tok, v.ref))

	l.Edit(func(w *hypervtest.World) { w.Hosts[0].Down, w.Hosts[1].Down = true, true })
	l.wantUnproven(v, "unreachable")
	l.Edit(func(w *hypervtest.World) { w.FailOver(w.Hosts[1], w.Hosts[2]) })
	for _, o := range []drivers.Observation{l.get(v), l.sweep(l.Hosts[0], l.Hosts[1])[v.ref.ID]} {
		if o.Ref.Host != l.Hosts[2] || o.Power != hcp.PowerRunning || !o.HAManaged {
			t.Errorf("after the failover, the VM is %+v", o)
		}
	}
	l.done(l.d.Stop(t.Context(), v.tok, v.ref, hcp.StopForce))
	l.done(l.d.Delete(t.Context(), v.tok, v.ref))
	l.wantAbsent(v)
}

func TestTheRolesTellWhetherANodeThatIsDownHasTheVM(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2, Cluster: true})
	v, unknown := l.created(onFirstHost(l)), l.neverCreated()
	l.Edit(func(w *hypervtest.World) { w.Hosts[1].Down = true })
	l.d = openDriver(t, l.Cluster)
	l.wantAbsent(unknown)

	// After a rename and a storage migration, nothing in the role points to the VM.
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		m.Host, m.Name, m.Path = w.Hosts[1], "renamed", `C:\ClusterStorage\Volume2`
	})
	l.wantUnproven(v, "unreachable")
}

func TestAVMThatOnlyTheClusterKnowsIsNotAbsent(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2, Cluster: true, Locale: "de-DE"})
	v, unknown := l.created(onFirstHost(l)), l.neverCreated()
	reopen := func() {
		l.d = openDriver(t, l.Cluster, func(cfg *drivers.Config) { cfg.Endpoint = "https://" + l.Hosts[0] })
	}
	for _, c := range []struct {
		hide         func(*hypervtest.World, *hypervtest.VM)
		reason, text string
	}{
		{func(_ *hypervtest.World, m *hypervtest.VM) { m.IsUnregistered = true }, "busy", "bring it online"},
		{func(w *hypervtest.World, m *hypervtest.VM) { w.Migrate(m, w.Hosts[1]) }, "unreachable", "missing from the endpoint"},
	} {
		reopen()
		l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.IsUnregistered = false })
		l.sweep()
		l.editVM(v, c.hide)
		if o := l.sweep()[v.ref.ID]; o.Power != hcp.PowerUnknown || o.VM != v.tok.VM || !strings.Contains(o.LockedBy, c.text) {
			t.Errorf("the VM is listed as %+v", o)
		}
		reopen()
		if cause, _ := l.wantUnproven(v, c.reason); !strings.Contains(cause, c.text) {
			t.Errorf("%v does not say %q", cause, c.text)
		}
		l.wantAbsent(unknown)
	}
	l.Edit(func(w *hypervtest.World) { w.Hosts[0].StoppedServices = []string{"ClusSvc"} })
	l.wantUnproven(v, "unreachable")
}
