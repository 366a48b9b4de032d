package jobs

import (
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

// abandonJob ends a job by an operator's word.
func abandonJob(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.AbandonJob
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if err := c.Because(&in.Reason); err != nil {
		return rest.Answer{}, err
	}
	j, err := c.TheJob()
	if err != nil {
		return rest.Answer{}, err
	}
	return s.Accept(c, hcp.Command{Verb: hcp.VerbAbandon, Cluster: j.Cluster, VM: j.VM, Job: j.ID, Reason: in.Reason})
}

// opsRetryUndo is a tenant's retry-undo by an operator.
func opsRetryUndo(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	return jobVerb(hcp.VerbRetryUndo)(s, c)
}
