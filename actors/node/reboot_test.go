package node

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/fault"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/persistence"
)

const rebootHost = "host-1"

// runningOnHost creates a running VM on rebootHost.
func (b *bundle) runningOnHost(name string, autoRestart bool) hcp.VMID {
	b.t.Helper()
	v := b.newVM(name)
	v.Host, v.AutoRestart = rebootHost, autoRestart
	b.final(b.do(hcp.Command{Verb: hcp.VerbCreate, VM: v.ID, Create: &hcp.CreateVM{VM: v, Claim: v.Flavor.Sizes(), Start: true}}).Job)
	return v.ID
}

func (b *bundle) outOfBand(verb string, vm hcp.VMID) {
	b.t.Helper()
	_, err := b.sim.OOB(context.Background(), simapi.OOBRequest{Verb: verb, VM: string(vm)})
	b.must(err)
}

func (b *bundle) rebootHost() {
	b.t.Helper()
	b.must(b.sim.Host(context.Background(), simapi.HostRequest{Name: rebootHost, Reboot: true}))
}

func (b *bundle) awaitPower(id hcp.VMID, power hcp.Power) {
	b.t.Helper()
	b.eventually("the VM is "+string(power), func() bool { return b.vm(id).Power == power })
}

func (b *bundle) awaitRestart(id hcp.VMID) {
	b.t.Helper()
	b.eventually("the VM is restarted", func() bool {
		v := b.vm(id)
		return v.LastJob.Kind == hcp.JobStart && v.Power == hcp.PowerRunning && len(v.Conditions) == 0
	})
}

// awaitScans returns when an inventory scan that began after the call has been handled.
func (b *bundle) awaitScans() {
	b.t.Helper()
	n := b.count(simapi.OpList)
	b.eventually("two more inventory scans", func() bool { return b.count(simapi.OpList) >= n+2 })
}

// N1: after a host reboot the VMs stayed off, and nothing said so.
func TestAHostRebootWhileHCPIsDownRestartsOnlyTheVMsThatItStopped(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	crashed, byHost := b.runningOnHost("crashed", true), b.runningOnHost("by-host", true)
	byGuest, underHA, optedOut := b.runningOnHost("by-guest", true), b.runningOnHost("ha", true), b.runningOnHost("opted-out", false)
	b.outOfBand("enable_ha", underHA)
	b.outOfBand("host_stop", byHost)
	b.outOfBand("stop", byGuest)
	b.awaitPower(byHost, hcp.PowerStopped)
	b.awaitPower(byGuest, hcp.PowerStopped)
	b.stop()
	b.rebootHost()
	b.start()
	b.awaitRestart(crashed)
	b.awaitRestart(byHost)
	b.eventually("the others are reported", func() bool { return b.cluster().Stopped == hcp.VMSample{Count: 3, First: byGuest} })
	for _, id := range []hcp.VMID{byGuest, underHA, optedOut} {
		if v := b.vm(id); v.LastJob.Kind != hcp.JobCreate || v.Activity != "" {
			t.Errorf("%s was started", v.Name)
		}
	}
}

func TestARestartWaitsForMaintenanceAndFreezes(t *testing.T) {
	t.Parallel()
	freeze := func(f hcp.Freeze) func(*bundle, bool) {
		return func(b *bundle, on bool) {
			body, err := json.Marshal(f)
			b.must(err)
			change := persistence.RecordChange{Record: persistence.Record{Kind: persistence.RecordFreeze, ID: "frz_1", Name: f.Key(), Body: body}}
			if !on {
				change.Version, change.Delete = 1, true
			}
			b.must(b.store.Commit(context.Background(), persistence.Commit{Records: []persistence.RecordChange{change}}))
			b.eventually("the node has read the freezes", func() bool { return len(b.node.Freezes()) > 0 == on })
		}
	}
	for name, hold := range map[string]func(*bundle, bool){
		"observe mode":   freeze(hcp.Freeze{Scope: hcp.FreezeAll, Observe: true}),
		"project freeze": freeze(hcp.Freeze{Scope: hcp.FreezeProject, Target: string(testProject)}),
		"cluster maintenance": func(b *bundle, on bool) {
			b.do(hcp.Command{Verb: hcp.VerbClusterMaintenance, Enable: on})
		},
		"host maintenance": func(b *bundle, on bool) {
			b.must(b.sim.Host(context.Background(), simapi.HostRequest{Name: rebootHost, Maintenance: &on}))
			b.eventually("the probe shows it", func() bool { return b.cluster().Info.Hosts[0].Maintenance == on })
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBundle(t)
			id := b.runningOnHost("web", true)
			hold(b, true)
			b.rebootHost()
			b.awaitPower(id, hcp.PowerStopped)
			b.restart()
			b.awaitScans()
			if v := b.vm(id); v.Activity != "" || v.LastJob.Kind != hcp.JobCreate || !v.HasCondition("host_reboot") {
				t.Fatalf("activity %q, last job %s, conditions %+v", v.Activity, v.LastJob.Kind, v.Conditions)
			}
			hold(b, false)
			b.awaitRestart(id)
		})
	}
}

