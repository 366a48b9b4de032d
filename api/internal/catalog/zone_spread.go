package catalog

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

// checkNoSpreadVMs refuses to remove a cluster from a zone while a hard placement group counts one of its VMs in that zone.
// The VM would keep its zone, so the group could put another one on the same cluster and still look compliant.
func checkNoSpreadVMs(s *rest.Server, c *rest.Call, z hcp.Zone, before []hcp.ZoneCluster) error {
	for _, old := range before {
		if slices.ContainsFunc(z.Members, func(m hcp.ZoneCluster) bool { return m.Cluster == old.Cluster }) {
			continue
		}
		members, err := s.Store.GroupMembers(c.Ctx, "", old.Cluster)
		if err != nil {
			return err
		}
		for _, m := range members {
			if m.Cluster != old.Cluster || m.Zone != z.ID {
				continue
			}
			k, err := s.Store.GetVM(c.Ctx, "", string(m.VM))
			if err != nil {
				return err
			}
			if g := k.VM.Group; g.SpreadsZones() && g.Hard {
				return hcp.Errorf(hcp.CodeConflict, "in_use",
					"cluster %s cannot leave the zone, because placement group %q counts its VM %s there", old.Cluster, g.Name, m.VM).
					WithHint("move the VM to another cluster, or delete it")
			}
		}
	}
	return nil
}
