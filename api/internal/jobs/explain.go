package jobs

import (
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/rest"
)

// ExplainVM serves the explanation of a VM in both scopes.
func ExplainVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	k, err := c.TheVM()
	if err != nil {
		return rest.Answer{}, err
	}
	x, err := s.AskExplain(c, k.VM.Cluster, k.VM.ID)
	if err != nil {
		return rest.Answer{}, err
	}
	withheld, err := netsync.WithheldOf(c.Ctx, s.Store, k.VM.Project, "vm")
	if err != nil {
		return rest.Answer{}, err
	}
	rest.ExplainWithheld(&x, withheld[string(k.VM.ID)], "VM")
	return s.Explained(c, x, k.VM.Cluster, k.VM.Project)
}

func explainJob(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	j, err := c.TheJob()
	if err != nil {
		return rest.Answer{}, err
	}
	x, err := s.JobExplanation(c, j)
	if err != nil {
		return rest.Answer{}, err
	}
	return s.Explained(c, x, j.Cluster, j.Project)
}
