package sagatest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// End is where a VM came to rest: what two runs of one story must have in common.
type End struct {
	Lifecycle  hcp.Lifecycle
	Power      hcp.Power // of an active VM; what others last had means nothing
	Holding    bool
	Machines   int
	Machine    hcp.Power
	Conditions string
	Jobs       string // kind and state of each, in order
	Volumes    string // name, size and state of each
	HasMoved   bool
}

// EndOf reads it.
func (w *World) EndOf(id hcp.VMID) End {
	w.t.Helper()
	st, ok := w.VM(id)
	if !ok {
		return End{}
	}
	e := End{Lifecycle: st.VM.Lifecycle, Holding: st.VM.Holding, HasMoved: st.VM.Cluster != w.Cluster}
	if e.Lifecycle == hcp.LifecycleActive {
		e.Power = st.VM.Power
	}
	for _, m := range w.MachinesOf(id) {
		e.Machines, e.Machine = e.Machines+1, m.Power
	}
	var types, jobs []string
	for _, c := range st.VM.Conditions {
		types = append(types, c.Type)
	}
	for _, j := range w.JobsOf(id) {
		if j.Kind != hcp.JobReconcileMove && (j.Kind != hcp.JobConfirmMove || j.Params.Trigger == "") { // These follow lost calls.
			jobs = append(jobs, j.Kind.Word()+" "+string(j.State))
		}
	}
	e.Volumes = shownVolumes(st.VM)
	slices.Sort(types)
	e.Conditions, e.Jobs = strings.Join(types, ","), strings.Join(jobs, ", ")
	return e
}

// JobsOf lists the jobs of a VM in the order in which they were asked for.
func (w *World) JobsOf(id hcp.VMID) []hcp.Job {
	w.t.Helper()
	jobs, err := w.ground.Store.ListJobs(context.Background(), persistence.JobFilter{VM: id, Page: persistence.Page{Limit: 1000}})
	w.must(err)
	slices.SortFunc(jobs, func(a, b hcp.Job) int { return int(a.Queue - b.Queue) })
	return jobs
}

// Check says what is wrong with the world; nothing is when the list is empty. It is
// meant for moments at which no job is open.
func (w *World) Check() []string {
	w.t.Helper()
	wrong := append(w.CheckAlways(), w.checkMove()...)
	claimed, held := hcp.Sizes{}, map[hcp.Resource]int64{}
	for _, id := range w.vms {
		st, ok := w.VM(id)
		if !ok {
			continue
		}
		wrong = append(wrong, w.checkAtRest(st)...)
		wrong = append(wrong, w.checkJournal(id)...)
		wrong = append(wrong, w.checkVolumes(st.VM)...)
		wrong = append(wrong, w.checkNICs(st.VM)...)
		wrong = append(wrong, w.checkSecurityGroups(st.VM)...)
		wrong = append(wrong, w.checkHost(st.VM)...)
		wrong = append(wrong, w.checkCopies(st.VM)...)
		counted := st.VM.KeptHolds()
		if st.VM.Holding {
			counted, claimed = st.VM.Holds(), claimed.Plus(st.VM.Flavor.Sizes())
		}
		claimed.DiskGiB += int64(st.VM.ClaimedVolumeGiB())
		for r, n := range counted {
			held[r] += n
		}
	}
	wrong = append(wrong, w.checkCaptures(held)...)
	return append(wrong, w.checkBooks(claimed, held)...)
}

// CheckAlways says what is wrong that must hold at each moment, jobs at work or not.
func (w *World) CheckAlways() (wrong []string) {
	w.t.Helper()
	all, err := w.ground.Machines()
	w.must(err)
	count := map[hcp.VMID]int{}
	for _, m := range all {
		if m.Marker != "" || !w.isStranger(m.ID) {
			count[m.Marker]++
		}
	}
	wrong = append(w.checkStrangers(all), w.checkMetered()...)
	for _, id := range w.vms {
		if count[id] > 1 {
			wrong = append(wrong, fmt.Sprintf("%s has %d machines", id.Short(), count[id]))
		}
	}
	if n := count[""]; n > 0 {
		wrong = append(wrong, fmt.Sprintf("%d machines or disks belong to nobody", n))
	}
	drift, err := w.ground.Store.VerifyQuota(context.Background(), w.Project)
	w.must(err)
	if len(drift) > 0 {
		wrong = append(wrong, fmt.Sprintf("the quota drifts: %+v", drift))
	}
	return wrong
}

