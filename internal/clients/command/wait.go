package command

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

const (
	// LookEvery is how long one look at a job lasts while progress is shown. The
	// server answers at once when the job ends.
	LookEvery = time.Second
	// lookLong is the same when nobody watches.
	lookLong = 20 * time.Second
	// Patience is how long a server that does not answer is waited for: longer than
	// a restart of hcpd takes.
	Patience = time.Minute
)

// WaitFlags are the flags of every mutation that makes a job.
type WaitFlags struct {
	NoWait   bool
	Timeout  time.Duration
	Progress string
	Key      string
	Volume   string // what the verb is about, when it is one of the VM's volumes
}

// AddWaitFlags adds the flags of a command that starts a job.
func (a *App) AddWaitFlags(cmd *cobra.Command) *WaitFlags {
	w := &WaitFlags{}
	cmd.Flags().BoolVar(&w.NoWait, "no-wait", false, "print the job and return without waiting for it")
	a.AddWatchFlags(cmd, w)
	cmd.Flags().StringVar(&w.Key, "idempotency-key", "", "key that makes it safe to repeat this request (default: random)")
	return w
}

// AddWatchFlags are the flags of whoever waits for a job that exists.
func (a *App) AddWatchFlags(cmd *cobra.Command, w *WaitFlags) {
	auto := a.Env[envProgress]
	if auto == "" {
		auto = ProgressAuto
	}
	cmd.Flags().DurationVar(&w.Timeout, "wait-timeout", 30*time.Minute,
		"maximum time to wait for the job; the job keeps running after a timeout")
	cmd.Flags().StringVar(&w.Progress, "progress", auto, "progress format on stderr: auto, plain, json, none (env HCP_PROGRESS)")
}

func (w *WaitFlags) Check() error {
	switch w.Progress {
	case ProgressAuto, ProgressPlain, progressJSON, ProgressNone:
	default:
		return failure.Usage("invalid_flag", "--progress must be auto, plain, json or none, not %q", w.Progress)
	}
	if w.Timeout <= 0 {
		return failure.Usage("invalid_flag", "--wait-timeout must be greater than 0; use --no-wait to skip waiting")
	}
	return nil
}

// LookFunc reads a job and blocks until it is final, or for the given time.
type LookFunc func(ctx context.Context, timeout time.Duration) (hcp.JobView, error)

// Follow waits until the job is final and shows how it goes on. A server that
// does not answer is waited for: the job goes on without hcpctl.
func (a *App) Follow(ctx context.Context, w *WaitFlags, show Progress, job hcp.JobID, look LookFunc) (hcp.JobView, error) {
	started := a.Clock.Now()
	timed, cancel := context.WithCancelCause(ctx)
	stop := a.Clock.AfterFunc(w.Timeout, func() { cancel(ErrWaitTimedOut) })
	defer func() { stop(); cancel(nil) }()
	each := LookEvery
	if _, silent := show.(SilentProgress); silent {
		each = lookLong
	}
	var last hcp.JobView
	var silentSince time.Time
	for {
		j, err := look(timed, each)
		switch {
		case err == nil:
			last, silentSince = j, time.Time{}
			show.Update(j)
			if j.State.Final() {
				return j, nil
			}
		case ctx.Err() != nil:
			return last, a.detached(job, last)
		case errors.Is(context.Cause(timed), ErrWaitTimedOut):
			return last, a.waitTimedOut(job, last, a.Clock.Now().Sub(started))
		case !IsPassing(err):
			return last, err
		case IsLimited(err): // The server is up, so only --wait-timeout ends the wait.
			silentSince = time.Time{}
			show.Notice(LimitedNotice(err))
			a.AwaitRetryAfter(timed, err)
		default:
			if silentSince.IsZero() {
				silentSince = a.Clock.Now()
			}
			if a.Clock.Now().Sub(silentSince) > Patience {
				f := a.About("job", string(job), "watch").Failed(err)
				f.Job, f.Try = job, a.CommandLine("job", "wait", string(job))
				return last, f
			}
			show.Notice("the server is unreachable, retrying: " + a.About("", "", "").Failed(err).Message)
			a.Pause(timed, time.Second)
		}
		if ctx.Err() == nil && timed.Err() != nil {
			return last, a.waitTimedOut(job, last, a.Clock.Now().Sub(started))
		}
	}
}

var ErrWaitTimedOut = errors.New("the wait timed out")

// Pause waits for d or the end of ctx.
func (a *App) Pause(ctx context.Context, d time.Duration) {
	done := make(chan struct{})
	stop := a.Clock.AfterFunc(d, func() { close(done) })
	defer stop()
	select {
	case <-done:
	case <-ctx.Done():
	}
}

func (a *App) detached(job hcp.JobID, last hcp.JobView) *failure.Error {
	try := a.CommandLine("job", "wait", string(job))
	return &failure.Error{Code: failure.CodeInterrupted, Message: "the job is still running: " + try, Job: job, Trace: last.TraceID, Try: try}
}

