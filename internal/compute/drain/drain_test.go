package drain

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	source = "kvm1"
	target = "kvm2"
)

// Fake is a cluster with admission. A migration ends when its job is read for the second time.
type Fake struct {
	persistence.Store
	mu       sync.Mutex
	vms      []*hcp.VM
	refusals map[hcp.VMID]error
	cordons  []hcp.Cordon
	found    hcp.HostInventory
	keys     map[string]hcp.JobID
	jobs     map[hcp.JobID]*hcp.Job
	started  []string // the VM of each job
	hangs    bool     // Migrations end only if they are cancelled.
}

// NewFake has VMs on the source host, each smaller than the one before.
func NewFake(names ...string) *Fake {
	f := &Fake{refusals: map[hcp.VMID]error{}, keys: map[string]hcp.JobID{}, jobs: map[hcp.JobID]*hcp.Job{}}
	for i, name := range names {
		f.vms = append(f.vms, &hcp.VM{ID: hcp.VMID(name), Name: name, Project: "shop", Lifecycle: hcp.LifecycleActive,
			Flavor: hcp.FlavorPin{MemoryMiB: 10000 - i}, Ref: &hcp.ProviderRef{Host: source}})
	}
	return f
}

func (f *Fake) vm(id hcp.VMID) *hcp.VM {
	return f.vms[slices.IndexFunc(f.vms, func(vm *hcp.VM) bool { return vm.ID == id })]
}

func (f *Fake) LoadCluster(context.Context, string) (st persistence.ClusterState, _ error) {
	st.Cluster.Cordons = f.cordons
	return st, nil
}

func (f *Fake) ListVMs(_ context.Context, filter persistence.VMFilter) (rows []hcp.Known, _ error) {
	for _, vm := range f.vms {
		if filter.Cluster != "" && (filter.Lifecycle == hcp.LifecycleDeleted) == (vm.Lifecycle == hcp.LifecycleDeleted) {
			rows = append(rows, hcp.Known{VM: *vm})
		}
	}
	return rows, nil
}

func (f *Fake) GetVM(_ context.Context, _ hcp.ProjectID, id string) (hcp.Known, error) {
	return hcp.Known{VM: *f.vm(hcp.VMID(id))}, nil
}

func (*Fake) ListJobs(context.Context, persistence.JobFilter) ([]hcp.Job, error) { return nil, nil }

func (*Fake) GetRecord(context.Context, persistence.RecordKind, string) (persistence.Record, error) {
	return persistence.Record{}, hcp.NotFound("record")
}

func (f *Fake) FindKey(_ context.Context, key hcp.IdempotencyKey) (persistence.IdempotencyRecord, error) {
	if job := f.keys[key.Key]; job != "" {
		return persistence.IdempotencyRecord{Job: job}, nil
	}
	return persistence.IdempotencyRecord{}, hcp.NotFound("key")
}

func (f *Fake) GetJob(_ context.Context, _ hcp.ProjectID, id hcp.JobID) (hcp.Job, error) {
	job := f.jobs[id]
	if job.Step++; job.Step > 1 && !job.State.Final() && !f.hangs {
		job.State, f.vm(job.VM).Ref = hcp.JobSucceeded, &hcp.ProviderRef{Host: target}
	}
	return *job, nil
}

// admission is the fake as a resource.Submitter. A store has another method of that name.
type admission struct{ *Fake }

func (f admission) Submit(_ context.Context, r resource.Request) (answer hcp.Answer, err error) {
	switch cmd := r.Command; {
	case cmd != nil && cmd.Verb == hcp.VerbClusterCordon:
		f.cordons = []hcp.Cordon{*cmd.Cordon}
	case cmd != nil && cmd.Verb == hcp.VerbCancel:
		f.jobs[cmd.Job].State = hcp.JobCancelled
	case cmd != nil:
		answer.Body, err = json.Marshal(f.found)
	case f.refusals[hcp.VMID(r.Target)] != nil:
		err = f.refusals[hcp.VMID(r.Target)]
	case r.DryRun:
		answer.Body, err = json.Marshal(hcp.MigrationPlan{To: target})
	case f.keys[r.Key.Key] != "":
		answer.Job = f.keys[r.Key.Key]
	default:
		answer.Job = hcp.JobID(fmt.Sprint("job_", len(f.jobs)))
		f.keys[r.Key.Key], f.started = answer.Job, append(f.started, r.Target)
		f.jobs[answer.Job] = &hcp.Job{VM: hcp.VMID(r.Target), State: hcp.JobRunning, Params: hcp.JobParams{Migrate: &hcp.MigrateVM{To: hcp.Seat{Host: target}}}}
	}
	return answer, err
}

