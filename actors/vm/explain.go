package vm

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/internal/engine"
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
	NeedsSlot bool // A move waits for others to finish.
	Outlook   provider.Outlook

	IsSyncing bool // The network provider has not yet responded.
}

// Explain answers why the VM is where it is, from memory and from its governor's:
// it writes nothing and waits for nothing. The provider's own words are in it; the
// API takes them out for tenants.
func (a *adapter) Explain(m engine.Ask, now time.Time) {
	s := Sight{State: a.State.clone(), Now: now, RateSince: a.calls.Waiting(), NeedsSlot: a.deps.moves.isWaiting(a.slot)}
	s.IsSyncing = a.portSync.Load().isRunning()
	s.InFlight, s.Last = a.calls.Snapshot()
	id, moved := a.State.VM.ID, a.Moved()
	a.deps.Workers.Inquire(a.State.VM.Cluster, provider.Inquire{VM: id, Reply: func(o provider.Outlook) {
		if !o.IsGoverned && !a.deps.Owns(m.Command.Cluster) {
			m.Reply(moved) // the new owner has the current state
			return
		}
		s.Outlook = o
		go func() {
			body, err := json.Marshal(Explain(s))
			if err != nil {
				m.Reply(engine.Refuse(err))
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
	x := st.queue().Explain()
	x.VM, x.State, x.LastJob, x.Conditions = st.VM.ID, known.View().State, st.VM.LastJob, append(x.Conditions, st.VM.Conditions...)
	x.InFlight, x.LastCall, x.Cluster = shown(s.InFlight), shown(s.Last), known.Reachability
	if len(st.Jobs) == 0 {
		s.atRest(&x, known)
		return x
	}
	job := st.Jobs[0]
	step := job.Current()
	x.Position = o.Place
	var why string
	x.HeldBy, why = s.held(&job, step)
	if s.NeedsSlot && x.HeldBy == nil {
		x.Deadline = nil
	}
	st.queue().Summarize(&x, why, s.Now)
	x.MayDo = mayDo(&job, x.HeldBy, st.VM.DeletionProtection)
	return x
}

// held says what the job waits for, as a hold where something keeps it, and in words.
func (s Sight) held(job *hcp.Job, step *hcp.Step) (*hcp.HeldBy, string) {
	o := s.Outlook
	switch {
	case !job.NextAttemptAt.IsZero() && step.Error != nil:
		return s.heldByFailure(job, step)
	case s.IsSyncing:
		return nil, "it is waiting for the network provider to apply the VM's ports and security groups"
	case step.Name == "keep_disks" && job.Phase == hcp.PhaseForward && o.HeldBy == nil:
		return nil, fmt.Sprintf("the VM's current disks are being saved to temporary volumes (%d%%)", step.Progress)
	case job.Kind == hcp.JobRestoreInPlace && job.Phase == hcp.PhaseUndo && step.Name == "copy" && o.HeldBy == nil:
		return nil, "the previous content of the VM's disks is being put back"
	case job.Kind.TakesSlot() && job.Phase == hcp.PhaseForward && step.Name == "copy" && o.HeldBy == nil:
		return nil, fmt.Sprintf("the VM's disks are being copied (%d%%)", step.Progress)
	case job.Kind == hcp.JobHoldForClone && o.HeldBy == nil:
		return nil, fmt.Sprintf("the VM's disks are being copied to %s; cancel that VM's job to end this one", job.Params.Peer)
	case job.Kind == hcp.JobClone && job.Step == 0 && o.HeldBy == nil:
		return nil, "it is waiting for the earlier jobs of the source VM"
	case s.NeedsSlot && o.HeldBy == nil && copiesDisks(s.State.VM.Activity):
		return nil, "it is waiting for other disk copies to finish"
	case s.NeedsSlot && o.HeldBy == nil:
		return nil, "it is waiting for other moves to finish"
	case s.InFlight != nil:
		return nil, fmt.Sprintf("the hypervisor call %s has been running for %s", s.InFlight.Op, engine.Rounded(s.Now.Sub(s.InFlight.Since)))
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
		return nil, "the guest has not shut down yet; shutdown has been pending for " + engine.Rounded(s.Now.Sub(step.StartedAt))
	case s.Last != nil && s.Last.LockedBy != "":
		h := &hcp.HeldBy{Kind: hcp.HoldLocked, Since: step.StartedAt, Text: "the VM is locked by another hypervisor operation", Detail: s.Last.LockedBy}
		return h, h.Text
	}
	return nil, "it is waiting for the next poll of the hypervisor"
}

// heldByFailure is the pause after an attempt that failed.
func (s Sight) heldByFailure(job *hcp.Job, step *hcp.Step) (*hcp.HeldBy, string) {
	o, e := s.Outlook, step.Error
	in := engine.Rounded(max(job.NextAttemptAt.Sub(s.Now), 0))
	if e.Code != hcp.CodeProviderUnavailable || e.Reason == hcp.ReasonNetworkProvider || o.IsGoverned && o.Reach.Reachable && !o.BreakerOpen && o.LostHost == "" {
		return engine.HeldByRetry(job, s.Now)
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

func mayDo(job *hcp.Job, h *hcp.HeldBy, isProtected bool) []string {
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
	switch {
	case !engine.IsCancellable(job), job.Kind == hcp.JobSetSecurityGroups:
	case job.Kind.IsForOperators():
		may = append(may, hcp.AsOperator+"cancel the job")
	default:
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
	if last := st.Last; last != nil && last.State != hcp.JobSucceeded && last.Error != nil {
		x.Summary = fmt.Sprintf("the VM is %s; its last job %s", in(x.State), last.Ending())
		x.MayDo = append(x.MayDo, last.Remedies()...)
	}
	for _, c := range st.VM.Conditions {
		if c.Type != createFailed {
			x.Summary += "; " + c.Message
		}
	}
	hasHAError := st.VM.HasCondition(hcp.ConditionHAError)
	isExplained := hasHAError || st.VM.HasCondition(hcp.ConditionCrashed) || st.VM.HasCondition(rebootCondition)
	for _, d := range known.Drift() {
		if d.Field != "machine" && (d.Field != "power" || !isExplained) {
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
	isPartlyRestored := st.VM.HasCondition(hcp.ConditionRestoreIncomplete)
	if isPartlyRestored {
		x.MayDo = append(x.MayDo, "recover the VM: this keeps its disks as they are, and gives up the rollback")
	}
	if remedy := hcp.AsOperator + hcp.HAErrorRemedy; hasHAError && !slices.Contains(x.MayDo, remedy) {
		x.MayDo = append(x.MayDo, remedy)
	}
	power := known.View().Power
	for _, kind := range []hcp.JobKind{hcp.JobStart, hcp.JobStop, hcp.JobReboot, hcp.JobResume} {
		isUnsure := kind == hcp.JobResume && power == hcp.PowerUnknown
		if !isMissing && !isUnsure && !isPartlyRestored && !hasHAError && hcp.JudgeVerb(kind, st.VM.Lifecycle, power) == nil {
			x.MayDo = append(x.MayDo, kind.Word()+" the VM")
		}
	}
	if st.VM.HasChangedID() {
		x.MayDo = append(x.MayDo, "ask the operator to rebind the VM: hcpctl cluster orphans shows its new provider ID")
	} else if st.VM.Lifecycle != hcp.LifecycleDeleted && !st.VM.DeletionProtection {
		x.MayDo = append(x.MayDo, "delete the VM")
	}
}