// checkAtRest looks at one VM that no job works at.
func (w *World) checkAtRest(st persistence.VMState) (wrong []string) {
	v := st.VM
	say := func(format string, args ...any) {
		wrong = append(wrong, v.ID.Short()+" "+fmt.Sprintf(format, args...))
	}
	machines := w.MachinesOf(v.ID)
	if len(st.Jobs) > 0 || v.Activity != "" || v.Waiting != nil {
		say("is not at rest: activity %q, %d jobs", v.Activity, len(st.Jobs))
	}
	for _, m := range machines {
		if m.IsBusy || m.Disks != 1 {
			say("left a machine that is busy (%v) or has %d disks", m.IsBusy, m.Disks)
		}
	}
	isHeld := hasCondition(v, "residue") || v.Rebuilding != nil // what holds nothing any more is a leftover
	named := isHeld || hasCondition(v, "leftover")
	switch v.Lifecycle {
	case hcp.LifecycleActive:
		isMissing := hasCondition(v, "missing")
		switch {
		case isMissing && len(machines) > 0, !isMissing && len(machines) != 1:
			say("is active with %d machines", len(machines))
		case v.Ref == nil:
			say("is active without a provider id")
		case len(machines) == 1 && v.Ref.ID != machines[0].ID:
			say("has the provider id %s, its machine %s", v.Ref.ID, machines[0].ID)
		case len(machines) == 1 && v.Power != machines[0].Power:
			say("is %s, its machine %s", v.Power, machines[0].Power)
		case !v.Holding:
			say("is active and holds nothing")
		}
	case hcp.LifecycleBinned:
		if len(machines) != 1 || machines[0].Power != hcp.PowerStopped || !v.Holding {
			say("is in the recycle bin, holding %v, with the machines %+v", v.Holding, machines)
		}
	case hcp.LifecycleDeleted:
		if v.Holding || v.Ref != nil {
			say("is deleted, holding %v, ref %v", v.Holding, v.Ref)
		}
		if len(machines) > 0 && !w.isAbandoned(v.ID) && (v.Adoption == nil || !named) {
			say("is deleted, and its machine is there")
		}
	case hcp.LifecycleError:
		if v.Holding != isHeld {
			say("is in error, holding %v, residue named %v", v.Holding, isHeld)
		}
		if len(machines) > 0 && !named && !w.isAbandoned(v.ID) {
			say("is in error, its machine is there, and no residue is named")
		}
	default:
		say("rests as %s", v.Lifecycle)
	}
	return append(wrong, w.checkIntent(v)...)
}

func hasCondition(v hcp.VM, typ string) bool {
	return slices.ContainsFunc(v.Conditions, func(c hcp.Condition) bool { return c.Type == typ })
}

// isAbandoned reports whether an operator has taken over what the VM left.
func (w *World) isAbandoned(id hcp.VMID) bool {
	return slices.ContainsFunc(w.JobsOf(id), func(j hcp.Job) bool { return j.Abandoned != nil })
}

// CheckGoal says what a job that succeeded did not reach, as the VM stands now.
func (w *World) CheckGoal(j hcp.Job) (wrong []string) {
	w.t.Helper()
	want := 1
	power, _ := j.PowerAfter()
	switch j.Kind {
	case hcp.JobDelete, hcp.JobCleanup, hcp.JobUnmanage:
		want = 0
	case hcp.JobDeleteVolume, hcp.JobMigrateVolume, hcp.JobConfirmMove:
		if st, _ := w.VM(j.VM); st.VM.Lifecycle == hcp.LifecycleDeleted { // it outlived its VM
			want = 0
		}
	}
	machines := w.MachinesOf(j.VM)
	switch {
	case j.State != hcp.JobSucceeded:
	case len(machines) != want:
		wrong = append(wrong, fmt.Sprintf("%s: %s succeeded, and there are %d machines", j.VM.Short(), j.Kind, len(machines)))
	case want == 1 && power != "" && machines[0].Power != power:
		wrong = append(wrong, fmt.Sprintf("%s: %s succeeded, and the machine is %s", j.VM.Short(), j.Kind, machines[0].Power))
	case want == 1:
		wrong = w.checkMachine(j, machines[0])
	}
	return wrong
}

