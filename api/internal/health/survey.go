// Package health finds the resources of all projects whose health is not ok. It lists them for operators, counts them for
// the metrics, and emits an event when one changes. Start reading at survey.
package health

import (
	"context"

	"github.com/lotuscloud/hcp/api/internal/vmviews"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// patient is a resource or a VM as a survey has seen it.
type patient struct {
	journal.Subject
	hcp.Assessment
	kind, name, parent string
	conditions         []hcp.Condition
}

// isUnhealthy leaves out a resource that is only being created or deleted.
func (p patient) isUnhealthy() bool { return p.Health != hcp.HealthOK && !p.IsTransient() }

// cause returns the condition that has decided the health, or zero if the state has.
func (p patient) cause() hcp.Condition {
	for _, c := range p.conditions {
		if c.Type == p.Reason {
			return c
		}
	}
	return hcp.Condition{}
}

// survey visits every VM and every resource.
func survey(ctx context.Context, s *rest.Server, visit func(patient)) error {
	if err := surveyVMs(ctx, s, visit); err != nil {
		return err
	}
	examiner := s.NewExaminer()
	for _, k := range s.Kinds {
		if k.Ops {
			continue
		}
		f := persistence.ResourceFilter{AllProjects: k.HasProject(), Kind: k.Name}
		err := kind.Each(ctx, s.Store, f, func(r resource.Resource) error {
			e, err := examiner.Examine(ctx, r)
			if err == nil {
				visit(patient{kind.SubjectOf(r), e.Shared.Assessment(), r.Kind, r.Name, r.Parent, e.Conditions})
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func surveyVMs(ctx context.Context, s *rest.Server, visit func(patient)) error {
	examiner := rest.VMExaminer{Server: s}
	for f := (persistence.VMFilter{Page: persistence.Page{Limit: persistence.MaxLimit}}); ; {
		rows, err := s.Store.ListVMs(ctx, f)
		if err != nil {
			return err
		}
		for _, k := range rows {
			v := k.View()
			conditions, err := examiner.Conditions(ctx, v.ID, vmviews.WiringOf(&k.VM))
			if err != nil {
				return err
			}
			v.AddConditions(conditions...)
			subject := journal.Subject{ID: string(v.ID), LRN: v.LRN, Org: k.VM.Org, Project: v.Project, Owner: v.Owner, Labels: v.Labels}
			visit(patient{subject, v.Assessment(), kind.VM, v.Name, v.Parent, v.Conditions})
		}
		if len(rows) < f.Page.Limit {
			return nil
		}
		f.Page.After = new(rest.PositionIn(f.Order)(rows[len(rows)-1]))
	}
}
