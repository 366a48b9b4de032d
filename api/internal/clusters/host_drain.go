package clusters

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	hostdrain "github.com/lotuscloud/hcp/internal/compute/drain"
	"github.com/lotuscloud/hcp/internal/rest"
)

func hostDrainRoutes() []rest.Route {
	const host = "/clusters/{cluster}/hosts/{host}"
	start := rest.OpsRoute("ops.hosts.drain", "POST", host+"/drain", auth.HostDrain, "host drain",
		"Cordon a host and migrate its VMs, or join the drain that is running", v1.DrainHost{}, v1.DrainAccepted{}, drainHost)
	start.Async, start.Audit, start.Status, start.BodyOptional = true, rest.AuditActor, 0, true
	return []rest.Route{start,
		rest.OpsRoute("ops.hosts.drain_plan", "GET", host+"/drain-plan", auth.HostDrain, "host drain",
			"Show where a drain would migrate each VM of a host", nil, v1.Drain{}, planDrain),
		rest.OpsRoute("ops.jobs.drain", "GET", "/jobs/{job}/drain", auth.OpsJobRead, "host drain-status",
			"Show the result of each VM in a drain", nil, v1.Drain{}, getDrain),
	}
}

// drainSpec returns the host in the path, if it can be drained now.
func drainSpec(c *rest.Call) (hostdrain.Spec, error) {
	cl, err := c.TheCluster()
	if err != nil {
		return hostdrain.Spec{}, err
	}
	spec := hostdrain.Spec{Cluster: cl.ID, Host: c.Params["host"]}
	p, err := c.Server.Catalog.Infra.Get(c.Ctx, true)
	if err != nil {
		return spec, err
	}
	freezes, err := c.Server.Catalog.StandingFreezes(c.Ctx)
	if err != nil {
		return spec, err
	}
	return spec, hostdrain.Check(cl, p.Reach[cl.ID], freezes, spec.Host)
}

func drainHost(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.DrainHost
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	spec, err := drainSpec(c)
	if err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	attempt.Kind, attempt.Verb, spec.Parallel = hostdrain.Name, "create", in.Parallel
	if attempt.Body, err = spec.Body(); err != nil {
		return rest.Answer{}, err
	}
	a, err := s.Admission.Admit(c.Ctx, attempt)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}

func planDrain(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	spec, err := drainSpec(c)
	if err != nil {
		return rest.Answer{}, err
	}
	c.SuspendRead() // The hypervisor is asked about each VM.
	vms, err := hostdrain.Env{Store: s.Store, Submitter: s.Admission, Call: c.HCPCall()}.Plan(c.Ctx, spec)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(v1.Drain{VMs: rest.EmptyIfNil(vms)})
}

func getDrain(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	j, err := c.TheJob()
	if err != nil {
		return rest.Answer{}, err
	}
	if j.Kind != v1.JobDrain {
		return rest.Answer{}, hcp.NotFound("drain").WithHint("hcpctl job list --target-kind host-drain lists the drains")
	}
	vms, err := hostdrain.Result(j)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(v1.Drain{Job: new(j.View()), VMs: rest.EmptyIfNil(vms)})
}
