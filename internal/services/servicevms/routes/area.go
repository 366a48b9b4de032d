// Package routes adds service VMs to the system status, and their object storage to the health of archives.
package routes

import (
	"context"
	"fmt"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// Area returns what the service adds to the API.
func Area(s *rest.Server) rest.Area {
	area := rest.Area{Checks: []rest.Check{{Find: trouble}}, Conditions: map[string]rest.ConditionFinder{}}
	area.RestoreSteps = []rest.RestoreStep{{Stage: rest.StageOwners, Reason: reasonWithheld, Command: "system unhealthy",
		Message: "have the owners of the resources with settings_withheld check their settings, and run reapply"}}
	for _, k := range s.Kinds {
		if isArchive := len(k.CopyOf) > 0 && k.HasParts(); isArchive {
			area.Conditions[k.Name] = findForArchives
		}
	}
	return area
}

// findForArchives doubts all archives while the provider of their buckets cannot be checked.
func findForArchives(s *rest.Server, ctx context.Context) (rest.Diagnosis, error) {
	ofBuckets, err := netsync.Diagnose(ctx, s.Store, buckets.KindBucket)
	return rest.ByID(ofBuckets), err
}

func trouble(s *rest.Server, ctx context.Context) (found []v1.Attention, _ error) {
	add := func(reason, message, hint string) {
		found = append(found, v1.Attention{Severity: v1.HealthWarning, Reason: reason, Subject: "service VMs", Message: message, Hint: hint})
	}
	for _, p := range kind.Instance[*servicevms.Hub](s.Services).ListenerProblems() {
		add("agents_not_served", p.Problem, p.Remedy)
	}
	census, err := servicevms.TakeCensus(ctx, s.Store, s.Clock.Now())
	message := fmt.Sprintf("%d of %d service VMs do not report", census.Silent, census.Members)
	const hint = "check their hosts, and that the service network reaches the endpoints in hcpctl managed-service list"
	if census.IsBraked() {
		add("member_repairs_paused", message+", so HCP replaces none by itself", hint)
	} else if census.Silent > 0 {
		add("members_silent", message, hint)
	}
	if err != nil {
		return nil, err
	}
	managed, err := managedTrouble(s, ctx)
	return append(found, managed...), err
}
