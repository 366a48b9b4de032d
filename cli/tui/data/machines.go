package data

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// vmSelection leaves out the filters that only operators have.
func vmSelection(q Query, token string) client.ListVMs {
	l := client.ListVMs{Name: q["name"], State: hcp.State(q["state"]), Zone: q["zone"], Filter: or(q[Expression], byName(q[Names])), OrderBy: q[Order],
		PageSize: PageSize, PageToken: token}
	if key, value, has := strings.Cut(q["label"], "="); has {
		l.Labels = map[string]string{key: value}
	}
	return l
}

func loadVMs(ctx context.Context, s *Source, q Query, token string) (Page, error) {
	l := vmSelection(q, token)
	if s.ops == nil {
		p, err := s.project.ListVMs(ctx, l)
		return pageOf(p, err, vmRow)
	}
	l.Project, l.Cluster, l.Host = q["project"], q["cluster"], q["host"]
	p, err := s.ops.ListVMs(ctx, l)
	s.names.learn(ctx, s.ops, idsOf(p, func(v v1.OpsVM) []string { return []string{string(v.Project), string(v.Cluster)} })...)
	return pageOf(p, err, func(v v1.OpsVM) Row {
		r := vmRow(v.VMView)
		r.Cells[8].Text = s.names.of(string(v.Project))
		r.Refs["cluster"] = string(v.Cluster)
		return r
	})
}

func vmRow(v hcp.VMView) Row {
	state := string(v.State)
	if v.State == hcp.StateUnknown && v.LastSeen != nil && v.LastSeen.Power != hcp.PowerUnknown {
		state += " (was " + string(v.LastSeen.Power) + ")"
	}
	address := ""
	if n := len(v.Addresses); n > 0 {
		address = v.Addresses[0].IP
		if n > 1 {
			address += fmt.Sprintf(" +%d", n-1)
		}
	}
	r := Row{ID: string(v.ID), Name: v.Name, State: string(v.State), Protected: v.DeletionProtection,
		Refs: map[string]string{"vm": string(v.ID), "zone": v.Zone, "project": string(v.Project)}}
	last := ""
	if j := v.LastJob; j != nil {
		last = j.Kind.Word() + " " + string(j.State)
		r.Refs["job"] = string(j.ID)
	}
	r.Cells = texts(v.Name, state, address, v.Zone, v.Flavor.Name, v.Image.Name, "", last, "", v.Owner, pairsText(v.Labels), string(v.ID))
	r.Cells[6] = since(v.CreatedAt)
	return r
}

func loadJobs(ctx context.Context, s *Source, q Query, token string) (Page, error) {
	l := client.ListJobs{VM: q["vm"], Kind: hcp.JobKind(q["kind"]), State: hcp.JobState(q["state"]), Filter: q[Expression], OrderBy: q[Order],
		PageSize: PageSize, PageToken: token}
	if l.Kind != "" && !strings.Contains(string(l.Kind), ".") {
		l.Kind = "vm." + l.Kind
	}
	if _, isResource := s.Kinds.ofID(l.VM); isResource {
		l.VM, l.Target = "", l.VM
	}
	if s.ops == nil {
		p, err := listAllJobs(ctx, s.project.ListJobs, l)
		return pageOf(p, err, jobRow)
	}
	l.Project, l.Cluster = q["project"], q["cluster"]
	p, err := listAllJobs(ctx, s.ops.ListJobs, l)
	s.names.learn(ctx, s.ops, idsOf(p, func(j v1.OpsJob) []string { return []string{string(j.Project)} })...)
	return pageOf(p, err, func(j v1.OpsJob) Row {
		r := jobRow(j.JobView)
		r.Cells[10].Text = s.names.of(string(j.Project))
		r.Refs["project"], r.Refs["cluster"] = string(j.Project), string(j.Cluster)
		return r
	})
}

