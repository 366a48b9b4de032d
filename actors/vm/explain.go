package vm

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Sight is all that an explanation is made of.
type Sight struct {
	State    State
	Now      time.Time
	InFlight *provider.Call
	Last     *provider.Call
	// RateSince is since when a call waits for the cluster's rate; zero: none does.
	RateSince time.Time
	Outlook   provider.Outlook
}

// explain answers why the VM is where it is, from memory and from its governor's:
// it writes nothing and waits for nothing. The provider's own words are in it; the
// API takes them out for tenants.
func (a *Actor) explain(m Ask, now time.Time) {
	if !a.state.exists() {
		m.Reply(refuse(hcp.NotFound("VM")))
		return
	}
	s := Sight{State: a.state.clone(), Now: now, RateSince: a.calls.Waiting()}
	s.InFlight, s.Last = a.calls.Snapshot()
	id := a.state.VM.ID
	a.deps.Workers.Inquire(a.state.VM.Cluster, provider.Inquire{VM: id, Reply: func(o provider.Outlook) {
		if !o.IsGoverned && !a.deps.Owns(m.Command.Cluster) {
			m.Reply(moved()) // the new owner has the current state
			return
		}
		s.Outlook = o
		go func() {
			body, err := json.Marshal(Explain(s))
			if err != nil {
				m.Reply(refuse(err))
				return
			}
			m.Reply(hcp.Answer{Status: http.StatusOK, Body: body, VM: id})
		}()
	}})
}

// Explain is pure: what a person is told of the VM.
func Explain(s Sight) hcp.Explanation {
	st, o := s.State, s.Outlook
	known := hcp.Known{VM: st.VM}
	if o.IsGoverned && !o.Reach.ChangedAt.IsZero() {
		known.Reachability = &o.Reach
	}
	if o.LostHost != "" {
		known.Observed = &hcp.Observed{VM: st.VM.ID, Host: o.LostHost}
	}
	x := hcp.Explanation{VM: st.VM.ID, State: known.View().State, Queue: []hcp.JobView{}, Timeline: []hcp.TimelineRow{}, MayDo: []string{},
		Conditions: st.VM.Conditions, LastJob: st.VM.LastJob, InFlight: shown(s.InFlight), LastCall: shown(s.Last), Cluster: known.Reachability}
	if x.Conditions == nil {
		x.Conditions = []hcp.Condition{}
	}
	for i, j := range st.Jobs {
		if i > 0 {
			x.Queue = append(x.Queue, j.View())
		}
	}
	if len(st.Jobs) == 0 {
		s.atRest(&x, known)
		return x
	}
	job := st.Jobs[0]
	view, deadline := job.View(), job.CurrentDeadline()
	x.Job, x.NextAttemptAt, x.Deadline, x.Timeline, x.Cause = &view, view.NextAttemptAt, &deadline, job.Timeline(), job.CurrentCause()
	x.Tasks = job.ProviderTasks()
	step := job.Current()
	x.Step = step.Name
	x.Position = o.Place
	var why string
	x.HeldBy, why = s.held(&job, step)
	if h := x.HeldBy; h != nil && (h.Kind == hcp.HoldFreeze || h.Kind == hcp.HoldObserve) {
		deadline = deadline.Add(s.Now.Sub(later(h.Since, step.StartedAt))) // The time under a freeze does not count.
	}
	x.Summary = sentence(&job, step, why, deadline.Sub(s.Now), len(x.Queue))
	x.MayDo = mayDo(&job, step, x.HeldBy, st.VM.DeletionProtection)
	return x
}

func sentence(job *hcp.Job, step *hcp.Step, why string, left time.Duration, behind int) string {
	way, tries := "is at step", step.Attempts
	if job.Phase == hcp.PhaseUndo {
		way, tries = "is rolling back step", step.UndoTries
	}
	text := fmt.Sprintf("%s %s %s (attempt %d); %s", job.Kind, way, step.Name, max(tries, 1), why)
	if job.Phase == hcp.PhaseUndo && job.Error != nil && job.Cancel == nil {
		text += fmt.Sprintf("; it failed with %s: %s", job.Error.Code, job.Error.Message)
	}
	if job.Cancel != nil {
		text += fmt.Sprintf("; cancellation was requested (%s)", job.Cancel.Reason)
	}
	if behind > 0 {
		text += fmt.Sprintf("; %d more queued behind it", behind)
	}
	if left > 0 {
		text += "; it times out in " + rounded(left)
	}
	return text
}

