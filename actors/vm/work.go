package vm

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/platform/correlate"
	"github.com/lotuscloud/hcp/persistence"
)

// Submit hands the run to the provider's workers. Everything it needs is copied:
// the actor goes on meanwhile.
func (a *adapter) Submit(work engine.Work[saga.StepResult]) {
	run, job, now, vm := work.Run, &work.Job, work.Now, a.State.VM.Clone()
	def, remote, slot := a.deps.Core.Kinds[job.Kind], a.remoteFor(job), a.updateSlot()
	var other hcp.ClusterID
	if remote != nil {
		other = remote.cluster
	}
	w := provider.Work{
		VM: vm.ID, Job: job.ID, Project: vm.Project, Kind: job.Kind, Mutates: run.Undo || !def.Steps[run.Step].Reads,
		SourceHost: sourceHost(job), Begun: hasBegun(*job, run), Deadline: work.Deadline, Remote: other,
		Do: func(ctx context.Context, s provider.Session) error {
			run := run
			run.Frozen = s.Frozen
			w := worker{a: a, vm: vm, job: *job, run: run, session: s, turn: work.Intent, epoch: work.Epoch, now: now, remote: remote, slot: slot}
			results := w.do(correlate.With(ctx, correlate.OfJob(*job)), def)
			work.Report(run, results)
			last := results[len(results)-1]
			if s.Stay != nil && staysOut(*job, last) {
				s.Stay()
			}
			// The error may be another cluster's or the network provider's, so it must not reach the circuit breaker.
			// Probes find an outage too.
			if last.Err != nil && !isNetworkOutage(last.Err) && (remote == nil || last.Err.Reason == hcp.ReasonFenced) {
				return last.Err
			}
			return nil
		},
		Refused: func(err *hcp.Error) {
			if err.Reason == hcp.ReasonNotGoverned && !a.deps.Owns(vm.Cluster) {
				// A hand-over is not a failed attempt: the new owner resumes the job.
				a.self.Tell(Moved{Now: true, Cluster: vm.Cluster})
				return
			}
			r := saga.StepResult{Index: run.Step, StartedAt: now(), EndedAt: now(), Result: saga.Fail(err)}
			work.Report(run, []saga.StepResult{r})
		},
	}
	if a.skipsWorkers(job) {
		go func() { _ = w.Do(context.Background(), provider.Session{}) }() // The error is only for the circuit breaker.
		return
	}
	a.deps.Workers.Submit(vm.Cluster, w)
}

// staysOut reports whether a task of the job goes on at the hypervisor when the run
// is over. A guest that was asked to shut down is no work of the hypervisor's.
func staysOut(job hcp.Job, last saga.StepResult) bool {
	switch last.Outcome {
	case saga.Journal:
		return last.Task.IsWork()
	case saga.Again:
		return job.Steps[last.Index].Task.IsWork() && !last.TaskOver
	}
	return false
}

// hasBegun reports whether the job may have called the provider before this run.
func hasBegun(job hcp.Job, run engine.Run) bool {
	return run.Undo || run.Step > 0 || run.Round > 0 || job.Steps[run.Step].Attempts > 1
}

// worker is one run outside of the mailbox.
type worker struct {
	a       *adapter
	vm      hcp.VM
	job     hcp.Job
	run     engine.Run
	session provider.Session
	turn    persistence.Turn
	epoch   int64
	now     func() time.Time
	remote  *remote
	slot    *slot
}

func (w *worker) do(ctx context.Context, def saga.Definition) []saga.StepResult {
	if refusal := w.checkCurrent(ctx); refusal.Err != nil {
		return []saga.StepResult{{Index: w.run.Step, StartedAt: w.now(), EndedAt: w.now(), Result: refusal}}
	}
	if w.run.Undo {
		r := saga.RunUndo(ctx, def, w.run.Step, w.input)
		if w.job.Kind == hcp.JobMigrate && r.Change.Observed != nil && w.session.Report != nil {
			w.session.Report(*r.Change.Observed)
		}
		return []saga.StepResult{r}
	}
	results := saga.Run(ctx, def, w.run.Step, w.input)
	for i, r := range results {
		results[i].Result = w.report(ctx, r.Result)
	}
	return results
}

