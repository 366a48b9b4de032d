package data

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func loadClusters(ctx context.Context, s *Source, q Query, _ string) (Page, error) {
	p, err := s.ops.ListClusters(ctx)
	if err == nil && q["zone"] != "" {
		var z v1.OpsZone
		z, err = s.ops.GetZone(ctx, q["zone"])
		p.Items = slices.DeleteFunc(p.Items, func(c hcp.ClusterView) bool {
			return !slices.ContainsFunc(z.Members, func(m hcp.ZoneCluster) bool { return m.Cluster == c.ID })
		})
	}
	return pageOf(p, err, clusterRow)
}

// Maintained is the state of a cluster that is in maintenance.
const Maintained = "maintenance"

func clusterRow(c hcp.ClusterView) Row {
	hosts, version := "", ""
	if c.Info != nil {
		up := 0
		for _, h := range c.Info.Hosts {
			if h.Reachable {
				up++
			}
		}
		hosts, version = fmt.Sprintf("%d/%d", up, len(c.Info.Hosts)), c.Info.Version
	}
	var used, limit hcp.Sizes
	if c.Claimed != nil {
		used = *c.Claimed
	}
	if c.Limit != nil {
		limit = *c.Limit
	}
	r := Row{ID: string(c.ID), Name: c.Name, Refs: map[string]string{"cluster": string(c.ID)}}
	r.Cells = texts(c.Name, clusterState(c.Maintenance, c.Reachability), c.Driver, hosts, of(used.VCPUs, limit.VCPUs, ""), of(used.MemoryMiB/1024, limit.MemoryMiB/1024, " GiB"),
		of(used.DiskGiB, limit.DiskGiB, " GiB"), "", version, c.Endpoint)
	if c.Maintenance {
		r.State = Maintained
	}
	if c.Reachability != nil {
		r.Cells[7] = since(c.Reachability.LastGoodAt)
		if c.Reachability.Reachable { // it rises with each look, which is no news
			r.Cells[7] = Cell{Text: "now"}
		}
	}
	return r
}

func clusterState(isMaintained bool, r *hcp.Reachability) string {
	state := "unknown"
	switch {
	case r != nil && r.Reachable:
		state = "reachable"
	case r != nil:
		state = or(r.Reason, "unreachable")
	}
	if isMaintained {
		state = "maintenance, " + state
	}
	return state
}

func of(used, limit int64, unit string) string { return fmt.Sprintf("%d/%d%s", used, limit, unit) }

func loadZones(ctx context.Context, s *Source, _ Query, _ string) (Page, error) {
	if s.ops == nil {
		p, err := s.project.ListZones(ctx)
		return pageOf(p, err, func(z v1.Zone) Row {
			return Row{ID: string(z.ID), Name: z.Name, Refs: map[string]string{"zone": z.Name},
				Cells: texts(z.Name, map[bool]string{true: "available", false: "unavailable"}[z.Available], z.Region, "")}
		})
	}
	p, err := s.ops.ListZones(ctx)
	s.names.learn(ctx, s.ops, idsOf(p, func(z v1.OpsZone) (ids []string) {
		for _, m := range z.Members {
			ids = append(ids, string(m.Cluster))
		}
		return ids
	})...)
	return pageOf(p, err, func(z v1.OpsZone) Row {
		var members []string
		for _, m := range z.Members {
			members = append(members, s.names.of(string(m.Cluster)))
		}
		return Row{ID: string(z.ID), Name: z.Name, Refs: map[string]string{"zone": z.Name}, Cells: texts(z.Name, "", z.Region, strings.Join(members, ", "))}
	})
}

func loadProjects(ctx context.Context, s *Source, _ Query, _ string) (Page, error) {
	if s.ops != nil {
		p, err := s.ops.ListProjects(ctx, "")
		return pageOf(p, err, func(p v1.Project) Row {
			return Row{ID: string(p.ID), Name: p.Name, Refs: map[string]string{"project": string(p.ID)}, Cells: texts(p.Name, "", string(p.Org), string(p.ID))}
		})
	}
	who, err := s.client.WhoAmI(ctx)
	return pageOf(v1.Page[v1.ProjectAccess]{Items: who.Projects}, err, func(p v1.ProjectAccess) Row {
		return Row{ID: string(p.ID), Name: p.Name, Refs: map[string]string{"project": p.Name}, Cells: texts(p.Name, strings.Join(p.Roles, ", "), string(p.Org), string(p.ID))}
	})
}

func loadQuota(ctx context.Context, s *Source, q Query, _ string) (Page, error) {
	var subjects []v1.QuotaSubject
	switch {
	case s.ops == nil:
		mine, err := s.project.Quota(ctx)
		if err != nil {
			return Page{}, err
		}
		subjects = mine.Subjects
	case q["project"] == "":
		return Page{}, hcp.Errorf(hcp.CodeInvalidRequest, "no_project", "no project is selected for the quota view").WithHint("type :quota project=NAME, or press u on a project")
	default:
		one, err := s.ops.GetQuota(ctx, hcp.QuotaProject, q["project"])
		if err != nil {
			return Page{}, err
		}
		subjects = []v1.QuotaSubject{one}
	}
	var page Page
	for _, sub := range subjects {
		page.Rows = append(page.Rows, rowsOf(sub.Lines, func(l hcp.QuotaLine) Row {
			l.Limit, _ = sub.EffectiveLimit(l)
			state, share := "ok", ""
			if !l.Limit.Unlimited && l.Limit.Max > 0 {
				percent := l.Used * 100 / l.Limit.Max
				share = strconv.FormatInt(percent, 10) + "%"
				if percent >= 100 {
					state = "full"
				} else if percent >= 80 {
					state = "nearly full"
				}
			}
			return Row{ID: string(sub.Scope) + "/" + string(l.Resource), Name: string(l.Resource),
				Cells: texts(string(sub.Scope), strings.ReplaceAll(string(l.Resource), "_", " "), state, strconv.FormatInt(l.Used, 10), l.Limit.String(), share)}
		})...)
	}
	return page, nil
}
