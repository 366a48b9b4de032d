package system

import (
	"cmp"
	"context"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/rest"
)

func restoreSteps() []rest.RestoreStep {
	return []rest.RestoreStep{
		{Stage: rest.StageResume, Reason: "observe_mode", Command: "system resume --reason 'compared with the providers'",
			Message: "leave observe mode"},
		{Stage: rest.StageAccess, Reason: "permissions_withheld", Command: "system withheld",
			Message: "review the withheld permissions, and apply or remove each"},
	}
}

// nextStep returns the first step of the runbook that is due, or nil if none is or the store was never restored.
func (s *Handlers) nextStep(ctx context.Context, isObserving bool, attention []v1.Attention) (*v1.RestoreStep, error) {
	resume, err := catalog.LastResume(ctx, s.Store)
	if err != nil || resume.At.IsZero() && !isObserving {
		return nil, err
	}
	var steps []rest.RestoreStep
	for _, area := range s.Areas {
		steps = append(steps, area.RestoreSteps...)
	}
	slices.SortStableFunc(steps, func(a, b rest.RestoreStep) int { return cmp.Compare(a.Stage, b.Stage) })
	for _, step := range steps {
		isDue := slices.ContainsFunc(attention, func(a v1.Attention) bool { return a.Reason == step.Reason })
		if step.IsDue != nil {
			if isDue, err = step.IsDue(s.Server, ctx); err != nil {
				return nil, err
			}
		}
		if isDue && (step.Within == 0 || s.Clock.Now().Sub(resume.At) < step.Within) {
			return &v1.RestoreStep{Reason: step.Reason, Message: step.Message, Command: "hcpctl " + step.Command}, nil
		}
	}
	return nil, nil
}