// Serve makes a step's call use the fake.
func (f *Fake) Serve(job *kind.Job, call func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	job.Store, job.Submitter = f, admission{f}
	call()
}

// Check reports a VM with two migrations, or a migration that is still running.
func (f *Fake) Check() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(slices.Compact(slices.Sorted(slices.Values(f.started)))) != len(f.started) {
		return fmt.Errorf("a VM was migrated twice: %v", f.started)
	}
	for id, job := range f.jobs {
		if !job.State.Final() {
			return fmt.Errorf("%s is still running", id)
		}
	}
	return nil
}

// run is a drain without the engine. Each call takes a minute.
type run struct {
	*object
	t           *testing.T
	mostRunning int
}

func begin(t *testing.T, f *Fake) *run {
	r := &run{t: t, object: &object{Spec: Spec{Cluster: "lab", Host: source, Parallel: 2}, Job: &kind.Job{Store: f, Submitter: admission{f},
		Job: hcp.Job{Requests: []hcp.Request{{}}}, Now: time.Time{}.Add(time.Hour), NewID: func(hcp.IDKind) string { return "id" }}}}
	if err := cordon(t.Context(), r.object); err != nil {
		t.Fatal(err)
	}
	return r
}

// repeat calls a step up to n times while it is pending.
func (r *run) repeat(step func(context.Context, *object) error, n int) (err error) {
	for range n {
		r.Job.Now, err = r.Job.Now.Add(time.Minute), step(r.t.Context(), r.object)
		r.mostRunning = max(r.mostRunning, len(r.Job.Children))
		if _, isPending := err.(kind.Pending); !isPending {
			break
		}
	}
	return err
}

// ends repeats a step to its end, and compares the reason of its error and the result.
func (r *run) ends(step func(context.Context, *object) error, reason, result string) {
	r.t.Helper()
	if err := r.repeat(step, 2000); (err == nil) != (reason == "") || err != nil && hcp.AsError(err).Reason != reason {
		r.t.Errorf("the step returned %v, want the reason %q", err, reason)
	}
	var got []string
	for _, vm := range r.Status.all() {
		got = append(got, strings.TrimSpace(fmt.Sprint(vm.Name, " ", vm.State, " ", vm.Reason)))
	}
	if result != "" && strings.Join(got, ", ") != result {
		r.t.Errorf("the result is %q, want %q", strings.Join(got, ", "), result)
	}
}

func rejected(reason string) error {
	return hcp.MigrationRefusal([]hcp.RejectedHost{{Host: "down", Reason: "unreachable"}, {Host: target, Reason: reason}})
}

func TestVMsThatCannotMigrateDoNotStopTheOthers(t *testing.T) {
	f := NewFake("large", "apart", "passthrough", "frozen", "busy", "small")
	f.refusals = map[hcp.VMID]error{"large": rejected("no_room"), "apart": rejected("anti_affinity"), "passthrough": rejected("cannot_migrate"),
		"frozen": hcp.Freeze{Scope: hcp.FreezeProject}.Refusal()}
	f.vm("busy").Activity = hcp.JobSnapshot
	f.found.Items, f.found.Counterparts = []hcp.Orphan{{Name: "legacy"}}, []hcp.VMID{"moved"}
	f.vms = append(f.vms, &hcp.VM{ID: "moved", Name: "moved", Ref: &hcp.ProviderRef{Host: "elsewhere"}})
	f.vms = append(f.vms, &hcp.VM{Name: "gone", Lifecycle: hcp.LifecycleDeleted, Volumes: []hcp.Volume{{Name: "data"}}})
	begin(t, f).ends(evacuate, reasonVMsRemain, "small migrated, large stuck no_capacity, apart stuck placement_group, passthrough stuck blocked, "+
		"frozen stuck busy, busy stuck busy, gone ignored detached_volumes, moved ignored retired, legacy ignored unmanaged")
}

func TestManyVMsMigrateLargestFirstAndAFewAtATime(t *testing.T) {
	var names []string
	for i := range 300 {
		names = append(names, fmt.Sprint("vm-", i))
	}
	f := NewFake(names...)
	slices.Reverse(f.vms)
	r := begin(t, f)
	r.ends(evacuate, "", "")
	if !slices.Equal(f.started, names) || r.mostRunning != 2 {
		t.Errorf("%d ran at a time, in the order %v", r.mostRunning, f.started)
	}
}

