package api

import (
	"context"
	"net/http"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
)

// theFresh resolves a path parameter on a fresh read, for whoever changes the row.
func theFresh[T any](c *call, t *table[T], param, typ string) (row[T], error) {
	ref, err := c.paramRef(param, typ)
	if err != nil {
		return row[T]{}, err
	}
	r, err := t.Fresh(c.ctx, ref)
	if err == nil {
		c.target = hcp.LRNOf(typ, r.ID)
	}
	return r, err
}

// --- zones ---

func opsZoneView(z hcp.Zone) v1.OpsZone {
	v := v1.OpsZone{ID: z.ID, LRN: hcp.LRNOf("zone", string(z.ID)), Name: z.Name, Region: z.Region, Members: z.Members, CreatedAt: z.CreatedAt}
	if v.Members == nil {
		v.Members = []hcp.ZoneCluster{}
	}
	return v
}

func (s *Server) opsListZones(c *call) (answer, error) {
	rows, err := s.zones.List(c.ctx)
	if err != nil {
		return answer{}, err
	}
	return all(rows, func(r row[hcp.Zone]) v1.OpsZone { return opsZoneView(r.Value) })
}

func (s *Server) opsGetZone(c *call) (answer, error) {
	r, err := the(c, s.zones, "zone", "zone")
	if err != nil {
		return answer{}, err
	}
	return ok(opsZoneView(r.Value))
}

func (s *Server) createZone(c *call) (answer, error) {
	z := hcp.Zone{ID: id[hcp.ZoneID](s, hcp.KindZone), CreatedAt: c.now()}
	return s.writeZone(c, z, 0, hcp.EventResourceCreated, http.StatusCreated)
}

func (s *Server) putZone(c *call) (answer, error) {
	r, err := theFresh(c, s.zones, "zone", "zone")
	if err != nil {
		return answer{}, err
	}
	return s.writeZone(c, r.Value, r.Version, hcp.EventResourceUpdated, http.StatusOK)
}

func (s *Server) writeZone(c *call, z hcp.Zone, version int64, event hcp.EventType, status int) (answer, error) {
	var in v1.PutZone
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	var err error
	if z.Name, err = cleanName(in.Name); err != nil {
		return answer{}, err
	}
	members := z.Members
	z.Region, z.Members = in.Region, make([]hcp.ZoneCluster, 0, len(in.Members))
	target := c.target
	for _, m := range in.Members {
		if err := hcp.CheckLabels(m.Labels); err != nil {
			return answer{}, err
		}
		cl, err := c.clusterNamed(m.Cluster)
		if err != nil {
			return answer{}, err
		}
		z.Members = append(z.Members, hcp.ZoneCluster{Cluster: cl.ID, Pool: m.Pool, Weight: m.Weight, CPURatio: m.CPURatio, MemoryRatio: m.MemoryRatio, Labels: m.Labels})
	}
	c.target = target
	if err := s.checkNoCounterparts(c, z, members); err != nil {
		return answer{}, err
	}
	rec, err := record(persistence.RecordZone, string(z.ID), z.Name, "", version, z)
	if err != nil {
		return answer{}, err
	}
	defer s.zones.Forget()
	a, err := s.commit(c, change{records: []persistence.RecordChange{rec}, event: event, subject: hcp.LRNOf("zone", string(z.ID)),
		status: status, body: opsZoneView(z)})
	if err == nil {
		s.judgeRoom(c, append(members, z.Members...))
	}
	return a, err
}

// judgeRoom makes the clusters' owners judge their room anew, as zones say how much of it
// may be given out. It is a hint: the next sweep would do so as well.
func (s *Server) judgeRoom(c *call, members []hcp.ZoneCluster) {
	if c.isDryRun {
		return
	}
	ctx, cancel := context.WithTimeout(c.ctx, 2*time.Second)
	defer cancel()
	until, _ := clock.EndOf(ctx, s.Clock)
	told := map[hcp.ClusterID]bool{}
	for _, m := range members {
		if told[m.Cluster] {
			continue
		}
		told[m.Cluster] = true
		_, _ = s.Commander.Do(ctx, hcp.Command{ID: id[hcp.CommandID](s, hcp.KindCommand), Verb: hcp.VerbClusterSweep, Cluster: m.Cluster,
			Deadline: until, Call: c.hcpCall()})
	}
}

func (s *Server) deleteZone(c *call) (answer, error) {
	r, err := theFresh(c, s.zones, "zone", "zone")
	if err != nil {
		return answer{}, err
	}
	defer s.zones.Forget()
	a, err := s.drop(c, persistence.RecordZone, r.ID, r.Name, r.Version, "zone")
	if err == nil {
		s.judgeRoom(c, r.Value.Members)
	}
	return a, err
}

func (s *Server) drop(c *call, kind persistence.RecordKind, rid, name string, version int64, typ string) (answer, error) {
	return s.commit(c, change{records: []persistence.RecordChange{dropRecord(kind, rid, name, version)}, event: hcp.EventResourceDeleted,
		subject: hcp.LRNOf(typ, rid), status: http.StatusNoContent})
}

// --- flavors ---

func (s *Server) opsListFlavors(c *call) (answer, error) { return s.listFlavors(c) }

func (s *Server) createFlavor(c *call) (answer, error) {
	var in v1.CreateFlavor
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	name, err := cleanName(in.Name)
	if err != nil {
		return answer{}, err
	}
	f := hcp.Flavor{ID: id[hcp.FlavorID](s, hcp.KindFlavor), Name: name, VCPUs: in.VCPUs, MemoryMiB: in.MemoryMiB, DiskGiB: in.DiskGiB, CreatedAt: c.now()}
	if err := s.resolveFlavorGPUs(c, in, &f); err != nil {
		return answer{}, err
	}
	return s.writeFlavor(c, f, 0, hcp.EventResourceCreated, http.StatusCreated)
}

func (s *Server) updateFlavor(c *call) (answer, error) {
	var in v1.UpdateFlavor
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	r, err := theFresh(c, s.flavors, "flavor", "flavor")
	if err != nil {
		return answer{}, err
	}
	if in.Retired != nil {
		r.Value.Retired = *in.Retired
	}
	return s.writeFlavor(c, r.Value, r.Version, hcp.EventResourceUpdated, http.StatusOK)
}

func (s *Server) writeFlavor(c *call, f hcp.Flavor, version int64, event hcp.EventType, status int) (answer, error) {
	rec, err := record(persistence.RecordFlavor, string(f.ID), f.Name, "", version, f)
	if err != nil {
		return answer{}, err
	}
	defer s.flavors.Forget()
	return s.commit(c, change{records: []persistence.RecordChange{rec}, event: event, subject: hcp.LRNOf("flavor", string(f.ID)),
		status: status, body: flavorView(row[hcp.Flavor]{Value: f})})
}

// deleteFlavor takes nothing from VMs: they have its sizes copied. Its reservations end, as no VM can use them.
func (s *Server) deleteFlavor(c *call) (answer, error) {
	r, err := theFresh(c, s.flavors, "flavor", "flavor")
	if err != nil {
		return answer{}, err
	}
	defer s.flavors.Forget()
	return s.dropOwner(c, persistence.RecordFlavor, r.ID, r.Name, r.Version)
}
