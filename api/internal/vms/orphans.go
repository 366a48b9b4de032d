package vms

import (
	"context"
	"fmt"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/rest"
)

const reasonOrphaned = "vms_orphaned"

func orphanSource() rest.OrphanSource {
	return rest.OrphanSource{
		List: rest.InEachCluster(hcp.VerbClusterOrphans, listOrphanVMs),
		Adopt: func(o orphan.Object, as rest.Adoption) rest.Delegation {
			return rest.Delegation{Route: "ops.clusters.adopt", Params: map[string]string{"cluster": string(o.Cluster)},
				Body: v1.AdoptMachine{ProviderRef: o.Ref.ID, Project: as.Project, Name: as.Name, Zone: as.Zone, Consent: true}}
		},
	}
}

// listOrphanVMs leaves out the VMs that this installation has not created, and the copies of those that it knows.
func listOrphanVMs(s *rest.Server, c *rest.Call, list hcp.OrphanList) (found []orphan.Object, isComplete bool, err error) {
	for _, o := range list.Items {
		if hcp.IsID(hcp.KindVM, string(o.Marker)) && !o.ForeignMarker {
			found = append(found, orphan.Object{ID: string(o.Marker), Kind: kind.VM, Name: o.Name, Ref: o.Ref, Power: o.Power})
		}
	}
	found, err = orphan.Unknown(c.Ctx, s.Store, found)
	return found, len(list.Unreached) == 0, err
}

func orphanTrouble(s *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	found, err := orphan.ReportedVMs(ctx, s.Store)
	if len(found) == 0 {
		return nil, err
	}
	running := len(slices.DeleteFunc(slices.Clone(found), func(o orphan.Object) bool { return o.Power != hcp.PowerRunning }))
	return []v1.Attention{{
		Severity: v1.HealthWarning, Reason: reasonOrphaned, Subject: found[0].Provider, Count: len(found),
		Message: fmt.Sprintf("the clusters have %s of this installation that the database has no record of (%d running)",
			rest.Several(len(found), "VM", "VMs"), running),
		Hint: "list them with hcpctl system orphans, and adopt them",
	}}, nil
}

func restoreSteps() []rest.RestoreStep {
	const week = 7 * 24 * time.Hour
	return []rest.RestoreStep{
		rest.AdoptionStep(reasonOrphaned, "VMs"),
		{Stage: rest.StageOwners, Reason: "vms_missing", Within: week, Command: "vm list --state unknown",
			Message: "check the missing VMs, and have their owners delete those that they had deleted after the backup"},
	}
}
