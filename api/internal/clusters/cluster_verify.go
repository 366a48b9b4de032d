package clusters

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/verification"
	"github.com/lotuscloud/hcp/internal/rest"
)

func verificationRoutes() []rest.Route {
	start := rest.OpsRoute("ops.clusters.verify", "POST", "/clusters/{cluster}/verify", auth.ClusterVerify, "cluster verify",
		"Test the driver on a cluster, or join the test of the same mode that is running",
		v1.VerifyCluster{}, v1.VerificationAccepted{}, verifyCluster)
	start.Async, start.Audit, start.Status, start.BodyOptional = true, rest.AuditActor, 0, true
	return []rest.Route{start,
		rest.OpsRoute("ops.jobs.verification", "GET", "/jobs/{job}/verification", auth.OpsJobRead, "cluster verify-status",
			"Show the result of each check in a cluster's verification", nil, v1.Verification{}, getVerification),
	}
}

func verifyCluster(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.VerifyCluster
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	cl, err := c.TheCluster()
	if err != nil {
		return rest.Answer{}, err
	}
	if in.Write {
		freezes, err := s.Catalog.StandingFreezes(c.Ctx)
		if err != nil {
			return rest.Answer{}, err
		}
		if f := freezes.Of(cl.ID, "", v1.JobVerifyCluster); f != nil {
			return rest.Answer{}, f.Refusal()
		}
	}
	attempt := c.Attempt()
	attempt.Kind, attempt.Verb = verification.Name, "create"
	spec := verification.Spec{Cluster: cl.ID, Write: in.Write, Pool: in.Pool, Network: in.Network}
	if err := spec.CheckJoin(c.Ctx, s.Store); err != nil {
		return rest.Answer{}, err
	}
	if attempt.Body, err = spec.Body(); err != nil {
		return rest.Answer{}, err
	}
	a, err := s.Admission.Admit(c.Ctx, attempt)
	a = c.NoteOutcome(attempt, a)
	if err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}

func getVerification(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	j, err := c.TheJob()
	if err != nil {
		return rest.Answer{}, err
	}
	if j.Kind != v1.JobVerifyCluster {
		return rest.Answer{}, hcp.NotFound("verification").WithHint("hcpctl job list --target-kind cluster-verification lists them")
	}
	report, err := verification.Report(j)
	if err != nil {
		return rest.Answer{}, err
	}
	report.Release, report.Checks = s.Version, rest.EmptyIfNil(report.Checks)
	return rest.OK(v1.Verification{Job: j.View(), VerificationReport: report})
}
