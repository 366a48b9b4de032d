package api

import (
	"cmp"
	"fmt"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/persistence"
)

// maxExplainDepth is how many levels of children an explanation includes.
const maxExplainDepth = 4

func (s *Server) explainVM(c *call) (answer, error) {
	k, err := c.theVM()
	if err != nil {
		return answer{}, err
	}
	x, err := s.askExplain(c, k.VM.Cluster, k.VM.ID)
	if err != nil {
		return answer{}, err
	}
	withheld, err := netsync.WithheldOf(c.ctx, s.Store, k.VM.Project, "vm")
	if err != nil {
		return answer{}, err
	}
	explainWithheld(&x, withheld[string(k.VM.ID)], "VM")
	return s.explained(c, x, k.VM.Cluster, k.VM.Project)
}

func (s *Server) explainJob(c *call) (answer, error) {
	j, err := c.theJob()
	if err != nil {
		return answer{}, err
	}
	x, err := s.jobExplanation(c, j)
	if err != nil {
		return answer{}, err
	}
	return s.explained(c, x, j.Cluster, j.Project)
}

func (s *Server) explainBulk(c *call) (answer, error) {
	progress, err := s.bulkProgress(c)
	if err != nil {
		return answer{}, err
	}
	x, item := progress.Explain()
	if err := s.descend(c, &x, item, maxExplainDepth); err != nil {
		return answer{}, err
	}
	return ok(c.sight(x))
}

// jobExplanation asks the owner about a job that is active. How a job ended is in its row.
func (s *Server) jobExplanation(c *call, j hcp.Job) (hcp.Explanation, error) {
	if !j.State.Final() {
		x, err := s.askExplain(c, j.Cluster, j.VM)
		if err != nil || x.Job != nil && x.Job.ID == j.ID {
			return x, err
		}
		if j, err = s.Store.GetJob(c.ctx, j.Project, j.ID); err != nil { // It may have ended meanwhile.
			return x, err
		}
		if !j.State.Final() {
			return hcp.ExplainQueued(j, x), nil
		}
	}
	if j.Kind == "" || j.Kind.TargetKind() == admission.KindVM {
		known, err := s.Store.GetVM(c.ctx, "", string(j.VM))
		return hcp.ExplainEnded(j, known), unlessNotFound(err)
	}
	found, err := persistence.ResourcesOf(s.Store).GetResource(c.ctx, j.Project, j.Kind.TargetKind(), string(j.VM))
	// The last job and the activity decide which remedies apply, as they do for a VM.
	x := hcp.ExplainEnded(j, hcp.Known{VM: hcp.VM{LastJob: found.Resource.LastJob, Activity: found.Resource.Activity}})
	x.State = hcp.State(cmp.Or(found.Resource.State, hcp.ResourceDeleted))
	return x, unlessNotFound(err)
}

func unlessNotFound(err error) error {
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil
	}
	return err
}

// explained responds with the explanation of a VM, resource or job, and of the children that block it.
func (s *Server) explained(c *call, x hcp.Explanation, cluster hcp.ClusterID, project hcp.ProjectID) (answer, error) {
	if err := s.completeExplanation(c, &x, cluster, project, maxExplainDepth); err != nil {
		return answer{}, err
	}
	return ok(c.sight(x))
}

// completeExplanation removes the remedies that a freeze refuses, and adds up to depth levels of children.
func (s *Server) completeExplanation(c *call, x *hcp.Explanation, cluster hcp.ClusterID, project hcp.ProjectID, depth int) error {
	standing, err := s.catalog.StandingFreezes(c.ctx)
	if err != nil {
		return err
	}
	x.Withhold(standing, cluster, project)
	if x.Job == nil || depth == 0 || !c.grants.Allow(auth.JobGet) && !c.grants.Allow(auth.OpsJobRead) {
		return nil
	}
	child, err := children.Blocking(c.ctx, s.Store, *x.Job, x.Step)
	if err != nil {
		return unlessNotFound(err) // The job was purged from the history.
	}
	return s.descend(c, x, child, depth)
}

// descend nests the explanation of a child in that of its parent, whose summary then ends with the child's. child may be nil.
func (s *Server) descend(c *call, parent *hcp.Explanation, child *children.Status, depth int) error {
	if child == nil {
		return nil
	}
	x := child.Explain()
	if child.Job != "" {
		j, err := s.Store.GetJob(c.ctx, c.project.ID, child.Job)
		if err != nil {
			return unlessNotFound(err)
		}
		if x, err = s.jobExplanation(c, j); err == nil {
			err = s.completeExplanation(c, &x, j.Cluster, j.Project, depth-1)
		}
		if hcp.IsCode(err, hcp.CodeUnavailable) { // The parent's explanation is still useful.
			x = hcp.Explanation{VM: j.VM, Job: new(j.View()), Timeline: j.Timeline(),
				Summary: fmt.Sprintf("%s is %s; details are unavailable because HCP did not respond in time", j.Kind, j.State)}
		} else if err != nil {
			return unlessNotFound(err) // The child has just been deleted.
		}
	}
	parent.Child, parent.Summary = &x, parent.Summary+"; "+child.Blame()+": "+x.Summary
	return nil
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
	for level := &x; level != nil; level = level.Child {
		level.Queue, level.MayDo = emptyIfNil(level.Queue), emptyIfNil(level.MayDo)
		level.Timeline, level.Conditions = emptyIfNil(level.Timeline), emptyIfNil(level.Conditions)
	}
	return x
}

func emptyIfNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}
