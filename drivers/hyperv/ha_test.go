package hyperv_test

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
)

func (l *lab) setHA(v labVM, isOn bool) {
	l.t.Helper()
	l.until(drivers.NoteAlreadyThere, func() (drivers.Task, error) { return l.d.SetHA(l.t.Context(), v.tok, v.ref, isOn) })
}

func (l *lab) wantUnprotectable(v labVM, cause string) {
	l.t.Helper()
	wantError(l.t, l.d.CheckHA(l.t.Context(), v.tok.VM, v.ref), hcp.CodeConflict, "cannot_protect")
	_, err := l.d.SetHA(l.t.Context(), v.tok, v.ref, true)
	wantError(l.t, err, hcp.CodeConflict, "cannot_protect")
	if got := hcp.AsError(err).Err.Error(); !strings.Contains(got, cause) || l.get(v).HAManaged {
		l.t.Errorf("the cause is %q, want %q and no role", got, cause)
	}
}

func TestAVMThatDependsOnItsHostGetsNoRole(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2, Cluster: true})
	l.wantUnprotectable(l.created(l.onHost(0), withGPU), "PCI device")

	v := l.created()
	l.setHA(v, false)
	var folder, seed string
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { folder, seed, m.Path = m.Path, m.DVDs[0].Path, `D:\VMs` })
	l.wantUnprotectable(v, `D:\VMs is not on a cluster shared volume`)
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.Path, m.DVDs[0].Path = folder, `D:\setup.iso` })
	l.wantUnprotectable(v, "eject it")
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		m.DVDs[0].Path, m.Disks[0].Path = seed, w.AddDisk(m.Host, `C:\VMs\boot.vhdx`, 1<<30).Path
	})
	l.wantUnprotectable(v, `C:\VMs\boot.vhdx is not on a cluster shared volume`)
}

func TestAStandaloneHostHasNoHA(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 1})
	info, err := l.d.Probe(t.Context())
	ok(t, err)
	if state := info.Capabilities[hcp.CapHA]; state.Supported || !strings.Contains(state.Reason, "failover cluster") {
		t.Errorf("the capability is %+v", state)
	}
	v := l.created()
	l.setHA(v, false)
	l.wantUnprotectable(v, "failover cluster")
}

func TestAVMWithoutARoleIsRetiredAndDeletedButNotMigrated(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2, Cluster: true})
	v := l.created()
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.RolePriority = 0 })
	l.setHA(v, true)
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) {
		if m.RolePriority == 0 {
			t.Error("the role still has the priority No Auto Start")
		}
	})

	l.setRetired(v, true)
	_, err := l.d.SetHA(t.Context(), v.tok, v.ref, true)
	wantError(t, err, hcp.CodeConflict, drivers.ReasonRetired)
	l.setHA(v, false)
	l.setRetired(v, false)
	if o := l.get(v); o.HAManaged || o.Retired {
		t.Fatalf("the VM is %+v, want it without a role and not retired", o)
	}

	info, err := l.d.Probe(t.Context())
	ok(t, err)
	for _, h := range info.Hosts {
		if h.Name == v.ref.Host {
			continue
		}
		err := l.d.CheckMigration(t.Context(), v.tok.VM, v.ref, h.Name)
		wantError(t, err, hcp.CodeConflict, drivers.ReasonCannotMigrate)
		if cause := hcp.AsError(err).Err.Error(); !strings.Contains(cause, "hcpctl vm ha enable") {
			t.Errorf("the cause %q has no remedy", cause)
		}
	}
	l.until(drivers.NoteAlreadyAbsent, func() (drivers.Task, error) { return l.d.Delete(t.Context(), v.tok, v.ref) })
}

// PV1: a role was added although no other node had the VM's switch.
func TestHANeedsAnotherNodeWithTheVMsSwitch(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2, Cluster: true})
	v := l.created(l.onHost(0))
	l.setHA(v, false)
	l.Edit(func(w *hypervtest.World) { w.Hosts[1].Switches = []string{"Other"} })
	l.wantUnprotectable(v, "has no virtual switch")
}
