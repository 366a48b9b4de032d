package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/verification"
)

func verificationRoutes() []Route {
	start := opsRoute("ops.clusters.verify", "POST", "/clusters/{cluster}/verify", auth.ClusterVerify, "cluster verify",
		"Test the driver on a cluster, or join the test of the same mode that is running",
		v1.VerifyCluster{}, v1.VerificationAccepted{}, (*Server).verifyCluster)
	start.Async, start.Audit, start.Status, start.BodyOptional = true, AuditActor, 0, true
	return []Route{start,
		opsRoute("ops.jobs.verification", "GET", "/jobs/{job}/verification", auth.OpsJobRead, "cluster verify-status",
			"Show the result of each check in a cluster's verification", nil, v1.Verification{}, (*Server).getVerification),
	}
}

func (s *Server) verifyCluster(c *call) (answer, error) {
	var in v1.VerifyCluster
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	cl, err := c.theCluster()
	if err != nil {
		return answer{}, err
	}
	if in.Write {
		freezes, err := s.catalog.StandingFreezes(c.ctx)
		if err != nil {
			return answer{}, err
		}
		if f := freezes.Of(cl.ID, "", v1.JobVerifyCluster); f != nil {
			return answer{}, f.Refusal()
		}
	}
	attempt := c.attempt()
	attempt.Kind, attempt.Verb = verification.Name, "create"
	spec := verification.Spec{Cluster: cl.ID, Write: in.Write, Pool: in.Pool, Network: in.Network}
	if err := spec.CheckJoin(c.ctx, s.Store); err != nil {
		return answer{}, err
	}
	if attempt.Body, err = spec.Body(); err != nil {
		return answer{}, err
	}
	a, err := s.Admission.Admit(c.ctx, attempt)
	a = c.noteOutcome(attempt, a)
	if err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}

func (s *Server) getVerification(c *call) (answer, error) {
	j, err := c.theJob()
	if err != nil {
		return answer{}, err
	}
	if j.Kind != v1.JobVerifyCluster {
		return answer{}, hcp.NotFound("verification").WithHint("hcpctl job list --target-kind cluster-verification lists them")
	}
	report, err := verification.Report(j)
	if err != nil {
		return answer{}, err
	}
	report.Release, report.Checks = s.Version, emptyIfNil(report.Checks)
	return ok(v1.Verification{Job: j.View(), VerificationReport: report})
}
