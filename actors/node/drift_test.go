package node

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// wantDriftEvents waits for a VM's drift events, and checks that scans and a restart add none.
func (b *bundle) wantDriftEvents(vm hcp.VMID, want ...string) {
	b.t.Helper()
	read := func() (got []string) {
		events, err := b.store.VMHistory(b.t.Context(), vm, 0, 1000)
		b.must(err)
		for _, e := range slices.Backward(events) {
			if e.Data.Drift != nil && e.Project == testProject {
				got = append(got, string(e.Type)+" "+e.Data.Drift.Field)
			}
		}
		return got
	}
	b.eventually("the drift is reported", func() bool { return len(read()) >= len(want) })
	b.restart()
	b.awaitScans()
	if got := read(); !slices.Equal(got, want) {
		b.t.Fatalf("got %q, want %q", got, want)
	}
}

// CP8: a change of size or power outside HCP raised no drift event.
func TestDriftRaisesOneEventWhenItBeginsAndOneWhenItEnds(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	vm := b.runningOnHost("web", false)
	setCPU := func(n int) {
		_, err := b.sim.OOB(t.Context(), simapi.OOBRequest{Verb: "set_cpu", VM: string(vm), VCPUs: n})
		b.must(err)
	}
	setCPU(4)
	want := []string{"vm.drift_detected vcpus"}
	b.wantDriftEvents(vm, want...)

	b.outOfBand("stop", vm)
	want = append(want, "vm.drift_detected power")
	b.wantDriftEvents(vm, want...)
	b.eventually("the stopped VM is counted", func() bool { return b.cluster().Stopped == hcp.VMSample{Count: 1, First: vm} })

	// Neither an outage nor an unrelated job ends a drift.
	b.must(b.sim.Down(t.Context(), ""))
	b.eventually("the cluster is unreachable", func() bool { return !b.reachable() })
	b.must(b.sim.Up(t.Context()))
	b.final(b.do(hcp.Command{Verb: hcp.VerbRefresh, VM: vm}).Job)
	b.wantDriftEvents(vm, want...)

	b.final(b.do(hcp.Command{Verb: hcp.VerbStart, VM: vm}).Job)
	setCPU(1)
	b.wantDriftEvents(vm, append(want, "vm.drift_cleared power", "vm.drift_cleared vcpus")...)
	b.eventually("the VM is no longer counted", func() bool { return b.cluster().Stopped.Count == 0 })
}

// CP8: a VM that vanished from the hypervisor raised no event and was not in the system status.
func TestAVanishedVMIsReportedUntilItIsDeleted(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	vm := b.runningOnHost("web", false)
	b.outOfBand("delete", vm)
	b.wantDriftEvents(vm, "vm.drift_detected machine")
	b.eventually("the missing VM is counted", func() bool { return b.cluster().Missing == hcp.VMSample{Count: 1, First: vm} })
	b.eventually("the VM has one vm.unknown", func() bool { return b.told(hcp.EventVMUnknown, hcp.PowerUnknown)[vm] == 1 })

	b.final(b.do(hcp.Command{Verb: hcp.VerbDelete, VM: vm}).Job)
	b.wantDriftEvents(vm, "vm.drift_detected machine", "vm.drift_cleared machine")
	b.eventually("the VM is no longer counted", func() bool { return b.cluster().Missing.Count == 0 })
}
