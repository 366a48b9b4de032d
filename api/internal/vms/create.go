package vms

import (
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/rest"
)

// MaxUserData is the most user data a VM takes, in bytes.
const MaxUserData = admission.MaxUserData

func createVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CreateVM
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	return create(s, c, in)
}

func create(s *rest.Server, c *rest.Call, in v1.CreateVM) (rest.Answer, error) {
	attempt := c.Attempt()
	a, err := s.Admission.CreateVM(c.Ctx, attempt, in)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	if c.IsDryRun {
		return rest.Answer{Status: a.Status, Raw: a.Body}, nil
	}
	return c.Accepted(a), nil
}
