package data

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// explain asks for the explanation of a job, or else of a VM or another resource.
func (s *Source) explain(ctx context.Context, q Query) (hcp.Explanation, error) {
	k, isResource := s.Kinds.ofID(q["vm"])
	switch job, vm := q["job"], q["vm"]; {
	case job != "" && s.ops != nil:
		return s.ops.ExplainJob(ctx, job)
	case job != "":
		return s.project.ExplainJob(ctx, job)
	case isResource && s.ops != nil:
		return hcp.Explanation{}, hcp.Errorf(hcp.CodeForbidden, "wrong_scope", "explaining %s requires a tenant token", k.Indefinite()).
			WithHint("switch context with :ctx NAME")
	case isResource:
		return s.project.Resources(k).Explain(ctx, vm)
	case s.ops != nil:
		return s.ops.ExplainVM(ctx, vm)
	default:
		return s.project.ExplainVM(ctx, vm)
	}
}

// loadJob is the timeline: one row a step, what holds the job above them.
func loadJob(ctx context.Context, s *Source, q Query, _ string) (Page, error) {
	e, err := s.explain(ctx, q)
	if err != nil || e.Job == nil {
		return Page{}, err
	}
	j := *e.Job
	refs := map[string]string{"job": string(j.ID), "vm": string(j.Target.ID)}
	p := Page{Notes: []Note{note("Job", jobWord(j.Kind)+" "+j.Target.Name+", "+string(j.State)+", requested by "+j.RequestedBy), note("Summary", e.Summary)}}
	if e.HeldBy != nil && e.HeldBy.Kind != hcp.HoldRetry { // the why has told that
		p.Notes = append(p.Notes, note("Blocked by", strings.ReplaceAll(string(e.HeldBy.Kind), "_", " ")+": "+e.HeldBy.Text))
	}
	if !j.State.Final() {
		if e.NextAttemptAt != nil {
			p.Notes = append(p.Notes, Note{"Next retry", Cell{Until: *e.NextAttemptAt}})
		}
		p.Notes = append(p.Notes, Note{"Deadline", Cell{Until: j.Deadline}})
	}
	if len(e.MayDo) > 0 {
		p.Notes = append(p.Notes, note("Next steps", strings.Join(e.MayDo, ", or ")))
	}
	p.Notes = append(p.Notes, note(TraceLabel, j.TraceID))
	if at := slices.IndexFunc(j.Steps, isAsked); at >= 0 {
		p.First = j.Steps[at].Name
	}
	p.Rows = rowsOf(j.Steps, func(st hcp.StepView) Row {
		r := Row{ID: st.Name, Name: st.Name, Refs: refs, Cells: texts(st.Name, strings.ReplaceAll(string(st.State), "_", " "), strconv.Itoa(st.Attempts), "", "", stepText(st), "")}
		if tasks := tasksOf(e, st.Name); len(tasks) > 0 {
			last := tasks[len(tasks)-1]
			r.Cells[6].Text = last.ID + " " + string(last.State)
			r.Refs = maps.Clone(refs)
			r.Refs["step"] = string(j.ID) + "/" + st.Name
		}
		if st.StartedAt != nil {
			bar := &Bar{From: *st.StartedAt, Sign: string(st.State)}
			if st.FinishedAt != nil {
				bar.To = *st.FinishedAt
				r.Cells[4].Text = took(st.FinishedAt.Sub(*st.StartedAt))
			} else {
				r.Cells[4] = since(*st.StartedAt)
			}
			r.Cells[3].Bar = bar
		}
		return r
	})
	return p, nil
}

// isAsked reports whether the step is what people look for: the one that is at work, or failed.
func isAsked(st hcp.StepView) bool {
	switch st.State {
	case hcp.StepRunning, hcp.StepWaiting, hcp.StepFailed, hcp.StepUndoing, hcp.StepUndoFailed:
		return true
	}
	return st.State == hcp.StepUndone && st.Error != nil
}

// TraceLabel marks the note that can be copied.
const TraceLabel = "Trace"

func note(label, text string) Note { return Note{label, Cell{Text: Clean(text)}} }

func stepText(st hcp.StepView) string {
	if st.Error != nil && st.State != hcp.StepSucceeded {
		return string(st.Error.Code) + ": " + st.Error.Message
	}
	return st.Note
}

func took(d time.Duration) string {
	if d < time.Second {
		return d.Round(time.Millisecond).String()
	}
	return d.Round(100 * time.Millisecond).String()
}

// loadStory tells all that is known of why a machine or a job is where it is.
func loadStory(ctx context.Context, s *Source, q Query, _ string) (Page, error) {
	e, err := s.explain(ctx, q)
	if err != nil {
		return Page{}, err
	}
	var b strings.Builder
	line := func(label, text string) {
		if text != "" {
			fmt.Fprintf(&b, "%-10s  %s\n", label, Clean(text))
		}
	}
	line("Summary", e.Summary)
	line("State", string(e.State))
	if e.Job != nil {
		line("Job", string(e.Job.ID)+" "+string(e.Job.Kind)+" "+string(e.Job.State))
	}
	line("Step", e.Step)
	if h := e.HeldBy; h != nil {
		text := strings.ReplaceAll(string(h.Kind), "_", " ") + ": " + h.Text
		if h.Detail != "" && h.Detail != string(h.Kind) {
			text += " (" + h.Detail + ")"
		}
		line("Blocked by", text)
	}
	if p := e.Position; p != nil {
		line("Queue", fmt.Sprintf("position %d at the hypervisor; %d of %d concurrency slots in use", p.Position, p.Running, p.Cap))
	}
	for _, t := range e.Tasks {
		line("Task", t.Step+": "+t.String())
	}
	line("In flight", callText(e.InFlight))
	line("Last call", callText(e.LastCall))
	line("Next retry", timeText(e.NextAttemptAt))
	line("Deadline", timeText(e.Deadline))
	if c := e.Cluster; c != nil {
		line("Cluster", clusterState(false, c)+", last contact "+c.LastGoodAt.Format(time.RFC3339))
	}
	line("Cause", e.Cause)
	for _, c := range e.Conditions {
		line("Condition", c.Type+": "+c.Message)
	}
	for _, r := range e.Residue {
		line("Leftovers", strings.TrimSpace(r.Kind+" "+r.Name+" "+r.Ref))
	}
	for _, q := range e.Queue {
		line("Queued", string(q.Kind)+" "+string(q.ID))
	}
	for i, m := range e.MayDo {
		line(map[bool]string{true: "Next steps", false: "or"}[i == 0], m)
	}
	if len(e.Timeline) > 0 {
		b.WriteString("\nTimeline\n")
	}
	for _, t := range e.Told() {
		fmt.Fprintf(&b, "%s  %-10s %s\n", t.At.Format("15:04:05.000"), t.Step, Clean(t.Text))
	}
	return Page{Text: strings.TrimRight(b.String(), "\n")}, nil
}

func callText(c *hcp.InFlightCall) string {
	if c == nil {
		return ""
	}
	text := c.Op + " since " + c.Since.Format("15:04:05")
	if c.EndedAt != nil {
		text = c.Op + " took " + took(c.EndedAt.Sub(c.Since))
	}
	return strings.Join(strings.Fields(text+" "+string(c.Code)+" "+c.Answer), " ")
}

func timeText(t *time.Time) string {
	if t == nil {
		return ""
	}
	return t.Format(time.RFC3339)
}
