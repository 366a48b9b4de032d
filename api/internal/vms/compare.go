package vms

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/rest"
)

func compareVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	k, err := c.TheVM()
	if err != nil {
		return rest.Answer{}, err
	}
	var in v1.CompareVM
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	// A comparison confirms a guess. Whoever may clone the VM can read its user data in the clone anyway.
	return rest.OKOr(s.Admission.CompareVM(c.Ctx, k.VM, in, c.Grants.Allow(auth.VMClone)))
}
