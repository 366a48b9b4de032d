package storetest

import (
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
)

// LoadRoom makes the cluster of CreateCommit large.
func LoadRoom() persistence.Commit {
	limit := hcp.Sizes{VCPUs: 1 << 40, MemoryMiB: 1 << 40, DiskGiB: 1 << 40}
	return persistence.Commit{Capacity: []persistence.CapacityLimit{{Cluster: "cl_1", Limit: limit}}}
}

// CreateCommit is a whole accept of a create, as large as a real one, for tests under
// load and for benchmarks.
func CreateCommit(ids ident.Source) persistence.Commit {
	at := clock.Real().Now()
	id := hcp.VMID(ids.New(hcp.KindVM))
	v := hcp.VM{ID: id, Name: "vm-" + string(id), Org: "org_0193a5b2c4d87e0f9a1b2c3d4e5f6071", Project: "prj_0193a5b2c4d87e0f9a1b2c3d4e5f6071", Owner: "alice",
		Region: "r1", Zone: "zone_0193a5b2c4d87e0f9a1b2c3d4e5f6071", ZoneName: "local", Cluster: "cl_1", Lifecycle: hcp.LifecycleCreating,
		Power: hcp.PowerUnknown, Activity: hcp.JobCreate, Desired: hcp.Desired{Power: hcp.PowerRunning},
		Image:    hcp.ImagePin{ID: "img_0193a5b2c4d87e0f9a1b2c3d4e5f6071", Name: "debian", Version: "12", SHA256: fmt.Sprintf("%064d", 1), Artefact: "debian-12"},
		Flavor:   hcp.FlavorPin{ID: "flv_0193a5b2c4d87e0f9a1b2c3d4e5f6071", Name: "small", VCPUs: 1, MemoryMiB: 512, DiskGiB: 10},
		Hostname: "vm-1", SSHKeys: []string{"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGJ3v0Q0YfGm0l7e2p1fJm9"}, ProviderName: "vm-1-" + id.Short(), Generation: 1, CreatedAt: at, UpdatedAt: at}
	job := hcp.Job{ID: hcp.JobID(ids.New(hcp.KindJob)), Kind: hcp.JobCreate, State: hcp.JobRunning, VM: id, VMName: v.Name, Region: v.Region, Zone: v.Zone, Cluster: v.Cluster,
		Org: v.Org, Project: v.Project, Owner: v.Owner, Phase: hcp.PhaseForward, Queue: 1, CreatedAt: at, StartedAt: at, Deadline: at.Add(2 * time.Hour),
		Requests: []hcp.Request{{Actor: "alice", Via: "api", RequestID: "req_1", TraceID: "trace", At: at}}, TraceID: "trace"}
	for _, name := range []string{"prepare", "create", "configure", "start", "verify"} {
		job.Steps = append(job.Steps, hcp.Step{Name: name, State: hcp.StepPending, Cancellable: true})
	}
	event := func(typ hcp.EventType) hcp.Event {
		sizes := v.Flavor.Sizes()
		return hcp.Event{ID: hcp.EventID(ids.New(hcp.KindEvent)), Type: typ, Subject: hcp.LRNOfVM(v.Region, v.Project, id), Actor: "alice", Time: at, TraceID: "trace",
			Org: v.Org, Project: v.Project, Owner: v.Owner, VM: id, Job: job.ID, Data: hcp.EventData{Name: v.Name, Zone: "local", Sizes: &sizes, NewState: hcp.StateCreating}}
	}
	body, _ := hcp.AcceptedBody(hcp.Known{VM: v}, job)
	return persistence.Commit{
		Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(id)}, VM: &v, Jobs: []hcp.Job{job}, Wake: map[hcp.JobID]time.Time{job.ID: at},
		Events: []hcp.Event{event(hcp.EventResourceCreated), event(hcp.EventJobQueued), event(hcp.EventJobStarted)},
		Holds:  []persistence.QuotaChange{{VM: id, Subjects: hcp.SubjectsOf(v.Org, v.Project, v.Owner), Amounts: hcp.HoldsOf(v.Flavor)}},
		Claims: []persistence.CapacityChange{{Cluster: v.Cluster, VM: id, Sizes: v.Flavor.Sizes()}},
		Key: &persistence.IdempotencyRecord{IdempotencyKey: hcp.IdempotencyKey{Principal: "alice", Project: v.Project, Method: "POST",
			Path: "/v1/projects/" + string(v.Project) + "/vms", Key: ids.New(hcp.KindCommand), Fingerprint: fmt.Sprintf("%064d", 1)},
			Status: 202, Body: body, VM: id, Job: job.ID, CreatedAt: at, ExpiresAt: at.Add(24 * time.Hour)},
		Audit: []hcp.AuditRecord{{ID: hcp.AuditID(ids.New(hcp.KindAudit)), Kind: hcp.AuditCall, Time: at, Actor: "alice", Scope: hcp.ScopeTenant, Action: "vm.create",
			Org: v.Org, Project: v.Project, Result: "accepted", Status: 202, RequestID: hcp.RequestID(ids.New(hcp.KindRequest)), TraceID: "trace", Method: "POST", Path: "/vms"}},
	}
}