func TestAHostRebootDuringAJobIsNotMissed(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	id := b.runningOnHost("web", true)
	rebooted := make(chan struct{})
	b.faults.Set(fault.Rule{Op: "Snapshot", When: fault.Before, Err: refusedByProvider, Gate: rebooted})
	b.do(hcp.Command{Verb: hcp.VerbSnapshot, VM: id, Snapshot: &hcp.SnapshotVM{Name: "before"}})
	b.rebootHost()
	b.awaitScans()
	close(rebooted)
	b.awaitRestart(id)
}

// P13: a VM that was paused by an I/O error was shown as running and could not be resumed.
func TestAnIOErrorIsReportedUntilTheVMIsResumed(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	id := b.runningOnHost("web", true)
	b.outOfBand("io_error", id)
	b.awaitPower(id, hcp.PowerPaused)
	if v := b.vm(id); !v.HasCondition(hcp.ConditionIOError) {
		t.Errorf("conditions %+v", v.Conditions)
	}
	b.eventually("operators are told", func() bool { return b.cluster().IOErrors == hcp.VMSample{Count: 1, First: id} })
	job := b.final(b.do(hcp.Command{Verb: hcp.VerbResume, VM: id}).Job)
	if v := b.vm(id); job.State != hcp.JobSucceeded || v.Power != hcp.PowerRunning || len(v.Conditions) > 0 {
		t.Errorf("%s; power %s, conditions %+v", stepsOf(job), v.Power, v.Conditions)
	}
	b.eventually("the warning ends", func() bool { return b.cluster().IOErrors.Count == 0 })
}

func (b *bundle) setAutoRestart(id hcp.VMID) {
	b.t.Helper()
	b.do(hcp.Command{Verb: hcp.VerbUpdate, VM: id, Update: &hcp.UpdateVM{AutoRestart: new(true)}})
}

func TestAutoRestartFollowsWhatHappenedToTheVMBefore(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	enabledLater, rebooted := b.runningOnHost("enabled-later", false), b.runningOnHost("rebooted", true)
	binned, stopped := b.runningOnHost("binned", true), b.runningOnHost("stopped", true)
	b.setAutoRestart(enabledLater)
	b.final(b.do(hcp.Command{Verb: hcp.VerbReboot, VM: rebooted}).Job)
	b.final(b.do(hcp.Command{Verb: hcp.VerbStop, VM: stopped}).Job)
	b.final(b.do(hcp.Command{Verb: hcp.VerbDelete, VM: binned, Delete: &hcp.DeleteVM{Retention: time.Hour}}).Job)
	b.rebootHost()
	b.awaitRestart(enabledLater)
	b.awaitRestart(rebooted)
	b.do(hcp.Command{Verb: hcp.VerbRestore, VM: binned})
	b.awaitScans()
	for _, id := range []hcp.VMID{binned, stopped} {
		if v := b.vm(id); v.Power != hcp.PowerStopped || v.Activity != "" || len(v.Conditions) > 0 {
			t.Errorf("%s: power %s, activity %q, conditions %+v", v.Name, v.Power, v.Activity, v.Conditions)
		}
	}
}

func TestAllVMsOfAHostAreRestartedOnce(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	var ids []hcp.VMID
	for i := range 40 {
		ids = append(ids, b.runningOnHost("web-"+strconv.Itoa(i), true))
	}
	b.rebootHost()
	for _, id := range ids {
		b.awaitRestart(id)
		if v := b.vm(id); len(v.AutoRestarts) != 1 {
			t.Errorf("%s was restarted %d times", v.Name, len(v.AutoRestarts))
		}
	}
}

func TestScansOfAnIdleClusterCommitNothing(t *testing.T) {
	t.Parallel()
	b := upgradedInstallation(t)
	b.runningOnHost("running", true)
	b.plant(markerAt(time.Hour), "theirs")
	for verb, power := range map[string]hcp.Power{"stop": hcp.PowerStopped, "host_stop": hcp.PowerStopped, "io_error": hcp.PowerPaused} {
		id := b.runningOnHost(strings.ReplaceAll(verb, "_", "-"), true)
		b.outOfBand(verb, id)
		b.awaitPower(id, power)
	}
	b.eventually("several scans in a row commit nothing", func() bool {
		before := b.store.Stats().Commits
		b.awaitScans()
		b.awaitScans()
		return b.store.Stats().Commits == before
	})
}
