package data

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func listAudit(q Query, token string) client.ListAudit {
	return client.ListAudit{Actor: q["actor"], Action: q["action"], Kind: hcp.AuditKind(q["kind"]), PageSize: PageSize, PageToken: token}
}

// loadPulse shows what is wrong first, then the counts.
func loadPulse(ctx context.Context, s *Source, _ Query, _ string) (Page, error) {
	if s.ops == nil {
		return tenantPulse(ctx, s)
	}
	st, err := s.ops.Status(ctx)
	if err != nil {
		return Page{}, err
	}
	rows := rowsOf(st.Attention, func(a v1.Attention) Row {
		r := pulseRow(string(a.Severity), a.Reason+" "+a.Subject, a.Subject, "", a.Message, a.Since)
		r.Refs = map[string]string{"job": idOf(hcp.KindJob, a.Subject), "vm": idOf(hcp.KindVM, a.Subject)}
		return r
	})
	rows = append(rows, pulseRow(string(st.Health), "health", "health", "", "hcpd "+st.Version+" on "+st.Node+", "+st.Engine, nil),
		pulseRow(nodesState(st.Nodes), "nodes", "nodes", strconv.Itoa(st.Nodes.Active), strconv.Itoa(st.Nodes.Late)+" late, "+strconv.Itoa(st.Nodes.Gone)+" gone", nil))
	rows = append(rows, rowsOf(st.Clusters, func(c v1.ClusterStatus) Row {
		var at *time.Time
		if c.Reachability != nil {
			at = &c.Reachability.ChangedAt
		}
		r := pulseRow(clusterState(c.Maintenance, c.Reachability), "cluster "+c.Name, "cluster "+c.Name, "", c.Driver+", owned by "+or(c.Owner, "no node"), at)
		r.Refs = map[string]string{"cluster": string(c.ID)}
		return r
	})...)
	for _, kind := range hcp.JobKinds() {
		for _, state := range hcp.JobStates() {
			if n := st.Jobs[kind][state]; n > 0 {
				rows = append(rows, pulseRow(string(state), "jobs "+string(kind)+string(state), "jobs "+kind.Word(), strconv.Itoa(n), "", nil))
			}
		}
	}
	return Page{Rows: rows}, nil
}

// tenantPulse asks four things, whatever the project's size.
func tenantPulse(ctx context.Context, s *Source) (Page, error) {
	var rows []Row
	told := map[hcp.JobID]bool{}
	for _, state := range []hcp.JobState{hcp.JobNeedsAttention, hcp.JobFailed} {
		jobs, err := listAllJobs(ctx, s.project.ListJobs, client.ListJobs{State: state, PageSize: pulseSize})
		if err != nil {
			return Page{}, err
		}
		rows = append(rows, rowsOf(jobs.Items, func(j hcp.JobView) Row {
			told[j.ID] = true
			text := ""
			if j.Error != nil {
				text = j.Error.Message
			}
			r := pulseRow(string(j.State), string(j.ID), jobWord(j.Kind)+" "+j.Target.Name, "", text, j.FinishedAt)
			r.Refs = map[string]string{"job": string(j.ID), "vm": string(j.Target.ID)}
			return r
		})...)
		rows = append(rows, moreOf("jobs", string(state), jobs.NextPageToken)...)
	}
	sick, err := s.project.ListVMs(ctx, client.ListVMs{State: hcp.StateError, PageSize: pulseSize})
	if err != nil {
		return Page{}, err
	}
	sick.Items = slices.DeleteFunc(sick.Items, func(v hcp.VMView) bool { return v.LastJob != nil && told[v.LastJob.ID] })
	rows = append(rows, rowsOf(sick.Items, func(v hcp.VMView) Row {
		text := ""
		if len(v.Conditions) > 0 {
			text = v.Conditions[0].Message
		}
		r := pulseRow(string(v.State), string(v.ID), v.Name, "", text, &v.UpdatedAt)
		r.Refs = map[string]string{"vm": string(v.ID)}
		return r
	})...)
	rows = append(rows, moreOf("vms", string(hcp.StateError), sick.NextPageToken)...)
	quota, err := loadQuota(ctx, s, nil, "")
	for _, line := range quota.Rows {
		if line.Cells[0].Text == string(hcp.QuotaProject) {
			rows = append(rows, pulseRow(line.Cells[2].Text, line.ID, line.Cells[1].Text, line.Cells[3].Text, "of "+line.Cells[4].Text, nil))
		}
	}
	return Page{Rows: rows}, err
}

// pulseSize is how many of each kind of trouble the pulse names.
const pulseSize = 5

// moreOf says that there are more than the pulse names, and where.
func moreOf(view, state, next string) []Row {
	if next == "" {
		return nil
	}
	return []Row{pulseRow(state, "more "+view+" "+state, "more "+view, "", "see all with :"+view+" state="+state, nil)}
}

func pulseRow(state, id, what, count, detail string, at *time.Time) Row {
	r := Row{ID: id, Name: Clean(what), Cells: texts(state, Clean(what), count, Clean(detail), "")}
	if at != nil {
		r.Cells[4] = since(*at)
	}
	return r
}

func nodesState(n v1.NodeCounts) string {
	if n.Late+n.Gone > 0 {
		return "warning"
	}
	return "ok"
}

func idOf(kind hcp.IDKind, subject string) string {
	if hcp.IsID(kind, subject) {
		return subject
	}
	return ""
}