func jobRow(j hcp.JobView) Row {
	step, code := "", ""
	for _, st := range j.Steps {
		if st.State != hcp.StepPending && st.State != hcp.StepSucceeded && st.State != hcp.StepSkipped && st.State != hcp.StepUndone {
			step = st.Name
			break
		}
	}
	if j.Error != nil {
		code = string(j.Error.Code)
	}
	r := Row{ID: string(j.ID), Name: jobWord(j.Kind) + " " + j.Target.Name, Refs: map[string]string{"job": string(j.ID), "vm": string(j.Target.ID)}}
	r.Cells = texts(jobWord(j.Kind), j.Target.Name, string(j.State), step, strconv.Itoa(j.Progress)+"%", "", code, "", j.RequestedBy, string(j.ID), "")
	if j.NextAttemptAt != nil && !j.State.Final() {
		r.Cells[5].Until = *j.NextAttemptAt
	}
	r.Cells[7] = since(j.CreatedAt)
	return r
}

func loadSnapshots(ctx context.Context, s *Source, q Query, _ string) (Page, error) {
	var v hcp.VMView
	var err error
	if s.ops != nil {
		var o v1.OpsVM
		o, err = s.ops.GetVM(ctx, q["vm"])
		v = o.VMView
	} else {
		v, err = s.project.GetVM(ctx, q["vm"])
	}
	return pageOf(v1.Page[hcp.SnapshotView]{Items: v.Snapshots}, err, func(n hcp.SnapshotView) Row {
		r := Row{ID: string(n.ID), Name: n.Name, Refs: map[string]string{"vm": string(v.ID)},
			Cells: texts(n.Name, string(n.State), map[bool]string{true: "with memory", false: "disk only"}[n.HasMemory], n.Flavor.Name, "")}
		r.Cells[4] = since(n.CreatedAt)
		return r
	})
}

func loadEvents(ctx context.Context, s *Source, q Query, token string) (Page, error) {
	l := client.ListEvents{PageSize: PageSize, PageToken: token}
	if q["type"] != "" {
		l.Types = []hcp.EventType{hcp.EventType(q["type"])}
	}
	var p v1.Page[v1.Event]
	var err error
	switch k, isResource := s.Kinds.ofID(q["vm"]); {
	case s.ops != nil && q["vm"] != "":
		err = hcp.Errorf(hcp.CodeFeatureNotSupported, "wrong_scope", "listing the events of one VM requires a tenant token").
			WithHint("list its jobs with :jobs vm=ID")
	case s.ops != nil:
		p, err = s.ops.ListEvents(ctx, l)
	case isResource:
		p, err = s.project.Resources(k).History(ctx, q["vm"], PageSize, token)
	case q["vm"] != "":
		p, err = s.project.HistoryVM(ctx, q["vm"], PageSize, token)
	default:
		p, err = s.project.ListEvents(ctx, l)
	}
	return pageOf(p, err, func(e v1.Event) Row {
		name := e.Data.Name
		if name == "" {
			name = e.Subject[strings.LastIndexAny(e.Subject, ":/")+1:]
		}
		r := Row{ID: string(e.ID), Name: string(e.Type) + " " + name, Refs: map[string]string{"vm": string(e.VM), "job": string(e.Job)},
			Cells: texts("", string(e.Type), name, EventText(e), e.Actor, string(e.ID))}
		if _, isResource := s.Kinds.ofID(subjectID(e)); isResource {
			r.Refs["vm"] = subjectID(e)
		}
		r.Cells[0] = since(e.Time)
		return r
	})
}

// EventText is what changed, in a few words.
func EventText(e v1.Event) string {
	var parts []string
	d := e.Data
	if d.OldState != d.NewState {
		parts = append(parts, fmt.Sprintf("%s -> %s", or(string(d.OldState), "nothing"), or(string(d.NewState), "nothing")))
	}
	if d.NewHealth != "" {
		parts = append(parts, strings.TrimSuffix(string(d.OldHealth)+" -> "+string(d.NewHealth)+": "+d.Message, ": "))
	}
	if d.JobKind != "" {
		parts = append(parts, strings.TrimSpace(d.JobKind.Word()+" "+string(d.JobState)))
	}
	if d.Step != "" {
		parts = append(parts, "step "+d.Step)
	}
	if d.Code != "" {
		parts = append(parts, string(d.Code))
	}
	return or(strings.Join(parts, ", "), or(d.Message, d.Reason))
}

func or(s, otherwise string) string {
	if s == "" {
		return otherwise
	}
	return s
}
