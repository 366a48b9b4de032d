package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

func (a *app) vmExplain() *cobra.Command {
	return &cobra.Command{
		Use: "explain VM", Short: "Explain a VM's current state and suggest next steps", Args: a.wantArgs(1, 1, "VM"),
		Example:           examples(example{"Find out what it is waiting for", "vm explain web-1"}, example{"Print the result as JSON", "vm explain web-1 -o json"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			e, err := a.explanationOf(cmd.Context(), "vm", args[0])
			if err != nil {
				return err
			}
			return showExplanation(a, e)
		},
	}
}

func (a *app) jobExplain() *cobra.Command {
	return &cobra.Command{
		Use: "explain JOB", Short: "Explain why a job is waiting or how it ended, and suggest next steps", Args: a.wantArgs(1, 1, "job"),
		Example: examples(example{"Find out what it is waiting for", "job explain job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Print the result as JSON", "job explain job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o json"}),
		ValidArgsFunction: a.completeOne(a.jobIDs),
		RunE: func(cmd *cobra.Command, args []string) error {
			e, err := a.explanationOf(cmd.Context(), "job", args[0])
			if err != nil {
				return err
			}
			return showExplanation(a, e)
		},
	}
}

func (a *app) jobTimeline() *cobra.Command {
	return &cobra.Command{
		Use: "timeline JOB", Short: "Show a job's timeline with the duration of each step", Args: a.wantArgs(1, 1, "job"),
		Example: examples(example{"Find out which step was slow", "job timeline job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Print the timeline as JSON Lines", "job timeline job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o jsonl"}),
		ValidArgsFunction: a.completeOne(a.jobIDs),
		RunE: func(cmd *cobra.Command, args []string) error {
			e, err := a.explanationOf(cmd.Context(), "job", args[0])
			if err != nil {
				return err
			}
			return showMany(a, timelineListing, e.Told())
		},
	}
}

var timelineListing = listing[hcp.TimelineRow]{
	noun: "rows", name: func(r hcp.TimelineRow) string { return rfc3339(r.At) },
	columns: []column[hcp.TimelineRow]{
		{head: "TIME", keep: true, cell: func(_ *app, r hcp.TimelineRow) string { return r.At.UTC().Format(timelineTime) }},
		{head: "STEP", cell: func(_ *app, r hcp.TimelineRow) string { return r.Step }},
		{head: "TOOK", right: true, cell: func(_ *app, r hcp.TimelineRow) string {
			if r.Took == 0 {
				return ""
			}
			return r.Took.Round(time.Millisecond).String()
		}},
		{head: "WHAT", keep: true, cell: func(_ *app, r hcp.TimelineRow) string { return r.Text }},
	},
}

// timelineTime has milliseconds: steps are short.
const timelineTime = "2006-01-02T15:04:05.000Z07:00"

// explanationOf explains a VM or a job.
func (a *app) explanationOf(ctx context.Context, noun, name string) (e hcp.Explanation, err error) {
	isOps, err := a.isOps()
	switch {
	case err != nil:
		return e, err
	case isOps:
		o, err := a.ops()
		if err != nil {
			return e, err
		}
		if noun == "vm" {
			id, err := a.opsVM(ctx, o, name)
			if err != nil {
				return e, err
			}
			e, err = o.ExplainVM(ctx, id)
			return e, a.explainFailed(noun, name, err)
		}
		e, err = o.ExplainJob(ctx, name)
		return e, a.explainFailed(noun, name, err)
	}
	p, err := a.projectFor(name)
	if err != nil {
		return e, err
	}
	if noun == "vm" {
		e, err = p.ExplainVM(ctx, name)
	} else {
		e, err = p.ExplainJob(ctx, name)
	}
	return e, a.explainFailed(noun, name, err)
}

func (a *app) explainFailed(noun, name string, err error) error {
	if err == nil {
		return nil
	}
	return a.about(noun, name, "explain").failed(err)
}

func showExplanation(a *app, e hcp.Explanation) error {
	l := listing[hcp.Explanation]{noun: "explanations", name: func(e hcp.Explanation) string { return string(e.VM) }}
	return showDetails(a, l, e, explanationDetails(a, e))
}

func explanationDetails(a *app, e hcp.Explanation) [][2]string {
	d := [][2]string{{"Summary", e.Summary}, {targetLabel(e.VM), string(e.VM)}, {"State", string(e.State)}}
	if e.Job != nil {
		d = append(d, [2]string{"Job", string(e.Job.ID) + " " + string(e.Job.Kind) + " " + jobText(*e.Job, a.clock.Now())})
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
		d = append(d, [2]string{"Task", taskText(a, t)})
	}
	d = append(d, [2]string{"Current call", callText(a, e.InFlight)}, [2]string{"Last call", callText(a, e.LastCall)},
		[2]string{"Next attempt", rfc3339Ptr(e.NextAttemptAt)}, [2]string{"Deadline", rfc3339Ptr(e.Deadline)})
	if c := e.Cluster; c != nil {
		text := reachText(*c)
		if !c.Reachable {
			text += ", last contact " + orDash(rfc3339(c.LastGoodAt))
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
func holdText(a *app, h *hcp.HeldBy) string {
	if h == nil {
		return ""
	}
	text := strings.ReplaceAll(string(h.Kind), "_", " ") + ": " + h.Text
	if !h.Since.IsZero() {
		text += ", for " + clock.Coarse(a.clock.Now().Sub(h.Since))
	}
	if h.Detail != "" {
		text += " (" + h.Detail + ")"
	}
	return text
}

// taskText is a task at the provider, and for how long it has run.
func taskText(a *app, t hcp.ProviderTask) string {
	text := t.Step + ": " + t.String() + ", since " + rfc3339(t.Since)
	if t.State == hcp.TaskRunning {
		return text + " (" + clock.Coarse(a.clock.Now().Sub(t.Since)) + ")"
	}
	return text + ", took " + t.EndedAt.Sub(t.Since).Round(time.Millisecond).String()
}

func callText(a *app, c *hcp.InFlightCall) string {
	if c == nil {
		return ""
	}
	text := c.Op + " since " + rfc3339(c.Since) + " (" + clock.Coarse(a.clock.Now().Sub(c.Since)) + ")"
	if c.EndedAt != nil {
		text = c.Op + " at " + rfc3339(*c.EndedAt)
	}
	if c.Code != "" {
		text += ": " + string(c.Code)
	}
	if c.Answer != "" {
		text += ": " + c.Answer
	}
	return text
}
