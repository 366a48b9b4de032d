package containers

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/kubernetes"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// ReapplyArgs are the arguments of the verb reapply.
type ReapplyArgs struct {
	Overwrite bool `json:"overwrite,omitempty" doc:"Return the services and functions that differ to HCP's revisions, and remove those that HCP does not know"`
}

// compareApps keeps a restored store from bringing back an old revision, and from removing an app, unless that is asked for.
func compareApps(ctx context.Context, e *Environment) error {
	var stored map[string]workload.Digest
	view, changeErr := role().Change(ctx, e.Job, e.ID, func(to *desired) { stored = to.Config.Digests() })
	witness, lostUntil, err := view.LostChanges(ctx, e.Job.Store)
	if err := cmp.Or(changeErr, err); err != nil || lostUntil.IsZero() || kind.ArgsOf[ReapplyArgs](*e).Overwrite {
		return err
	}
	if witness.Name == "" || witness.Applied != witness.Received {
		return hcp.Errorf(hcp.CodeConflict, "members_down", "no gateway reports its newest settings, so HCP cannot tell what it would undo").
			WithHint("wait for a gateway, or run reapply with overwrite")
	}
	if differences := differencesOf(stored, statusOf(witness).Apps); differences != nil {
		return hcp.Errorf(hcp.CodeConflict, "settings_differ", "reapply would %s", servicevms.Printable(strings.Join(differences, ", "))).
			WithHint("run reapply with overwrite, and then deploy again what it has reverted or removed")
	}
	return nil
}

func differencesOf(stored, inForce map[string]workload.Digest) (all []string) {
	for _, id := range slices.Sorted(maps.Keys(inForce)) {
		if known, isKnown := stored[id]; !isKnown {
			all = append(all, fmt.Sprint("remove ", inForce[id].Name))
		} else if known.Sum != inForce[id].Sum {
			all = append(all, fmt.Sprint("revert ", known.Name))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(stored)) {
		if _, isInForce := inForce[id]; !isInForce {
			all = append(all, fmt.Sprint("bring back ", stored[id].Name))
		}
	}
	return all
}

func reapplyCluster(ctx context.Context, e *Environment) error {
	id := e.PartID(clusterSlot(e.Status.Private.Build))
	err := requestOfPart(ctx, children.Of(e.Job), resource.Part{Kind: kubernetes.KindCluster, ID: id, Project: e.Project.System()}, "reapply")
	if hcp.IsCode(err, hcp.CodeConflict) {
		return hcp.Errorf(hcp.CodeConflict, "cluster_differs", "the gateways have HCP's settings, but %s", hcp.AsError(err).Message).
			WithHint("run hcpctl container-environment rebuild " + e.Name)
	}
	return err
}
