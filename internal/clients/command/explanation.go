package command

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clock"
)

// ExplanationOf explains a VM or a job.
func (a *App) ExplanationOf(ctx context.Context, noun, name string) (e hcp.Explanation, err error) {
	isOps, err := a.IsOps()
	switch {
	case err != nil:
		return e, err
	case isOps:
		o, err := a.Ops()
		if err != nil {
			return e, err
		}
		if noun == "vm" {
			id, err := a.OpsVM(ctx, o, name)
			if err != nil {
				return e, err
			}
			e, err = o.ExplainVM(ctx, id)
			return e, a.ExplainFailed(noun, name, err)
		}
		e, err = o.ExplainJob(ctx, name)
		return e, a.ExplainFailed(noun, name, err)
	}
	p, err := a.ProjectFor(name)
	if err != nil {
		return e, err
	}
	if noun == "vm" {
		e, err = p.ExplainVM(ctx, name)
	} else {
		e, err = p.ExplainJob(ctx, name)
	}
	return e, a.ExplainFailed(noun, name, err)
}

// ExplainFailed describes the error of an explain request. It returns nil for nil.
func (a *App) ExplainFailed(noun, name string, err error) error {
	if err == nil {
		return nil
	}
	return a.About(noun, name, "explain").Failed(err)
}

func ShowExplanation(a *App, e hcp.Explanation) error {
	l := Listing[hcp.Explanation]{Noun: "explanations", Name: func(e hcp.Explanation) string { return string(e.VM) }}
	return ShowDetails(a, l, e, explanationDetails(a, e))
}

func explanationDetails(a *App, e hcp.Explanation) [][2]string {
	d := [][2]string{{"Summary", e.Summary}, {targetLabel(e.VM), string(e.VM)}, {"State", string(e.State)}}
	if e.Job != nil {
		d = append(d, [2]string{"Job", string(e.Job.ID) + " " + string(e.Job.Kind) + " " + jobText(*e.Job, a.Clock.Now())})
	}
	for _, q := range e.Queue {
		d = append(d, [2]string{"Queued", string(q.ID) + " " + string(q.Kind)})
	}
	d = append(d, [2]string{"Step", e.Step}, [2]string{"Blocked by", holdText(a, e.HeldBy)})
	if p := e.Position; p != nil {
		d = append(d, [2]string{"Position", fmt.Sprintf("%d in the hypervisor's queue; %d of %d concurrency slots in use", p.Position, p.Running, p.Cap)})
		for _, q := range p.InFront {
			d = append(d, [2]string{"Queued ahead", string(q.Job) + " " + string(q.Kind) + " of " + string(q.VM)})
		}
	}
	for _, t := range e.Tasks {
		d = append(d, [2]string{"Task", TaskText(a, t)})
	}
	d = append(d, [2]string{"Current call", callText(a, e.InFlight)}, [2]string{"Last call", callText(a, e.LastCall)},
		[2]string{"Next attempt", display.RFC3339Ptr(e.NextAttemptAt)}, [2]string{"Deadline", display.RFC3339Ptr(e.Deadline)})
	if c := e.Cluster; c != nil {
		text := ReachText(*c)
		if !c.Reachable {
			text += ", last contact " + display.OrDash(display.RFC3339(c.LastGoodAt))
		}
		d = append(d, [2]string{"Cluster", text})
	}
	for _, c := range e.Conditions {
		d = append(d, [2]string{"Condition", strings.TrimSuffix(c.Type+" "+c.Reason+": "+c.Message, ": ")})
	}
	if l := e.LastJob; l != nil && (e.Job == nil || e.Job.ID != l.ID) {
		text := string(l.ID) + " " + string(l.Kind) + " " + string(l.State)
		if l.Error != nil {
			text += ": " + l.Error.Message
		}
		d = append(d, [2]string{"Last job", text})
	}
	d = append(d, [2]string{"Cause", e.Cause})
	for _, r := range e.Residue {
		text := strings.TrimSpace(r.Kind + " " + r.Name)
		if r.Where != "" {
			text += " on " + r.Where
		}
		if r.Ref != "" {
			text += " (" + r.Ref + ")"
		}
		d = append(d, [2]string{"Leftovers", text})
	}
	for i, m := range e.MayDo {
		label := "Next steps"
		if i > 0 {
			label = "or"
		}
		d = append(d, [2]string{label, m})
	}
	if e.Child != nil {
		for i, line := range explanationDetails(a, *e.Child) {
			if i == 0 { // The summary is the heading of the indented lines.
				line[0] = "Child"
			} else {
				line[0] = "  " + line[0]
			}
			d = append(d, line)
		}
	}
	return d
}

// holdText is what holds the job, since when, and for operators who and why.
func holdText(a *App, h *hcp.HeldBy) string {
	if h == nil {
		return ""
	}
	text := strings.ReplaceAll(string(h.Kind), "_", " ") + ": " + h.Text
	if !h.Since.IsZero() {
		text += ", for " + clock.Coarse(a.Clock.Now().Sub(h.Since))
	}
	if h.Detail != "" {
		text += " (" + h.Detail + ")"
	}
	return text
}

// TaskText is a task at the provider, and for how long it has run.
func TaskText(a *App, t hcp.ProviderTask) string {
	text := t.Step + ": " + t.String() + ", since " + display.RFC3339(t.Since)
	if t.State == hcp.TaskRunning {
		return text + " (" + clock.Coarse(a.Clock.Now().Sub(t.Since)) + ")"
	}
	return text + ", took " + t.EndedAt.Sub(t.Since).Round(time.Millisecond).String()
}

func callText(a *App, c *hcp.InFlightCall) string {
	if c == nil {
		return ""
	}
	text := c.Op + " since " + display.RFC3339(c.Since) + " (" + clock.Coarse(a.Clock.Now().Sub(c.Since)) + ")"
	if c.EndedAt != nil {
		text = c.Op + " at " + display.RFC3339(*c.EndedAt)
	}
	if c.Code != "" {
		text += ": " + string(c.Code)
	}
	if c.Answer != "" {
		text += ": " + c.Answer
	}
	return text
}

// ReachText says why only where the reason adds something.
func ReachText(r hcp.Reachability) string {
	switch {
	case r.Reachable && len(r.Unreached) > 0:
		return "reachable, except " + strings.Join(r.Unreached, ", ")
	case r.Reachable:
		return "reachable"
	case r.Reason == "" || r.Reason == "unreachable":
		return "unreachable"
	}
	return "unreachable (" + r.Reason + ")"
}
