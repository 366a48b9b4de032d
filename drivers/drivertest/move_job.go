package drivertest

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/actors/steps"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/ident"
)

// moveJob runs HCP's own steps of a move, a confirmation or a rollback on the VM of a moveLab.
type moveJob struct {
	*moveLab
	saga.Definition
	job hcp.Job
}

func (l *moveLab) newJob(kind hcp.JobKind) *moveJob {
	j := &moveJob{moveLab: l, Definition: steps.Definitions()[kind]}
	j.job = hcp.Job{ID: hcp.JobID(ident.Random().New(hcp.KindJob)), Kind: kind, Phase: hcp.PhaseForward, Steps: j.Initial()}
	j.job.Params = hcp.JobParams{Move: &hcp.MoveVM{}, StopMode: hcp.StopForce, StartAfter: l.vm.Power == hcp.PowerRunning}
	return j
}

// forward runs the steps from first to last, and stops at the first that fails for good.
func (j *moveJob) forward(first, last int) (failedStep int, err *hcp.Error) {
	for i := first; i <= last; i++ {
		if j.Steps[i].Makes {
			j.vm.ChangeCounterpart(func(target *hcp.VM) { target.CreateIntent, target.SentRefs = true, []string{target.Ref.ID} })
		}
		alone := saga.Definition{Steps: j.Steps[:i+1]}
		if err := j.repeat(i, func(in input) saga.Result { return saga.Run(j.T.Context(), alone, i, in)[0].Result }); err != nil {
			return i, err
		}
	}
	return 0, nil
}

func (j *moveJob) mustRun(first, last int) {
	j.Helper()
	if i, err := j.forward(first, last); err != nil {
		j.Fatalf("the step %s of %s failed: %v: %v", j.Steps[i].Name, j.Kind, err, err.Err)
	}
}

func (j *moveJob) undo(from int) {
	j.Helper()
	j.job.Phase = hcp.PhaseUndo
	for i := from; i >= 0; i-- {
		if !j.HasUndo(i) {
			continue
		}
		j.job.Steps[i].Task, j.job.Steps[i].Ended = nil, &hcp.StepEnd{State: hcp.StepSucceeded}
		if err := j.repeat(i, func(in input) saga.Result { return saga.RunUndo(j.T.Context(), j.Definition, i, in).Result }); err != nil {
			j.Fatalf("the undo of %s failed: %v: %v", j.Steps[i].Name, err, err.Err)
		}
	}
}

type input = func(int, saga.Change) saga.Input

// repeat runs an action until it is done. If the lab kills, the first result after each commit is lost with the drivers.
func (j *moveJob) repeat(i int, run func(input) saga.Result) (failure *hcp.Error) {
	step := &j.job.Steps[i]
	step.Attempts, step.StartedAt = 1, clock.Real().Now()
	round, isKillDue := 0, j.kills
	hasEnded := j.eventually(5*j.Wait, func() bool {
		res := run(func(int, saga.Change) saga.Input { return j.input(*step, round) })
		if isKillDue {
			j.reopen()
			step.Attempts, step.Unknown, isKillDue = step.Attempts+1, true, false
			return false
		}
		res.Change.Apply(&j.vm)
		j.skipMarkerWaits()
		j.job.Residue = append(j.job.Residue, res.Change.Residue...)
		failure = res.Err
		switch round++; res.Outcome {
		case saga.Journal:
			step.Task, round, isKillDue = res.Task, 0, j.kills
		case saga.Failed:
			step.Attempts, round = step.Attempts+1, 0
			if res.TaskOver {
				step.Task = nil
			}
			return res.NoRetry || !res.Err.Code.Entry().Retryable && res.Err.Reason != "busy"
		}
		return res.Outcome == saga.Done
	})
	if !hasEnded {
		j.Fatalf("the step %s of %s does not end: %v", step.Name, j.Kind, failure)
	}
	return failure
}

// skipMarkerWaits makes the next look for a marker volume the last, because no storage of a test caches its listings.
func (j *moveJob) skipMarkerWaits() {
	if c := j.vm.Counterpart; c != nil {
		for i, one := range c.Comparisons {
			if !one.LookUntil.IsZero() {
				c.Comparisons[i].LookUntil = clock.Real().Now()
			}
		}
	}
}

func (j *moveJob) input(step hcp.Step, round int) saga.Input {
	job := j.job
	job.Steps = slices.Clone(job.Steps)
	return saga.Input{
		VM:     j.vm.Clone(),
		Job:    job,
		Step:   step,
		Token:  drivers.Token{VM: j.vm.ID, Job: job.ID, Step: step.Name, Attempt: step.Attempts},
		Driver: j.drivers[j.vm.Cluster],
		Spec:   func() (drivers.Spec, error) { return j.specOn(j.vm.Cluster), nil },
		Now:    func() time.Time { return clock.Real().Now() },
		Round:  round,
		Mover:  j,
	}
}

func (j *moveJob) TakeSlot() bool   { return true }
func (j *moveJob) CancelCopy() bool { return true }

func (j *moveJob) IsRefTaken(context.Context, string) (bool, error) { return false, nil }

func (j *moveJob) Remote(context.Context) (saga.Remote, error) {
	other := j.vm.Counterpart.Cluster
	return saga.Remote{Driver: j.drivers[other], IsSameKind: true, Spec: func() (drivers.Spec, error) { return j.specOn(other), nil }}, nil
}

func (j *moveJob) Copy(req diskcopy.Request) (c saga.Copy) {
	c.SHA256, c.Err = diskcopy.New(j.TempDir()).Copy(context.WithoutCancel(j.T.Context()), req, func(int) {})
	return c
}
