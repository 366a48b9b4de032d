package data

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func loadImages(ctx context.Context, s *Source, _ Query, _ string) (Page, error) {
	if s.ops == nil {
		p, err := s.project.ListImages(ctx)
		return pageOf(p, err, imageRow)
	}
	p, err := s.ops.ListImages(ctx)
	return pageOf(p, err, func(i v1.OpsImage) Row { return imageRow(i.Image) })
}

func imageRow(i v1.Image) Row {
	name := cmp.Or(i.VersionRef, i.Name)
	r := Row{ID: string(i.ID), Name: name, Cells: texts(name, i.Version, string(i.State), string(i.OS), strings.Join(i.Zones, ", "), "", i.SHA256)}
	r.Cells[5] = since(i.CreatedAt)
	return r
}

func loadFlavors(ctx context.Context, s *Source, _ Query, _ string) (Page, error) {
	row := func(f v1.Flavor) Row {
		return Row{ID: string(f.ID), Name: f.Name, Cells: texts(f.Name, map[bool]string{true: "retired", false: "active"}[f.Retired],
			strconv.Itoa(f.VCPUs), fmt.Sprintf("%d MiB", f.MemoryMiB), fmt.Sprintf("%d GiB", f.DiskGiB))}
	}
	if s.ops == nil {
		p, err := s.project.ListFlavors(ctx)
		return pageOf(p, err, row)
	}
	p, err := s.ops.ListFlavors(ctx)
	return pageOf(p, err, row)
}

func loadNetworks(ctx context.Context, s *Source, _ Query, _ string) (Page, error) {
	row := func(n v1.Network) Row {
		r := Row{ID: string(n.ID), Name: n.Name, Refs: map[string]string{"zone": n.Zone}, Cells: texts(n.Name, n.Zone, n.CIDR, n.Gateway, "")}
		r.Cells[4] = since(n.CreatedAt)
		return r
	}
	if s.ops == nil {
		p, err := s.project.ListNetworks(ctx)
		return pageOf(p, err, row)
	}
	p, err := s.ops.ListNetworks(ctx)
	return pageOf(p, err, func(n v1.OpsNetwork) Row { return row(n.Network) })
}

func loadPolicies(ctx context.Context, s *Source, _ Query, _ string) (Page, error) {
	p, err := s.ops.ListPolicies(ctx)
	return pageOf(p, err, func(p v1.Policy) Row {
		return Row{ID: string(p.ID), Name: p.Name, Cells: texts(p.Name, strings.ReplaceAll(string(p.Mode), "_", " "), strings.Join(words(p.Actions), ", "), p.Deny)}
	})
}

func loadAudit(ctx context.Context, s *Source, q Query, token string) (Page, error) {
	row := func(a hcp.AuditRecord) Row {
		r := Row{ID: string(a.ID), Name: a.Action, Refs: map[string]string{"job": string(a.Job)},
			Cells: texts("", a.Actor, a.ActionText(), a.Result, a.Target[strings.LastIndexByte(a.Target, ':')+1:], a.Source, string(a.RequestID))}
		r.Cells[0] = since(a.Time)
		return r
	}
	l := listAudit(q, token)
	if s.ops == nil {
		p, err := s.project.ListAudit(ctx, l)
		return pageOf(p, err, row)
	}
	p, err := s.ops.ListAudit(ctx, l)
	return pageOf(p, err, row)
}
