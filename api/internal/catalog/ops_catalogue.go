package catalog

import (
	"context"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/api/internal/clusters"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// --- zones ---

func opsZoneView(z hcp.Zone) v1.OpsZone {
	v := v1.OpsZone{ID: z.ID, LRN: hcp.LRNOf("zone", string(z.ID)), Name: z.Name, Region: z.Region, Members: z.Members, CreatedAt: z.CreatedAt}
	if v.Members == nil {
		v.Members = []hcp.ZoneCluster{}
	}
	return v
}

func opsListZones(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	rows, err := s.Catalog.Zones.List(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(rows, func(r rest.Row[hcp.Zone]) v1.OpsZone { return opsZoneView(r.Value) })
}

func opsGetZone(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := rest.Find(c, s.Catalog.Zones, "zone", "zone")
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(opsZoneView(r.Value))
}

func createZone(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	z := hcp.Zone{ID: rest.NewID[hcp.ZoneID](s, hcp.KindZone), CreatedAt: c.Now()}
	return writeZone(s, c, z, 0, hcp.EventResourceCreated, http.StatusCreated)
}

func putZone(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := rest.FindFresh(c, s.Catalog.Zones, "zone", "zone")
	if err != nil {
		return rest.Answer{}, err
	}
	return writeZone(s, c, r.Value, r.Version, hcp.EventResourceUpdated, http.StatusOK)
}

func writeZone(s *rest.Server, c *rest.Call, z hcp.Zone, version int64, event hcp.EventType, status int) (rest.Answer, error) {
	var in v1.PutZone
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	var err error
	if z.Name, err = rest.CleanName(in.Name); err != nil {
		return rest.Answer{}, err
	}
	members := z.Members
	z.Region, z.Members = in.Region, make([]hcp.ZoneCluster, 0, len(in.Members))
	target := c.Target
	for _, m := range in.Members {
		if err := hcp.CheckLabels(m.Labels); err != nil {
			return rest.Answer{}, err
		}
		cl, err := c.ClusterNamed(m.Cluster)
		if err != nil {
			return rest.Answer{}, err
		}
		z.Members = append(z.Members, hcp.ZoneCluster{Cluster: cl.ID, Pool: m.Pool, Weight: m.Weight, CPURatio: m.CPURatio, MemoryRatio: m.MemoryRatio, Labels: m.Labels})
	}
	c.Target = target
	if err := checkNoCounterparts(s, c, z, members); err != nil {
		return rest.Answer{}, err
	}
	if err := checkNoSpreadVMs(s, c, z, members); err != nil {
		return rest.Answer{}, err
	}
	rec, err := rest.Record(persistence.RecordZone, string(z.ID), z.Name, "", version, z)
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Catalog.Zones.Forget()
	a, err := s.Commit(c, rest.Change{Records: []persistence.RecordChange{rec}, Event: event, Subject: hcp.LRNOf("zone", string(z.ID)),
		Status: status, Body: opsZoneView(z)})
	if err == nil {
		judgeRoom(s, c, append(members, z.Members...))
	}
	return a, err
}

// judgeRoom makes the clusters' owners judge their room anew, as zones say how much of it
// may be given out. It is a hint: the next sweep would do so as well.
func judgeRoom(s *rest.Server, c *rest.Call, members []hcp.ZoneCluster) {
	if c.IsDryRun {
		return
	}
	ctx, cancel := context.WithTimeout(c.Ctx, 2*time.Second)
	defer cancel()
	until, _ := clock.EndOf(ctx, s.Clock)
	told := map[hcp.ClusterID]bool{}
	for _, m := range members {
		if told[m.Cluster] {
			continue
		}
		told[m.Cluster] = true
		_, _ = s.Commander.Do(ctx, hcp.Command{ID: rest.NewID[hcp.CommandID](s, hcp.KindCommand), Verb: hcp.VerbClusterSweep, Cluster: m.Cluster,
			Deadline: until, Call: c.HCPCall()})
	}
}

func deleteZone(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := rest.FindFresh(c, s.Catalog.Zones, "zone", "zone")
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Catalog.Zones.Forget()
	a, err := s.Drop(c, persistence.RecordZone, r.ID, r.Name, r.Version, "zone")
	if err == nil {
		judgeRoom(s, c, r.Value.Members)
	}
	return a, err
}

// --- flavors ---

func opsListFlavors(s *rest.Server, c *rest.Call) (rest.Answer, error) { return listFlavors(s, c) }

func createFlavor(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CreateFlavor
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	name, err := rest.CleanName(in.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	f := hcp.Flavor{
		ID:        rest.NewID[hcp.FlavorID](s, hcp.KindFlavor),
		Name:      name,
		VCPUs:     in.VCPUs,
		MemoryMiB: in.MemoryMiB,
		DiskGiB:   in.DiskGiB,
		CreatedAt: c.Now(),
	}
	if err := clusters.ResolveFlavorGPUs(s, c, in, &f); err != nil {
		return rest.Answer{}, err
	}
	return writeFlavor(s, c, f, 0, hcp.EventResourceCreated, http.StatusCreated)
}

func updateFlavor(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.UpdateFlavor
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	r, err := rest.FindFresh(c, s.Catalog.Flavors, "flavor", "flavor")
	if err != nil {
		return rest.Answer{}, err
	}
	if in.Retired != nil {
		r.Value.Retired = *in.Retired
	}
	return writeFlavor(s, c, r.Value, r.Version, hcp.EventResourceUpdated, http.StatusOK)
}

func writeFlavor(s *rest.Server, c *rest.Call, f hcp.Flavor, version int64, event hcp.EventType, status int) (rest.Answer, error) {
	rec, err := rest.Record(persistence.RecordFlavor, string(f.ID), f.Name, "", version, f)
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Catalog.Flavors.Forget()
	return s.Commit(c, rest.Change{Records: []persistence.RecordChange{rec}, Event: event, Subject: hcp.LRNOf("flavor", string(f.ID)),
		Status: status, Body: flavorView(rest.Row[hcp.Flavor]{Value: f})})
}

// deleteFlavor takes nothing from VMs: they have its sizes copied. Its reservations end, as no VM can use them.
func deleteFlavor(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := rest.FindFresh(c, s.Catalog.Flavors, "flavor", "flavor")
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Catalog.Flavors.Forget()
	return s.DropOwner(c, persistence.RecordFlavor, r.ID, r.Name, r.Version)
}