func TestAHardAffinityGroupMigratesTogetherOrNotAtAll(t *testing.T) {
	f := NewFake("alone", "a1", "b1", "a2", "b2")
	for _, vm := range f.vms[1:] {
		vm.Group = &hcp.GroupPin{ID: hcp.PlacementGroupID(vm.Name[:1]), Rule: hcp.RuleAffinity, Hard: true}
	}
	f.refusals["b2"] = rejected("cannot_migrate")
	begin(t, f).ends(evacuate, reasonVMsRemain, "a1 migrated, a2 migrated, alone migrated, b1 stuck placement_group, b2 stuck blocked")
}

func TestACreateFromBeforeTheCordonIsAwaited(t *testing.T) {
	f := NewFake("late")
	late := f.vm("late")
	late.Lifecycle, late.Activity, late.Ref = hcp.LifecycleCreating, hcp.JobCreate, nil
	r := begin(t, f)
	_ = r.repeat(evacuate, 3)
	late.Lifecycle, late.Activity, late.Ref = hcp.LifecycleActive, "", &hcp.ProviderRef{}
	f.refusals["late"] = hcp.Errorf(hcp.CodeUnavailable, "host_unknown", "no inventory scan has seen it yet")
	_ = r.repeat(evacuate, 3)
	clear(f.refusals)
	late.Ref.Host = source
	r.ends(evacuate, "", "late migrated")
}

func TestAVMThatArrivesLateDoesNotWaitForARunningMigration(t *testing.T) {
	f := NewFake("slow", "late")
	f.hangs, f.vm("late").Ref.Host = true, target
	r := begin(t, f)
	_ = r.repeat(evacuate, 3)
	f.vm("late").Ref.Host = source
	if _ = r.repeat(evacuate, 2); len(f.started) != 2 {
		t.Errorf("only %v began to migrate", f.started)
	}
}

func TestCapacityIsCheckedAgainAfterTheOtherMigrations(t *testing.T) {
	f := NewFake("a", "b")
	f.refusals["b"] = rejected("no_room")
	r := begin(t, f)
	_ = r.repeat(evacuate, 1)
	clear(f.refusals)
	r.ends(evacuate, "", "a migrated, b migrated")
}

func TestAFailedOrReturnedVMIsNotMigratedAgain(t *testing.T) {
	f := NewFake("fails", "returns", "c")
	r := begin(t, f)
	_ = r.repeat(evacuate, 2)
	f.jobs["job_0"].State = hcp.JobFailed
	_ = r.repeat(evacuate, 1)
	f.vm("returns").Ref.Host = source
	r.ends(evacuate, reasonVMsRemain, "fails stuck migration_failed, returns stuck returned, c migrated")
}

func TestADrainFailsUnlessTheHypervisorConfirmsThatTheHostIsEmpty(t *testing.T) {
	f := NewFake("a", "unseen")
	f.vm("unseen").Ref.Host, f.found.VMs = target, []hcp.VMID{"a", "unseen"}
	begin(t, f).ends(evacuate, reasonVMsRemain, "a stuck returned, unseen stuck stopped")

	f = NewFake("a")
	f.found.Unreached = []string{source}
	begin(t, f).ends(evacuate, reasonUnreachable, "a migrated")
}

func TestUncordonLetsRunningMigrationsFinish(t *testing.T) {
	f := NewFake("a", "b", "c")
	r := begin(t, f)
	_ = r.repeat(evacuate, 2)
	f.cordons = nil
	r.ends(evacuate, reasonUncordoned, "a migrated, b migrated, c stuck stopped")
}

func TestARequestThatJoinsAfterAnUncordonCordonsTheHostAgain(t *testing.T) {
	f := NewFake("a", "b", "c")
	r := begin(t, f)
	_ = r.repeat(evacuate, 2)
	f.cordons, r.Job.Requests = nil, append(r.Job.Requests, hcp.Request{})
	r.ends(evacuate, "", "a migrated, b migrated, c migrated")
}

func TestStopCancelsMigrationsWhoseAcceptanceWasNotStored(t *testing.T) {
	f := NewFake("a", "b", "c")
	f.hangs = true
	r := begin(t, f)
	_ = r.repeat(evacuate, 1)
	stored := slices.Clone(r.Status.Tried)
	_ = r.repeat(evacuate, 1)
	r.Status.Tried = stored
	r.ends(stop, "", "a stuck stopped, b stuck stopped, c stuck stopped")
	if err := f.Check(); err != nil || len(f.jobs) != 2 {
		t.Errorf("there are %d jobs: %v", len(f.jobs), err)
	}
}

func TestTheJobKindMatchesTheAPI(t *testing.T) {
	if got := Kind().JobKind(resource.Create); got != v1.JobDrain {
		t.Errorf("the job kind is %s", got)
	}
}