func (a *App) waitTimedOut(job hcp.JobID, last hcp.JobView, waited time.Duration) *failure.Error {
	state := ""
	if last.State != "" {
		state = ", which is " + jobText(last, a.Clock.Now())
	}
	return &failure.Error{Code: failure.CodeWaitTimeout, Job: job, Trace: last.TraceID,
		Message: fmt.Sprintf("timed out after %s waiting for the job%s; the job continues in the background", waited.Round(time.Second/10), state),
		Try:     a.CommandLine("job", "wait", string(job))}
}

// JobFailure is what a final job means for whoever waited; nil when it succeeded.
func (a *App) JobFailure(j hcp.JobView) *failure.Error {
	if j.State == hcp.JobSucceeded {
		return nil
	}
	f := &failure.Error{Code: hcp.CodeInternal, Job: j.ID, Trace: j.TraceID, Exit: hcp.ExitJobFailed, Answered: true}
	why := "the job ended in state " + string(j.State)
	if e := j.Error; e != nil {
		f.Code, f.Reason, f.Hint, f.Details = e.Code, e.Reason, e.Hint, e.Details
		why = e.Message
	} else if j.State == hcp.JobCancelled {
		f.Code, why = hcp.CodeCancelled, "the job was cancelled"
	}
	what := "did not " + j.Kind.Word()
	if verb, ok := notDone[j.Kind]; ok {
		what = verb
	} else if j.Kind.Word() == "update" { // The new spec is stored, and a part of it may be in force.
		what = "was not completely updated"
	} else if past, ok := pastForms[j.Kind.Word()]; ok {
		what = "was not " + past
	}
	f.Message = fmt.Sprintf("%s %s: %s", subject(j), what, why)
	if s, ok := currentStep(j); ok {
		f.Message += fmt.Sprintf(" (in step %s)", s.Name)
	}
	f.Try = a.CommandLine("job", "describe", string(j.ID))
	if j.Kind == v1.JobDrain {
		f.Try = a.CommandLine("host", "drain-status", string(j.ID))
	}
	if j.State == hcp.JobNeedsAttention {
		f.Exit = hcp.ExitNeedsAttention
		if names := residueText(j.Residue); names != "" {
			f.Message += "; leftover resources: " + names
		}
		f.Try = a.CommandLine("vm", "explain", string(j.Target.ID))
		if k, isKind := a.Kind(j.Kind.TargetKind()); isKind {
			f.Try = a.CommandLine(k.Name, "explain", string(j.Target.ID))
		}
	}
	return f
}

var notDone = map[hcp.JobKind]string{
	hcp.JobCreate: "was not created", hcp.JobStart: "was not started", hcp.JobStop: "was not stopped",
	hcp.JobReboot: "was not rebooted", hcp.JobDelete: "was not deleted", hcp.JobRefresh: "was not refreshed",
	hcp.JobCleanup: "was not cleaned up", hcp.JobAdopt: "was not adopted", hcp.JobUnmanage: "was not released",
	hcp.JobResize: "was not resized", hcp.JobSnapshot: "snapshot was not created", hcp.JobRevert: "was not reverted",
	hcp.JobBin: "was not moved to the recycle bin", hcp.JobCreateVolume: "volume was not created", hcp.JobAttachVolume: "volume was not attached",
	hcp.JobDetachVolume: "volume was not detached", hcp.JobGrowVolume: "volume was not grown", hcp.JobDeleteVolume: "volume was not deleted",
	hcp.JobBackup: "was not backed up", hcp.JobRestoreBackup: "was not restored", hcp.JobRestoreInPlace: "was not restored",
	hcp.JobClone: "was not created", hcp.JobHoldForClone: "was not cloned", hcp.JobRebuild: "was not rebuilt",
	hcp.JobInsertISO: "ISO was not inserted", hcp.JobEjectISO: "ISO was not ejected", hcp.JobCapture: "was not captured",
	v1.JobVerifyCluster:   "was not verified",
	v1.JobDrain:           "was not drained",
	hcp.JobDeleteSnapshot: "snapshot was not deleted", hcp.JobMigrate: "was not migrated",
	hcp.JobAddNIC: "NIC was not added", hcp.JobRemoveNIC: "NIC was not removed", hcp.JobSetSecurityGroups: "security groups are not yet in force",
	hcp.JobMigrateDisk: "disk was not migrated", hcp.JobMigrateVolume: "volume was not migrated", hcp.JobSetHA: "HA setting was not changed",
	hcp.JobMigrateIndependentVolume: "was not migrated",
	hcp.JobPause:                    "was not paused", hcp.JobSuspend: "was not suspended", hcp.JobResume: "was not resumed",
}

func residueText(residue []hcp.ResidueView) string {
	var names []string
	for _, r := range residue {
		names = append(names, r.Kind+" "+r.Name)
	}
	return strings.Join(names, ", ")
}

// RetryPause is between two looks at a transfer.
func (a *App) RetryPause() time.Duration { return 300 * time.Millisecond }
