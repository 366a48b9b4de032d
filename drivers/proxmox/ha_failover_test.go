package proxmox_test

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// onOwnBridge creates a VM on a bridge that only pve1 has.
func (l *lab) onOwnBridge() (hcp.VMID, hcp.ProviderRef) {
	l.Helper()
	l.peer.AddBridge("pve1", "vmbr7")
	spec := l.spec()
	spec.Networks = []string{"vmbr7"}
	return spec.VM, l.madeFrom(spec)
}

// PV1: HA was enabled for a VM that no other node could start.
func TestHANeedsANodeThatCanStartTheVM(t *testing.T) {
	l := newHALab(t)
	vm, ref := l.onOwnBridge()
	_, err := l.SetHA(t.Context(), tok(vm), ref, true)
	l.refuse(err, hcp.CodeConflict, "cannot_protect")
	l.expectCause(err, "node pve2 does not have the bridge vmbr7")

	l.peer.AddBridge("pve2", "vmbr7")
	l.setHA(vm, ref, true)
	l.peer.PinHA(vmid(t, ref), false)
	ok(t, l.CheckHA(t.Context(), vm, ref))
	l.peer.PinHA(vmid(t, ref), true)
	l.expectCause(l.CheckHA(t.Context(), vm, ref), "an HA node-affinity rule keeps the VM off node pve2")
}

// PV1 and PV7: a VM that the HA manager had given up on looked protected, and its start named neither cause nor remedy.
func TestAFailedRecoveryIsObservedAndExplained(t *testing.T) {
	l := newHALab(t)
	vm, ref := l.onOwnBridge()
	l.wire(t).do("POST", "/cluster/ha/resources", "sid=vm:"+ref.ID, "state=started")
	l.peer.RecoverHA(vmid(t, ref), "pve2")
	ref.Host = "pve2"
	if !l.observed(ref).HAFailed || !l.swept(ref).HAFailed {
		t.Fatalf("Get shows %+v, and Inventory %+v", l.observed(ref), l.swept(ref))
	}
	_, err := l.Start(t.Context(), tok(vm), ref)
	l.refuse(err, hcp.CodeConflict, hcp.ConditionHAError)
	l.expectCause(err, "bridge 'vmbr7' does not exist")
	if hint := hcp.AsError(err).Hint; !strings.Contains(hint, "hcpctl vm ha disable") {
		t.Errorf("the hint is %q", hint)
	}
	_, err = l.SetHA(t.Context(), tok(vm), ref, true)
	l.refuse(err, hcp.CodeConflict, hcp.ConditionHAError)

	l.setHA(vm, ref, false)
	l.peer.AddBridge("pve2", "vmbr7")
	task, err := l.Start(t.Context(), tok(vm), ref)
	ok(t, l.over(l.Driver, task, err))
	if o := l.swept(ref); o.HAFailed || o.Power != hcp.PowerRunning {
		t.Errorf("after the remedy, the VM is %+v", o)
	}
}

// PV3: a VM was placed on a node that lacked its bridge.
func TestAVMIsPlacedOnlyWhereItsBridgesAre(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	l.peer.AddBridge("pve2", "vmbr7")
	if lacking := l.probed().NetworkGaps.HostsWithout("vmbr7:20"); !slices.Contains(lacking, "pve1") || slices.Contains(lacking, "pve2") {
		t.Errorf("the nodes without the bridge are %v", lacking)
	}
	spec := l.spec()
	for range 4 {
		spec = l.spec()
		spec.Networks = []string{"vmbr0", "vmbr7:20"}
		if ref := l.prepared(spec); ref.Host != "pve2" {
			t.Errorf("the VM is placed on %s", ref.Host)
		}
	}
	spec.Host = "pve1"
	_, err := l.Prepare(t.Context(), tok(spec.VM), spec, nil)
	l.refuse(err, hcp.CodeNoCapacity, "no_network")
}

// PV6: after a failed suspend, every attempt to stop the VM added a failed task to the cluster's log.
func TestALockedVMGetsNoStopTask(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.running()
	_, err := l.ctl.OOB(t.Context(), simapi.OOBRequest{Verb: "fail_save", VM: string(spec.VM)})
	ok(t, err)
	suspender, _ := drivers.As[drivers.Suspender](l.Driver)
	if task, err := suspender.Suspend(t.Context(), tok(spec.VM), ref); l.over(l.Driver, task, err) == nil {
		t.Fatal("the suspend succeeded")
	}
	_, err = l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopForce)
	l.expectCause(err, "qm unlock "+ref.ID)
	query := url.Values{"source": {"all"}, "vmid": {ref.ID}}
	tasks := l.wire(t).do("GET", "/nodes/"+ref.Host+"/tasks?"+query.Encode()).body
	if strings.Contains(tasks, "qmstop") || !strings.Contains(tasks, "qmsuspend") {
		t.Errorf("the tasks are %s", tasks)
	}
}