// report hands a step's observation to the inventory. Only the inventory keeps the HA setting, which a rebuild reads, so
// set_ha is repeated until its observation is stored.
func (w *worker) report(ctx context.Context, r saga.Result) saga.Result {
	switch {
	case r.Change.Observed == nil:
	case w.job.Kind == hcp.JobSetHA && w.session.Record != nil:
		if err := w.session.Record(ctx, *r.Change.Observed); err != nil {
			return saga.Fail(hcp.Errorf(hcp.CodeUnavailable, "store_unavailable", "the VM's HA setting could not be stored").WithCause(err))
		}
	case w.session.Report != nil:
		w.session.Report(*r.Change.Observed)
	}
	return r
}

// input builds what step i may look at.
func (w *worker) input(i int, soFar saga.Change) saga.Input {
	vm := w.vm.Clone()
	soFar.Apply(&vm)
	step := w.job.Steps[i]
	attempt := step.Attempts
	name := step.Name
	round := 0
	switch {
	case w.run.Undo:
		attempt, name, round = step.UndoTries, hcp.UndoOf(step.Name), w.run.Round
	case i == w.run.Step:
		round = w.run.Round
	default:
		attempt++ // joined to the step before; its begin is stored with its end
	}
	token := drivers.Token{VM: vm.ID, Job: w.job.ID, Step: name, Attempt: max(attempt, 1)}
	in := saga.Input{
		VM: vm, Job: w.job, Step: step, Round: round, LostImage: w.a.lostImage(vm), Settle: w.session.Info.SettleTime, Now: w.now,
		Token: token, Keyring: w.a.deps.Keyring,
		Driver: w.driver(step, vm.Cluster, w.session), Mover: mover{w, vm, step}, Peers: peers{w.a.deps}, Images: w.a.deps.Images, Backups: w.a.deps.Backups,
		Spec: func() (drivers.Spec, error) {
			spec, err := w.a.spec(vm)
			spec.Cordoned = w.session.Cordoned
			return spec, err
		},
	}
	if vm.IsOnSubnet() {
		in.ApplyFirewall = w.a.deps.ApplyFirewall
		in.SyncPorts = func(ctx context.Context) (bool, error) { return w.a.syncPorts(ctx, token) }
		in.PortsNote = func() string { return w.a.portsNote(token) }
	}
	if w.job.Kind == hcp.JobRemoveNIC {
		in.Stored = func(ctx context.Context) (hcp.Known, error) { return w.a.deps.Store.GetVM(ctx, "", string(vm.ID)) }
	}
	return in
}

// driver is a cluster's driver behind the fence of this run, which is always that of the VM's own cluster.
func (w *worker) driver(step hcp.Step, cluster hcp.ClusterID, s provider.Session) drivers.Driver {
	deps := w.a.deps
	timeout := min(w.session.CallTimeout, deps.Core.Policy.StepTimeout)
	if left := step.Deadline.Add(w.run.Frozen).Sub(w.now()); !w.run.Undo && !step.Deadline.IsZero() && left > 0 {
		timeout = min(timeout, left)
	}
	fence := persistence.Fence{Node: w.session.Holder.Node, Incarnation: w.session.Holder.Incarnation, Cluster: w.vm.Cluster,
		ClusterEpoch: w.session.ClusterEpoch, VM: w.vm.ID, VMEpoch: w.epoch, Turn: w.turn}
	return &provider.Fenced{
		Inner: s.Driver, Log: &w.a.calls, Now: w.now, Timeout: timeout, MaySend: w.session.MaySend, Admit: s.Admit,
		Check: func(ctx context.Context) error {
			err := deps.Store.CheckFence(ctx, fence)
			if refusal, fenced := persistence.RefusalOf(err); fenced {
				return hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonFenced, "the provider call was superseded before it was sent: %s", hcp.AsError(refusal.Err).Message)
			}
			return err
		},
		Observe: func(ctx context.Context, op string, began, ended time.Time, err error) {
			if deps.Called != nil {
				deps.Called(ctx, cluster, op, began, ended, err)
			}
		},
	}
}

// spec opens what is sealed and describes the machine for the driver.
func (a *adapter) spec(vm hcp.VM) (drivers.Spec, error) {
	s, err := provider.SpecOf(vm, a.deps.Sealer)
	if a.deps.Installation != nil {
		s.Installation = a.deps.Installation().ID
	}
	return s, err
}
