package routes

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/rest"
)

func restoreInPlace(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	if err := c.AlsoNeeds("a restore in place", auth.BackupRestore); err != nil {
		return rest.Answer{}, err
	}
	var in v1.RestoreInPlace
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	k, err := c.TheVM()
	if err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	a, err := s.Admission.RestoreInPlace(c.Ctx, attempt, k.VM, in)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	if c.IsDryRun {
		return rest.Answer{Status: a.Status, Raw: a.Body, Warnings: attempt.Warnings}, nil
	}
	out := c.Accepted(a)
	out.Warnings = attempt.Warnings
	return out, nil
}
