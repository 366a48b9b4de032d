package routes

import (
	"context"
	"fmt"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/rest"
)

// listOrphans returns the result of the last drift scans, which cover the DNS and the storage keys too.
func (s *handlers) listOrphans(_ *rest.Server, c *rest.Call) (scan orphan.Scan, err error) {
	scan.Objects, scan.Uncompared, err = s.Syncer.ListOrphans(c.Ctx)
	for i := range scan.Objects {
		scan.Objects[i].Remedy = "have its owner create it again, and remove it with provider.remove_orphans once nothing uses it"
	}
	return scan, err
}

func (s *handlers) restoreSteps() []rest.RestoreStep {
	isComparing := func(_ *rest.Server, ctx context.Context) (bool, error) {
		_, uncompared, err := s.Syncer.ListOrphans(ctx)
		return len(uncompared) > 0, err
	}
	return []rest.RestoreStep{
		{Stage: rest.StageComparison, Reason: "provider_not_compared", IsDue: isComparing, Command: "system status",
			Message: "wait until HCP has compared its database with the providers"},
		{Stage: rest.StageCleanup, Reason: "objects_orphaned", Command: "system orphans",
			Message: "remove the orphaned networks, DNS zones and storage keys with provider.remove_orphans"},
	}
}

// comparedWithin is how long the first comparison after a restore may take before the status reports it.
const comparedWithin = 10 * time.Minute

func (s *handlers) orphanTrouble(_ *rest.Server, ctx context.Context) (list []v1.Attention, _ error) {
	found, uncompared, err := s.Syncer.ListOrphans(ctx)
	if len(found) > 0 {
		list = append(list, v1.Attention{
			Severity: v1.HealthWarning, Reason: "objects_orphaned", Subject: found[0].Provider, Count: len(found),
			Message: fmt.Sprintf("the providers have %s that the database has no record of, such as %s",
				rest.Several(len(found), "object", "objects"), found[0].ID),
			Hint: "list them with hcpctl system orphans; once nothing uses them, set provider.remove_orphans",
		})
	}
	if len(uncompared) == 0 {
		return list, err
	}
	resumed, err := netsync.Reader{Store: s.Store}.LastResume(ctx)
	if err != nil || resumed.IsZero() || s.Clock.Now().Sub(resumed) < comparedWithin {
		return list, err
	}
	return append(list, v1.Attention{
		Severity: v1.HealthWarning, Reason: "provider_not_compared", Subject: uncompared[0], Count: len(uncompared),
		Message: "the restored database has not been compared with " + strings.Join(uncompared, ", "),
		Hint:    "end observe mode or the freeze, or look for \"failed to sync\" in the leader's log",
	}), nil
}
