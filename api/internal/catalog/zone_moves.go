package catalog

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// maxMovesChecked bounds how many of a cluster's counterparts a change of a zone reads.
const maxMovesChecked = 10_000

// checkNoCounterparts refuses to remove a cluster from a zone while a VM of the zone could still switch to it.
func checkNoCounterparts(s *rest.Server, c *rest.Call, z hcp.Zone, before []hcp.ZoneCluster) error {
	for _, old := range before {
		if slices.ContainsFunc(z.Members, func(m hcp.ZoneCluster) bool { return m.Cluster == old.Cluster }) {
			continue
		}
		graph, err := persistence.GraphOf(s.Store)
		if err != nil {
			return err
		}
		dependents, err := graph.Dependents(c.Ctx, persistence.Reference{Kind: persistence.RecordCluster, ID: string(old.Cluster)},
			maxMovesChecked)
		if err != nil {
			return err
		}
		for _, d := range dependents {
			if d.Kind != persistence.DependentMove {
				continue
			}
			k, err := s.Store.GetVM(c.Ctx, "", d.ID)
			if err != nil {
				return err
			}
			if k.VM.Zone == z.ID {
				return hcp.Errorf(hcp.CodeConflict, "in_use", "cluster %s cannot leave the zone, because the move of VM %s is not confirmed", old.Cluster, d.ID).
					WithHint("confirm the move or roll it back")
			}
		}
	}
	return nil
}
