package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

func (s *Server) restoreInPlace(c *call) (answer, error) {
	if err := c.alsoNeeds("a restore in place", auth.BackupRestore); err != nil {
		return answer{}, err
	}
	var in v1.RestoreInPlace
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	k, err := c.theVM()
	if err != nil {
		return answer{}, err
	}
	attempt := c.attempt()
	a, err := s.Admission.RestoreInPlace(c.ctx, attempt, k.VM, in)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	if c.isDryRun {
		return answer{status: a.Status, raw: a.Body}, nil
	}
	return c.accepted(a), nil
}
