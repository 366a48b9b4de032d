package data

import (
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// tasksOf are those of one step, the last at the end. A tenant is told of none.
func tasksOf(e hcp.Explanation, step string) []hcp.ProviderTask {
	return slices.DeleteFunc(slices.Clone(e.Tasks), func(t hcp.ProviderTask) bool { return t.Step != step })
}

// loadTasks is the end of the way down: what the hypervisor calls the work of a step, so that
// an operator finds it in its own log.
func loadTasks(ctx context.Context, s *Source, q Query, _ string) (Page, error) {
	job, step, _ := strings.Cut(q["step"], "/")
	e, err := s.ops.ExplainJob(ctx, job)
	if err != nil {
		return Page{}, err
	}
	vm, err := s.ops.GetVM(ctx, string(e.VM))
	if err != nil {
		return Page{}, err
	}
	s.names.learn(ctx, s.ops, string(vm.Cluster))
	p := Page{Notes: []Note{note("VM", strings.TrimSpace(vm.ProviderName+" "+machineText(vm.ProviderRef, vm.Host)+" in cluster "+s.names.of(string(vm.Cluster))))}}
	if e.Step == step { // the job is there
		if now := callText(e.InFlight); now != "" {
			p.Notes = append(p.Notes, note("In flight", now))
		}
		p.Notes = append(p.Notes, note("Last call", or(callText(e.LastCall), "none yet")))
	}
	p.Rows = rowsOf(tasksOf(e, step), func(t hcp.ProviderTask) Row {
		r := Row{ID: t.ID, Name: t.ID, Refs: map[string]string{"job": job, "vm": string(e.VM)},
			Cells: texts(t.ID, string(t.State), t.Op, t.Host, "", "", t.Answer)}
		r.Cells[4] = since(t.Since)
		if t.EndedAt.IsZero() {
			r.Cells[5] = since(t.Since)
		} else {
			r.Cells[5].Text = took(t.EndedAt.Sub(t.Since))
		}
		return r
	})
	return p, nil
}

func machineText(ref *hcp.ProviderRef, host string) string {
	if ref == nil {
		return "(none yet)"
	}
	text := "(" + ref.ID + ")"
	if host != "" {
		text += " on " + host
	}
	return text
}
