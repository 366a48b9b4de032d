// Package orphans lists and adopts what the store does not know, for all services.
package orphans

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/internal/rest"
)

const (
	reasonLost    = "records_lost"
	reasonRefused = "records_refused"
)

// Area returns the routes of this package.
func Area() rest.Area {
	list := rest.OpsRoute("ops.system.orphans", "GET", "/system/orphans", auth.ProviderRead, "system orphans",
		"List what this installation has created, and the database has no record of", nil, v1.ProviderOrphans{}, listOrphans)
	adopt := rest.OpsRoute("ops.system.adopt", "POST", "/system/orphans/adopt", auth.ClusterAdopt, "system adopt",
		"Adopt some orphans, those of a project, or all", v1.AdoptOrphans{}, v1.AdoptedOrphans{}, adoptOrphans)
	forget := rest.OpsRoute("ops.system.forget", "POST", "/system/orphans/forget", auth.ClusterAdopt, "system forget",
		"Discard the lost records of orphans that no provider has", v1.ForgetOrphans{}, v1.Page[v1.ProviderOrphan]{}, forgetOrphans)
	list.WaitsForProvider, forget.WaitsForProvider, adopt.WaitsForProvider = true, true, true
	adopt.Observing, adopt.Status, adopt.ExtraTime = true, http.StatusOK, 30*time.Second
	forget.Status = http.StatusOK
	return rest.Area{
		Routes: []rest.Route{list, adopt, forget},
		Checks: []rest.Check{{Rank: rest.RankProvider, Find: lostTrouble}},
		RestoreSteps: []rest.RestoreStep{
			{Stage: rest.StageRecords, Reason: reasonLost, Command: "system adopt --all",
				Message: "adopt what was created after the backup"},
			{Stage: rest.StageOrphans, Reason: reasonRefused, Command: "system orphans",
				Message: "remove the obstacles and adopt these orphans again, or forget them"},
		},
	}
}

// lostTrouble tells the lost records that nobody has tried to adopt from those that were refused, which must not keep
// an operator from resuming.
func lostTrouble(s *rest.Server, ctx context.Context) (list []v1.Attention, _ error) {
	lost, err := recovery.List(ctx, s.Store)
	if err != nil || len(lost) == 0 {
		return nil, err
	}
	refused, err := readRefusals(ctx, s.Store)
	if err != nil {
		return nil, err
	}
	byReason := map[string][]orphan.Orphan{}
	for _, o := range orphan.Compare(lost, nil) {
		reason := reasonLost
		if refused.byID[o.ID] != "" {
			reason = reasonRefused
		}
		byReason[reason] = append(byReason[reason], o)
	}
	add := func(reason, state, hint string) {
		if all := byReason[reason]; len(all) > 0 {
			list = append(list, v1.Attention{Severity: v1.HealthWarning, Reason: reason, Subject: all[0].ID, Count: len(all), Hint: hint,
				Message: fmt.Sprintf("%s from after the backup %s", rest.Several(len(all), "record", "records"), state)})
		}
	}
	add(reasonLost, "can be adopted", "list them with hcpctl system orphans, and bring them back with hcpctl system adopt --all")
	add(reasonRefused, "could not be adopted", "hcpctl system orphans says why; adopt them again, or run hcpctl system forget")
	return list, nil
}