// held says what the job waits for, as a hold where something keeps it, and in words.
func (s Sight) held(job *hcp.Job, step *hcp.Step) (*hcp.HeldBy, string) {
	o := s.Outlook
	switch {
	case !job.NextAttemptAt.IsZero() && step.Error != nil:
		return s.heldByFailure(job, step)
	case s.InFlight != nil:
		return nil, fmt.Sprintf("the hypervisor call %s has been running for %s", s.InFlight.Op, rounded(s.Now.Sub(s.InFlight.Since)))
	case !s.RateSince.IsZero():
		h := &hcp.HeldBy{Kind: hcp.HoldRate, Since: s.RateSince, Text: "the hypervisor's rate limit has been reached"}
		return h, h.Text
	case o.HeldBy != nil:
		return o.HeldBy, o.HeldBy.Text
	case !o.IsGoverned:
		h := &hcp.HeldBy{Kind: hcp.HoldMoving, Text: "no node currently owns its cluster; one will take over within seconds"}
		return h, h.Text
	case step.Task != nil && !step.Task.SaidDoneAt.IsZero():
		return nil, fmt.Sprintf("the hypervisor reported success at %s, but the VM does not show the change yet", step.Task.SaidDoneAt.UTC().Format(time.RFC3339))
	case step.Task != nil && step.Task.Op == drivers.OpShutdownOrPowerOff:
		return nil, "the guest has not shut down yet; the hypervisor's high availability (HA) manager powers the VM off at the stop timeout"
	case step.Task.IsWork():
		return nil, fmt.Sprintf("the hypervisor task (%s) has been running since %s", step.Task.Op, step.StartedAt.UTC().Format(time.RFC3339))
	case step.Name == "stop" && job.Params.StopMode == hcp.StopGraceful && s.State.Running != nil:
		return nil, "the guest has not shut down yet; shutdown has been pending for " + rounded(s.Now.Sub(step.StartedAt))
	case s.Last != nil && s.Last.LockedBy != "":
		h := &hcp.HeldBy{Kind: hcp.HoldLocked, Since: step.StartedAt, Text: "the VM is locked by another hypervisor operation", Detail: s.Last.LockedBy}
		return h, h.Text
	}
	return nil, "it is waiting for the next poll of the hypervisor"
}

// heldByFailure is the pause after an attempt that failed.
func (s Sight) heldByFailure(job *hcp.Job, step *hcp.Step) (*hcp.HeldBy, string) {
	o, e := s.Outlook, step.Error
	in := rounded(max(job.NextAttemptAt.Sub(s.Now), 0))
	if e.Code != hcp.CodeProviderUnavailable || o.IsGoverned && o.Reach.Reachable && !o.BreakerOpen && o.LostHost == "" {
		h := &hcp.HeldBy{Kind: hcp.HoldRetry, Since: step.StartedAt, Text: fmt.Sprintf("the last attempt failed with %s: %s", e.Code, e.Message), Detail: job.Cause}
		return h, h.Text + "; retrying in " + in
	}
	h := s.away()
	switch {
	case o.LostHost != "":
	case o.BreakerOpen:
		h.Kind, h.Text = hcp.HoldBreaker, "the circuit breaker is open after repeated hypervisor failures; HCP probes it once per second"
	case o.Reach.Reason == "auth_failed":
		h.Text = "the hypervisor rejected HCP's credentials"
	}
	if h.Since.IsZero() {
		h.Since = step.StartedAt
	}
	return h, fmt.Sprintf("%s (since %s); retrying in %s, or as soon as it is reachable", h.Text, h.Since.UTC().Format(time.RFC3339), in)
}

// away says that the hypervisor does not answer; which host it is is the operator's.
func (s Sight) away() *hcp.HeldBy {
	h := &hcp.HeldBy{Kind: hcp.HoldUnreachable, Since: s.Outlook.Reach.ChangedAt, Text: "the hypervisor is unreachable", Detail: s.Outlook.Reach.Reason}
	if host := s.Outlook.LostHost; host != "" {
		h.Detail = "the cluster is reachable, but its host " + host + " is not"
	}
	return h
}

