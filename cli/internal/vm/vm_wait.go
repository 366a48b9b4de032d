package vm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// Condition is what `vm wait --for` waits for: any of it.
type Condition struct {
	text    string
	states  []hcp.State
	address bool
	deleted bool
}

func ParseCondition(s string) (Condition, error) {
	c := Condition{text: s}
	switch {
	case s == "address":
		c.address = true
		return c, nil
	case s == "deleted":
		c.deleted = true
		return c, nil
	}
	words, ok := strings.CutPrefix(s, "state=")
	if !ok {
		return c, failure.Usage("invalid_flag", "--for must be state=STATE[,STATE], address or deleted, not %q", s)
	}
	for _, w := range strings.Split(words, ",") {
		if !slices.Contains(hcp.States(), hcp.State(w)) {
			return c, unknownState(w)
		}
		c.states = append(c.states, hcp.State(w))
	}
	c.deleted = slices.Contains(c.states, hcp.StateDeleted)
	return c, nil
}

func (c Condition) holds(v hcp.VMView) bool {
	switch {
	case c.address:
		return len(v.Addresses) > 0 && v.Power == hcp.PowerRunning // A stopped VM keeps its addresses on subnets.
	case c.deleted && v.Lifecycle == hcp.LifecycleDeleted:
		return true
	}
	return slices.Contains(c.states, v.State)
}

// hopeless says why the condition cannot come true by itself any more.
func (c Condition) hopeless(v hcp.VMView) bool {
	if v.Activity != "" {
		return false // a job is at work on it
	}
	if v.Lifecycle == hcp.LifecycleDeleted {
		return true
	}
	if v.Lifecycle != hcp.LifecycleError {
		return false
	}
	if c.deleted { // only a delete that failed ends the wait for one
		return v.LastJob != nil && v.LastJob.Kind == hcp.JobDelete && v.LastJob.State.Final()
	}
	return true
}

// LookEvery bounds how late the end of a wait is noticed.
const LookEvery = 500 * time.Millisecond

func Wait(ctx context.Context, a *command.App, name string, want Condition, timeout time.Duration, allowMissing bool) (hcp.VMView, error) {
	get, err := a.VMGetter(name)
	if err != nil {
		return hcp.VMView{}, err
	}
	timed, cancel := context.WithCancelCause(ctx)
	stop := a.Clock.AfterFunc(timeout, func() { cancel(command.ErrWaitTimedOut) })
	defer func() { stop(); cancel(nil) }()
	w := &vmWaiter{a: a, get: get, ref: name, name: name, want: want, allowMissing: allowMissing}
	for {
		done, err := w.look(timed)
		switch {
		case ctx.Err() != nil:
			return w.last, &failure.Error{Code: failure.CodeInterrupted, Message: "interrupted while waiting for " + name}
		case errors.Is(context.Cause(timed), command.ErrWaitTimedOut):
			return w.last, w.timedOut(timeout)
		case err != nil || done:
			return w.last, err
		}
		a.Pause(timed, LookEvery)
	}
}

// vmWaiter looks at one VM again and again.
type vmWaiter struct {
	a            *command.App
	get          command.GetFunc[hcp.VMView]
	name         string
	ref          string // the id from the first sight on: a name may pass to another VM
	want         Condition
	allowMissing bool
	last         hcp.VMView
}

func (w *vmWaiter) look(ctx context.Context) (done bool, err error) {
	v, err := w.get(ctx, w.ref)
	switch {
	case err == nil:
		w.last, w.ref = v, string(v.ID)
		if !w.want.holds(v) && w.want.hopeless(v) {
			return false, w.gaveUp(v)
		}
		return w.want.holds(v), nil
	case command.IsMissing(err) && w.last.ID != "":
		w.last.State, w.last.Lifecycle, w.last.Activity = hcp.StateDeleted, hcp.LifecycleDeleted, ""
		if w.want.deleted {
			return true, nil
		}
		f := w.a.About("vm", w.name, "").Failed(err)
		f.Message = fmt.Sprintf("%s was deleted while waiting for %s", w.name, w.want.text)
		f.Try = w.a.CommandLine("vm", "list")
		return false, f
	case command.IsMissing(err) && w.want.deleted:
		w.last = hcp.VMView{Name: w.name, State: hcp.StateDeleted, Lifecycle: hcp.LifecycleDeleted}
		if hcp.IsID(hcp.KindVM, w.name) {
			w.last.ID, w.last.Name = hcp.VMID(w.name), ""
			return true, nil
		}
		if w.allowMissing {
			return true, nil
		}
		f := w.a.About("vm", w.name, "").Failed(err) // a name says nothing: it may never have been one
		f.Message += "; use the VM's ID to confirm that it was deleted, or --allow-missing to treat a missing VM as deleted"
		return false, f
	case command.IsMissing(err) && w.allowMissing, command.IsPassing(err):
		w.a.AwaitRetryAfter(ctx, err)
		return false, nil
	}
	f := w.a.About("vm", w.name, "").Failed(err)
	if command.IsMissing(err) {
		f.Message += "; use --allow-missing to wait for it to be created"
	}
	return false, f
}

func (w *vmWaiter) gaveUp(v hcp.VMView) *failure.Error {
	f := &failure.Error{Code: hcp.CodeConflict, Reason: "wrong_lifecycle", Exit: hcp.ExitJobFailed, Details: map[string]any{"state": v.State},
		Message: fmt.Sprintf("%s is in the %s state, so the condition %s cannot be met", w.name, v.State, w.want.text),
		Try:     w.a.CommandLine("vm", "describe", string(v.ID))}
	if v.Lifecycle == hcp.LifecycleDeleted {
		f.Code, f.Reason, f.Exit = hcp.CodeNotFound, "deleted", hcp.ExitNotFound
	}
	if v.LastJob != nil && v.LastJob.Error != nil {
		f.Code, f.Reason, f.Job = v.LastJob.Error.Code, v.LastJob.Error.Reason, v.LastJob.ID
		f.Message += ": " + v.LastJob.Error.Message
	}
	return f
}

func (w *vmWaiter) timedOut(after time.Duration) *failure.Error {
	state := "it does not exist"
	if w.last.ID != "" {
		state = "it is " + command.StateText(w.last)
	}
	return &failure.Error{Code: failure.CodeWaitTimeout,
		Message: fmt.Sprintf("timed out after %s waiting for %s to meet the condition %s; %s", after, w.name, w.want.text, state),
		Hint:    "increase --wait-timeout", Try: w.a.CommandLine("vm", "explain", w.name)}
}
