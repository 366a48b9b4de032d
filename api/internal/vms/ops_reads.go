package api

import (
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func opsVMView(k hcp.Known) v1.OpsVM {
	v := v1.OpsVM{VMView: k.View(), Org: k.VM.Org, Cluster: k.VM.Cluster, Pool: k.VM.Pool, ProviderName: k.VM.ProviderName, ProviderRef: k.VM.Ref}
	v.Host, v.Move = k.CurrentHost(), pendingMove(k.VM)
	v.HA = k.Observed != nil && k.Observed.HAManaged
	if !k.VM.DeletedAt.IsZero() {
		at := k.VM.DeletedAt
		v.DeletedAt = &at
	}
	return v
}

func (s *Server) opsListVMs(c *call) (answer, error) {
	f, filter, err := s.vmFilter(c)
	if err != nil {
		return answer{}, err
	}
	f.Where = onHost(f.Where, c.word("host"))
	rows, err := s.Store.ListVMs(c.ctx, f)
	if err != nil {
		return answer{}, err
	}
	return paged(c, filter, rows, f.Page.Limit, positionIn(f.Order), opsVMView)
}

func (s *Server) opsGetVM(c *call) (answer, error) {
	k, err := c.anyVM()
	if err != nil {
		return answer{}, err
	}
	return ok(opsVMView(k))
}

func opsJobView(j hcp.Job) v1.OpsJob {
	v := v1.OpsJob{JobView: j.View(), Org: j.Org, Project: j.Project, Cluster: j.Cluster, Cause: j.Cause, Trail: j.Trail, Tasks: j.ProviderTasks()}
	if j.Parent != nil {
		v.ParentID = j.Parent.ID
	}
	if m := j.Params.Migrate; m != nil {
		v.FromHost, v.ToHost = m.From, m.To.Host
	}
	if v.Trail == nil {
		v.Trail = []hcp.TrailEntry{}
	}
	return v
}

func (s *Server) opsListJobs(c *call) (answer, error) {
	f, filter, err := s.jobFilter(c)
	if err != nil {
		return answer{}, err
	}
	rows, err := s.Store.ListJobs(c.ctx, f)
	if err != nil {
		return answer{}, err
	}
	return paged(c, filter, rows, f.Page.Limit, jobPosition, opsJobView)
}

func (s *Server) opsGetJob(c *call) (answer, error) {
	j, err := c.theJob()
	if err != nil {
		return answer{}, err
	}
	return ok(opsJobView(j))
}
