package api

import (
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/admission"
)

// MaxUserData is the most user data a VM takes, in bytes.
const MaxUserData = admission.MaxUserData

func (s *Server) createVM(c *call) (answer, error) {
	var in v1.CreateVM
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	return s.create(c, in)
}

func (s *Server) create(c *call, in v1.CreateVM) (answer, error) {
	attempt := c.attempt()
	a, err := s.Admission.CreateVM(c.ctx, attempt, in)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	if c.isDryRun {
		return answer{status: a.Status, raw: a.Body}, nil
	}
	return c.accepted(a), nil
}
