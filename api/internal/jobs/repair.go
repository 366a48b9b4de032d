package api

import (
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// abandonJob ends a job by an operator's word.
func (s *Server) abandonJob(c *call) (answer, error) {
	var in v1.AbandonJob
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if err := c.because(&in.Reason); err != nil {
		return answer{}, err
	}
	j, err := c.theJob()
	if err != nil {
		return answer{}, err
	}
	return s.accept(c, hcp.Command{Verb: hcp.VerbAbandon, Cluster: j.Cluster, VM: j.VM, Job: j.ID, Reason: in.Reason})
}

// opsRetryUndo is a tenant's retry-undo by an operator.
func (s *Server) opsRetryUndo(c *call) (answer, error) { return jobVerb(hcp.VerbRetryUndo)(s, c) }