// checkIntent proves that no provider call may go out any more: the turn of no step
// of no job passes the fence.
func (w *World) checkIntent(v hcp.VM) (wrong []string) {
	ctx := context.Background()
	cl, err := w.ground.Store.LoadCluster(ctx, string(w.Cluster))
	w.must(err)
	st, err := w.ground.Store.LoadVM(ctx, v.ID)
	w.must(err)
	for _, j := range w.JobsOf(v.ID) {
		for _, s := range j.Steps {
			for _, turn := range []persistence.Turn{{Job: j.ID, Step: s.Name, Attempt: s.Attempts}, {Job: j.ID, Step: "undo:" + s.Name, Attempt: s.UndoTries}} {
				err := w.ground.Store.CheckFence(ctx, persistence.Fence{Node: cl.Holder.Node, Incarnation: cl.Holder.Incarnation,
					Cluster: w.Cluster, ClusterEpoch: cl.Epoch, VM: v.ID, VMEpoch: st.Epoch, Turn: turn})
				if _, fenced := persistence.RefusalOf(err); !fenced {
					wrong = append(wrong, fmt.Sprintf("%s: the lease of %s %s is still open: %v", v.ID.Short(), j.Kind.Word(), turn.Step, err))
				}
			}
		}
	}
	return wrong
}

// ends are the events that a job has exactly one of, unless it was taken up again.
var ends = []hcp.EventType{hcp.EventJobSucceeded, hcp.EventJobFailed, hcp.EventJobCancelled, hcp.EventJobAttention, hcp.EventJobAbandoned}

// checkJournal compares the jobs with what was told of them.
func (w *World) checkJournal(id hcp.VMID) (wrong []string) {
	events, err := w.ground.Store.VMHistory(context.Background(), id, 0, 1000)
	w.must(err)
	told := map[hcp.JobID]int{}
	for _, e := range events {
		if slices.Contains(ends, e.Type) {
			told[e.Job]++
		}
	}
	for _, j := range w.JobsOf(id) {
		again := j.Abandoned != nil || slices.ContainsFunc(j.Steps, func(s hcp.Step) bool { return s.UndoBase > 0 })
		switch n := told[j.ID]; {
		case !j.State.Final():
			wrong = append(wrong, fmt.Sprintf("%s: %s is %s", id.Short(), j.Kind, Steps(j)))
		case n != 1 && !(again && n > 1):
			wrong = append(wrong, fmt.Sprintf("%s: the end of %s was told %d times", id.Short(), j.Kind, n))
		case j.State == hcp.JobNeedsAttention && len(j.Residue) == 0:
			wrong = append(wrong, fmt.Sprintf("%s: %s needs attention and names no residue", id.Short(), j.Kind))
		case j.State == hcp.JobFailed && j.Error == nil:
			wrong = append(wrong, fmt.Sprintf("%s: %s failed and does not say why", id.Short(), j.Kind))
		}
	}
	return wrong
}

// checkBooks compares quota and room with what VMs hold.
func (w *World) checkBooks(claimed hcp.Sizes, held map[hcp.Resource]int64) (wrong []string) {
	ctx := context.Background()
	room, err := w.ground.Store.ClusterCapacity(ctx)
	w.must(err)
	if got := room[w.homeCluster()].Claimed; got != claimed {
		wrong = append(wrong, fmt.Sprintf("claimed on the cluster: %+v, of VMs: %+v", got, claimed))
	}
	uses, err := w.ground.Store.Quota(ctx, hcp.SubjectsOf(w.org, w.Project, "tester"))
	w.must(err)
	for _, u := range uses {
		got := map[hcp.Resource]int64{}
		for _, l := range u.Lines {
			if l.Used != 0 {
				got[l.Resource] = l.Used
			}
		}
		if !maps.Equal(got, held) {
			wrong = append(wrong, fmt.Sprintf("quota of the %s: %v used, VMs hold %v", u.Subject.Scope, got, held))
		}
	}
	return wrong
}
