package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	hostdrain "github.com/lotuscloud/hcp/internal/compute/drain"
)

func hostDrainRoutes() []Route {
	const host = "/clusters/{cluster}/hosts/{host}"
	start := opsRoute("ops.hosts.drain", "POST", host+"/drain", auth.HostDrain, "host drain",
		"Cordon a host and migrate its VMs, or join the drain that is running", v1.DrainHost{}, v1.DrainAccepted{}, (*Server).drainHost)
	start.Async, start.Audit, start.Status, start.BodyOptional = true, AuditActor, 0, true
	return []Route{start,
		opsRoute("ops.hosts.drain_plan", "GET", host+"/drain-plan", auth.HostDrain, "host drain",
			"Show where a drain would migrate each VM of a host", nil, v1.Drain{}, (*Server).planDrain),
		opsRoute("ops.jobs.drain", "GET", "/jobs/{job}/drain", auth.OpsJobRead, "host drain-status",
			"Show the result of each VM in a drain", nil, v1.Drain{}, (*Server).getDrain),
	}
}

// drainSpec returns the host in the path, if it can be drained now.
func (c *call) drainSpec() (hostdrain.Spec, error) {
	cl, err := c.theCluster()
	if err != nil {
		return hostdrain.Spec{}, err
	}
	spec := hostdrain.Spec{Cluster: cl.ID, Host: c.params["host"]}
	p, err := c.s.infra.Get(c.ctx, true)
	if err != nil {
		return spec, err
	}
	freezes, err := c.s.catalog.StandingFreezes(c.ctx)
	if err != nil {
		return spec, err
	}
	return spec, hostdrain.Check(cl, p.Reach[cl.ID], freezes, spec.Host)
}

func (s *Server) drainHost(c *call) (answer, error) {
	var in v1.DrainHost
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	spec, err := c.drainSpec()
	if err != nil {
		return answer{}, err
	}
	attempt := c.attempt()
	attempt.Kind, attempt.Verb, spec.Parallel = hostdrain.Name, "create", in.Parallel
	if attempt.Body, err = spec.Body(); err != nil {
		return answer{}, err
	}
	a, err := s.Admission.Admit(c.ctx, attempt)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}

func (s *Server) planDrain(c *call) (answer, error) {
	spec, err := c.drainSpec()
	if err != nil {
		return answer{}, err
	}
	c.suspendRead() // The hypervisor is asked about each VM.
	vms, err := hostdrain.Env{Store: s.Store, Submitter: s.Admission, Call: c.hcpCall()}.Plan(c.ctx, spec)
	if err != nil {
		return answer{}, err
	}
	return ok(v1.Drain{VMs: emptyIfNil(vms)})
}

func (s *Server) getDrain(c *call) (answer, error) {
	j, err := c.theJob()
	if err != nil {
		return answer{}, err
	}
	if j.Kind != v1.JobDrain {
		return answer{}, hcp.NotFound("drain").WithHint("hcpctl job list --target-kind host-drain lists the drains")
	}
	vms, err := hostdrain.Result(j)
	if err != nil {
		return answer{}, err
	}
	return ok(v1.Drain{Job: new(j.View()), VMs: emptyIfNil(vms)})
}
