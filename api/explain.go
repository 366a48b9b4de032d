package api

import (
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (s *Server) explainVM(c *call) (answer, error) {
	k, err := c.theVM()
	if err != nil {
		return answer{}, err
	}
	x, err := s.askExplain(c, k.VM.Cluster, k.VM.ID)
	if err != nil {
		return answer{}, err
	}
	return s.explained(c, x, k.VM.Cluster, k.VM.Project)
}

// explainJob asks the owner about a job that lives; how one ended is in its row.
func (s *Server) explainJob(c *call) (answer, error) {
	j, err := c.theJob()
	if err != nil {
		return answer{}, err
	}
	if !j.State.Final() {
		x, err := s.askExplain(c, j.Cluster, j.VM)
		if err != nil {
			return answer{}, err
		}
		if x.Job != nil && x.Job.ID == j.ID {
			return s.explained(c, x, j.Cluster, j.Project)
		}
		if j, err = c.theJob(); err != nil { // it may have ended meanwhile
			return answer{}, err
		}
		if !j.State.Final() {
			return s.explained(c, hcp.ExplainQueued(j, x), j.Cluster, j.Project)
		}
	}
	known, err := s.Store.GetVM(c.ctx, "", string(j.VM))
	if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
		return answer{}, err
	}
	return s.explained(c, hcp.ExplainEnded(j, known), j.Cluster, j.Project)
}

// explained answers with the explanation: it offers nothing that a freeze refuses.
func (s *Server) explained(c *call, x hcp.Explanation, cluster hcp.ClusterID, project hcp.ProjectID) (answer, error) {
	standing, err := s.catalog.StandingFreezes(c.ctx)
	if err != nil {
		return answer{}, err
	}
	x.Withhold(standing, cluster, project)
	return ok(c.sight(x))
}

func (s *Server) askExplain(c *call, cluster hcp.ClusterID, vm hcp.VMID) (x hcp.Explanation, err error) {
	a, err := s.do(c, hcp.Command{Verb: hcp.VerbExplain, Cluster: cluster, VM: vm})
	if err != nil {
		return x, err
	}
	return x, unmarshalAnswer(a, &x)
}

// sight is the explanation as the caller may see it. It is cut here, at the edge:
// what a tenant must not see depends on nobody else.
func (c *call) sight(x hcp.Explanation) hcp.Explanation {
	if c.identity.Scope != hcp.ScopeOps {
		x.ForTenant(c.project.ID)
	}
	if x.Queue == nil {
		x.Queue = []hcp.JobView{}
	}
	if x.MayDo == nil {
		x.MayDo = []string{}
	}
	if x.Timeline == nil {
		x.Timeline = []hcp.TimelineRow{}
	}
	if x.Conditions == nil {
		x.Conditions = []hcp.Condition{}
	}
	return x
}
