package node

import (
	"context"
	"fmt"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/fault"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// P3, VS4: jobs that waited for one host or storage opened the breaker of the whole cluster.
func TestLocalFaultsLeaveTheBreakerClosed(t *testing.T) {
	for name, cause := range map[string]*hcp.Error{
		"storage": drivers.StorageOffline("nfs-1", "", nil),
		"host":    drivers.HostUnreachable("host-9", nil),
	} {
		t.Run(name, func(t *testing.T) {
			b := newBundle(t)
			made := b.create("web")
			b.final(made.Job)
			b.faults.Set(fault.Rule{Op: "Stop", Err: cause})
			stop := b.do(hcp.Command{Verb: hcp.VerbStop, VM: made.VM, Stop: &hcp.StopVM{Mode: hcp.StopForce}})
			var job hcp.Job
			b.eventually("the stop has failed more often than the breaker tolerates", func() bool {
				var err error
				job, err = b.store.GetJob(t.Context(), "", stop.Job)
				return err == nil && job.Current().Attempts > 10
			})
			if calls := b.faults.Calls("Stop"); calls < job.Current().Attempts-1 || job.Cause != cause.Err.Error() {
				t.Errorf("%d attempts made %d calls, and the cause is %q", job.Current().Attempts, calls, job.Cause)
			}
			b.faults.Set()
			if job := b.final(stop.Job); job.State != hcp.JobSucceeded {
				t.Errorf("stop: %s; error %+v", stepsOf(job), job.Error)
			}
		})
	}
}

// P3: calls that hung on a dead host took every concurrency slot of the cluster.
func TestCallsToADeadHostLeaveSlotsForTheOthers(t *testing.T) {
	b := newBundle(t)
	b.do(hcp.Command{Verb: hcp.VerbClusterPut, Put: &hcp.PutCluster{Cluster: hcp.Cluster{
		ID: b.id, Name: "sim-" + string(b.id), Driver: "sim", Endpoint: b.simURL, Options: map[string]string{"concurrency": "2"}}}})
	byHost := map[string][]hcp.VMID{}
	var dead string
	for i := 0; len(byHost) < 2 || dead == ""; i++ {
		made := b.create(fmt.Sprint("vm-", i))
		b.final(made.Job)
		var host string
		b.eventually("its host is stored", func() bool {
			k, err := b.store.GetVM(t.Context(), "", string(made.VM))
			if err == nil && k.Observed != nil {
				host = k.Observed.Host
			}
			return host != ""
		})
		if byHost[host] = append(byHost[host], made.VM); len(byHost[host]) == 3 {
			dead = host
		}
	}
	down := true
	b.must(b.sim.Host(t.Context(), simapi.HostRequest{Name: dead, Down: &down}))
	b.eventually("the host is known to be down", func() bool { return b.explain(byHost[dead][0]).State == hcp.StateUnknown })

	hang := make(chan struct{})
	release := context.AfterFunc(t.Context(), func() { close(hang) })
	b.faults.Set(fault.Rule{Op: "Volumes", Gate: hang})
	var waiting []hcp.JobID
	for _, id := range byHost[dead] {
		waiting = append(waiting, b.do(hcp.Command{Verb: hcp.VerbCreateVolume, VM: id, Volume: &hcp.VolumeWish{Name: "data", SizeGiB: 1}}).Job)
	}
	b.eventually("a call hangs", func() bool { return b.faults.Calls("Volumes") > 0 })
	for host, vms := range byHost {
		if host == dead {
			continue
		}
		stop := b.do(hcp.Command{Verb: hcp.VerbStop, VM: vms[0], Stop: &hcp.StopVM{Mode: hcp.StopForce}})
		if job := b.final(stop.Job); job.State != hcp.JobSucceeded {
			t.Errorf("stop on a healthy host: %s; error %+v", stepsOf(job), job.Error)
		}
	}

	if release() {
		close(hang)
	}
	down = false
	b.must(b.sim.Host(t.Context(), simapi.HostRequest{Name: dead, Down: &down}))
	for i, id := range waiting {
		job := b.final(id)
		if volumes := b.vm(byHost[dead][i]).Volumes; job.State != hcp.JobSucceeded || volumes[0].Storage == "" {
			t.Errorf("after the host's return: %s; error %+v; volumes %+v", stepsOf(job), job.Error, volumes)
		}
	}
}
