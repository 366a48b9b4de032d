package command

import (
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

var JobListing = Listing[hcp.JobView]{
	Noun: "jobs",
	Name: func(j hcp.JobView) string { return string(j.ID) },
	Columns: []Column[hcp.JobView]{
		{Head: "ID", Keep: true, Cell: func(_ *App, j hcp.JobView) string { return string(j.ID) }},
		{Head: "KIND", Cell: func(_ *App, j hcp.JobView) string { return string(j.Kind) }},
		{Head: "STATE", State: true, Keep: true, Cell: func(_ *App, j hcp.JobView) string { return string(j.State) }},
		{Head: "VM", Cell: func(_ *App, j hcp.JobView) string { return subject(j) }},
		{Head: "STEP", spare: true, Cell: func(_ *App, j hcp.JobView) string { s, _ := currentStep(j); return s.Name }},
		{Head: "ERROR", spare: true, Cell: func(_ *App, j hcp.JobView) string {
			if j.Error == nil {
				return ""
			}
			return string(j.Error.Code)
		}},
		{Head: "AGE", Keep: true, Cell: func(a *App, j hcp.JobView) string { return a.When(j.CreatedAt) }},
		{Head: "TOOK", IsWide: true, Cell: func(_ *App, j hcp.JobView) string { return tookText(j) }},
		{Head: "REQUESTED BY", IsWide: true, Cell: func(_ *App, j hcp.JobView) string { return j.RequestedBy }},
		{Head: "RESIDUE", IsWide: true, Cell: func(_ *App, j hcp.JobView) string { return residueText(j.Residue) }},
		{Head: "TRACE", IsWide: true, Keep: true, Cell: func(_ *App, j hcp.JobView) string { return j.TraceID }},
		{Head: "PARENT", IsWide: true, Cell: func(_ *App, j hcp.JobView) string { return j.ParentID }},
		{Head: "CHILDREN", IsWide: true, Right: true, Cell: func(_ *App, j hcp.JobView) string { return strconv.Itoa(len(j.Children)) }},
	},
}

func tookText(j hcp.JobView) string {
	if j.FinishedAt == nil {
		return ""
	}
	return j.FinishedAt.Sub(j.CreatedAt).Round(time.Millisecond).String()
}

// JobDetails tells a job's whole story: each step with its attempts and times.
func JobDetails(j hcp.JobView) [][2]string {
	d := [][2]string{
		{"ID", string(j.ID)}, {"Kind", string(j.Kind)}, {"State", string(j.State)}, {targetLabel(j.Target.ID), strings.TrimSpace(j.Target.Name + " " + string(j.Target.ID))},
		{"Phase", string(j.Phase)}, {"Progress", strconv.Itoa(j.Progress) + "%"}, {"Requested by", j.RequestedBy}, {"Trigger", j.Trigger},
		{"Cancelling", j.Cancelling}, {"Parent", j.ParentID},
		{"Created", display.RFC3339(j.CreatedAt)}, {"Started", display.RFC3339Ptr(j.StartedAt)}, {"Finished", display.RFC3339Ptr(j.FinishedAt)},
		{"Duration", tookText(j)},
		{"Next attempt", display.RFC3339Ptr(j.NextAttemptAt)}, {"Deadline", display.RFC3339(j.Deadline)},
	}
	for _, s := range j.Steps {
		text := s.Name + " " + stepText(s)
		if s.StartedAt != nil && s.FinishedAt != nil {
			text += " in " + s.FinishedAt.Sub(*s.StartedAt).Round(time.Millisecond).String()
		}
		d = append(d, [2]string{"Step", text})
	}
	for _, c := range j.Children {
		text := strings.Join(strings.Fields(c.Slot+" "+c.Resource+" "+string(c.Job)), " ")
		if c.Fault != nil {
			text += ": " + c.Fault.Message
		}
		d = append(d, [2]string{"Child", text})
	}
	if e := j.Error; e != nil {
		d = append(d, [2]string{"Error", e.Message}, [2]string{"Code", faultText(e)}, [2]string{"Hint", e.Hint})
	}
	for _, warning := range j.Warnings {
		d = append(d, [2]string{"Warning", warning})
	}
	d = append(d, [2]string{"Leftovers", residueText(j.Residue)}, [2]string{"Trace", j.TraceID})
	return d
}

var OpsJobListing = func() Listing[v1.OpsJob] {
	l := MapListing(JobListing, func(j v1.OpsJob) hcp.JobView { return j.JobView })
	l.Columns = slices.Insert(l.Columns, len(l.Columns)-2, // PARENT and CHILDREN come last, so that older CSV columns keep their positions.
		Column[v1.OpsJob]{Head: "CLUSTER", IsWide: true, Keep: true, Cell: func(a *App, j v1.OpsJob) string {
			return a.NameOf(string(j.Cluster))
		}},
		Column[v1.OpsJob]{Head: "CAUSE", IsWide: true, Cell: func(_ *App, j v1.OpsJob) string { return j.Cause }})
	return l
}()

// targetLabel names the line of a detail view that has the ID of a job's target.
func targetLabel(id hcp.VMID) string {
	switch prefix, _, _ := strings.Cut(string(id), "_"); hcp.IDKind(prefix) {
	case "", hcp.KindVM:
		return "VM"
	case hcp.KindBulk:
		return "Bulk"
	}
	return "Resource"
}