func mayDo(job *hcp.Job, step *hcp.Step, h *hcp.HeldBy, isProtected bool) []string {
	may := []string{}
	if h != nil {
		switch h.Kind {
		case hcp.HoldFreeze, hcp.HoldObserve:
			may = append(may, hcp.Freeze{Observe: h.Kind == hcp.HoldObserve}.Remedy())
		case hcp.HoldMaintenance:
			may = append(may, hcp.AsOperator+"take the cluster out of maintenance mode")
		case hcp.HoldUnreachable, hcp.HoldBreaker:
			may = append(may, "wait: the job resumes automatically when the hypervisor is reachable", hcp.AsOperator+"check the cluster")
		case hcp.HoldQueue, hcp.HoldCap, hcp.HoldRate, hcp.HoldLook, hcp.HoldMoving, hcp.HoldRetry, hcp.HoldLocked:
			may = append(may, "wait")
		}
	}
	if job.Cancel == nil && step.Cancellable && job.Phase == hcp.PhaseForward {
		may = append(may, "cancel the job")
	}
	if job.Kind == hcp.JobStop && job.Params.StopMode == hcp.StopGraceful {
		may = append(may, "force-stop the VM")
	}
	if job.Phase == hcp.PhaseUndo && leavesAVM(job.Kind) {
		may = append(may, "recover the VM: this ends the job in its current state")
	}
	if job.Kind != hcp.JobDelete && !isProtected {
		may = append(may, "delete the VM")
	}
	return append(may, hcp.AsOperator+"abandon the job")
}

// in is a state as a sentence has it.
func in(s hcp.State) string {
	if s == hcp.StateError {
		return "in error state"
	}
	return string(s)
}

// rounded is a duration as a person says it.
func rounded(d time.Duration) string {
	switch {
	case d < time.Second:
		return d.Round(time.Millisecond).String()
	case d < time.Minute:
		return d.Round(100 * time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}

func shown(c *provider.Call) *hcp.InFlightCall {
	if c == nil {
		return nil
	}
	s := &hcp.InFlightCall{Op: c.Op, Since: c.Since}
	if !c.EndedAt.IsZero() {
		ended := c.EndedAt
		s.EndedAt = &ended
	}
	if c.Err != nil {
		s.Code = c.Err.Code
		if c.Err.Err != nil {
			s.Answer = c.Err.Err.Error()
		}
	}
	return s
}

// atRest explains a VM that has nothing to do.
func (s Sight) atRest(x *hcp.Explanation, known hcp.Known) {
	st := s.State
	view := known.View()
	x.Summary = fmt.Sprintf("the VM is %s and has no active job", in(x.State))
	if !known.Reachable() && view.LastSeen != nil && st.VM.Lifecycle == hcp.LifecycleActive {
		x.HeldBy = s.away()
		x.Summary = fmt.Sprintf("the hypervisor has been unreachable since %s; the VM was last seen %s at %s", x.HeldBy.Since.UTC().Format(time.RFC3339),
			view.LastSeen.Power, view.LastSeen.At.UTC().Format(time.RFC3339))
		x.MayDo = append(x.MayDo, "wait: the power state is updated when the hypervisor is reachable again")
	}
	if last := st.Last; last != nil {
		x.Timeline, x.Cause, x.Residue, x.Tasks = last.Timeline(), last.CurrentCause(), last.Residue, last.ProviderTasks()
		if last.State != hcp.JobSucceeded && last.Error != nil {
			x.Summary = fmt.Sprintf("the VM is %s; its last job %s", in(x.State), last.Ending())
			x.MayDo = append(x.MayDo, last.Remedies()...)
		}
	}
	for _, c := range st.VM.Conditions {
		if c.Type != createFailed {
			x.Summary += "; " + c.Message
		}
	}
	for _, d := range known.Drift() {
		if d.Field != "machine" {
			x.Summary += fmt.Sprintf("; its %s was changed outside HCP: desired %s, actual %s (%s)", d.Field, d.Desired, d.Observed, d.Policy)
		}
	}
	if st.mayRetry() && (st.Last == nil || st.Last.Kind != hcp.JobCreate) {
		x.MayDo = append(x.MayDo, "retry the create")
	}
	isMissing := st.VM.HasCondition("missing")
	if isMissing {
		x.MayDo = append(x.MayDo, "refresh the VM: HCP searches the hypervisor for it again")
	}
	power := known.View().Power
	for _, kind := range []hcp.JobKind{hcp.JobStart, hcp.JobStop, hcp.JobReboot, hcp.JobResume} {
		isUnsure := kind == hcp.JobResume && power == hcp.PowerUnknown
		if !isMissing && !isUnsure && hcp.JudgeVerb(kind, st.VM.Lifecycle, power) == nil {
			x.MayDo = append(x.MayDo, kind.Word()+" the VM")
		}
	}
	if st.VM.HasChangedID() {
		x.MayDo = append(x.MayDo, "ask the operator to rebind the VM: hcpctl cluster orphans shows its new provider ID")
	} else if st.VM.Lifecycle != hcp.LifecycleDeleted && !st.VM.DeletionProtection {
		x.MayDo = append(x.MayDo, "delete the VM")
	}
}
