package api

import (
	"context"
	"encoding/json"
	"maps"
	"sync"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// infraTTL is how old the picture of clusters may be on which a create is placed.
// The owner claims the room in its commit, and a refusal is placed again on a
// fresh picture, so that an old one never refuses and never overbooks.
const infraTTL = 500 * time.Millisecond

// picture is the read model of all clusters.
type picture struct {
	clusters map[hcp.ClusterID]hcp.Cluster
	reach    map[hcp.ClusterID]hcp.Reachability
	capacity map[hcp.ClusterID]persistence.Capacity
	frozen   map[hcp.ClusterID]bool
}

type infra struct {
	store persistence.Store
	now   func() time.Time

	mu    sync.Mutex
	until time.Time
	last  *picture
}

// get is the picture, at most infraTTL old; fresh reads it now.
func (i *infra) get(ctx context.Context, fresh bool) (*picture, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	now := i.now()
	if !fresh && i.last != nil && now.Before(i.until) {
		return i.last, nil
	}
	states, err := i.store.ListClusters(ctx)
	if err != nil {
		return nil, err
	}
	p := &picture{clusters: make(map[hcp.ClusterID]hcp.Cluster, len(states))}
	for _, st := range states {
		p.clusters[st.Cluster.ID] = st.Cluster
	}
	if p.reach, err = i.store.Reachability(ctx); err != nil {
		return nil, err
	}
	if p.capacity, err = i.store.ClusterCapacity(ctx); err != nil {
		return nil, err
	}
	freezes, err := i.store.ListRecords(ctx, persistence.RecordFreeze, "")
	if err != nil {
		return nil, err
	}
	p.frozen = map[hcp.ClusterID]bool{}
	for _, r := range freezes {
		var f hcp.Freeze
		if err := json.Unmarshal(r.Body, &f); err != nil {
			return nil, err
		}
		if f.Scope == hcp.FreezeCluster {
			p.frozen[hcp.ClusterID(f.Target)] = true
		}
	}
	i.last, i.until = p, now.Add(infraTTL)
	return p, nil
}

// took counts an accepted VM in the picture, so that creates between two reads do not all
// go to one cluster. Whoever holds the picture as it was keeps that.
func (i *infra) took(id hcp.ClusterID, sizes hcp.Sizes) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.last == nil {
		return
	}
	next := *i.last
	next.capacity = maps.Clone(next.capacity)
	room := next.capacity[id]
	room.Claimed = room.Claimed.Plus(sizes)
	next.capacity[id] = room
	i.last = &next
}

func (i *infra) forget() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.last = nil
}

// candidates are the clusters of the zones.
func (p *picture) candidates(zones []hcp.Zone) []hcp.Candidate {
	var out []hcp.Candidate
	for _, z := range zones {
		for _, m := range z.Members {
			cl, known := p.clusters[m.Cluster]
			if !known || cl.Deleted {
				continue
			}
			room := p.capacity[cl.ID]
			cand := hcp.Candidate{Cluster: cl.ID, Name: cl.Name, Zone: z, Member: m, Reachable: p.reach[cl.ID].Reachable,
				Maintenance: cl.Maintenance, Frozen: p.frozen[cl.ID], Limit: room.Limit, Claimed: room.Claimed}
			if cl.Info != nil {
				cand.Capabilities, cand.Hosts, cand.ImageHosts = cl.Info.Capabilities, cl.Info.Hosts, cl.Info.ImageHosts
			}
			out = append(out, cand)
		}
	}
	return out
}

// view renders a cluster for operators.
func (p *picture) view(cl hcp.Cluster) hcp.ClusterView {
	var reach *hcp.Reachability
	if r, known := p.reach[cl.ID]; known {
		reach = &r
	}
	var limit, claimed *hcp.Sizes
	if room, known := p.capacity[cl.ID]; known {
		limit, claimed = &room.Limit, &room.Claimed
	}
	return cl.View(reach, limit, claimed)
}

// zoneCapabilities is what tenants see of the places of the zone, and whether one takes
// new VMs now.
func (p *picture) zoneCapabilities(z hcp.Zone) (caps hcp.Capabilities, available bool) {
	var places []hcp.Capabilities
	for _, c := range p.candidates([]hcp.Zone{z}) {
		available = available || c.IsAvailable()
		places = append(places, c.Capabilities)
	}
	return hcp.Offer(places...), available
}

// imageInZones says of each zone whether a VM of the image would find a place there, by the
// function that places it, and what such a VM could do.
func (s *Server) imageInZones(c *call, i hcp.Image) ([]v1.ImageZone, error) {
	zones, err := s.zones.list(c.ctx)
	if err != nil {
		return nil, err
	}
	p, err := s.infra.get(c.ctx, false)
	if err != nil {
		return nil, err
	}
	views := make([]v1.ImageZone, 0, len(zones))
	req := hcp.PlaceRequest{Image: i, Requires: needsOf(i)}
	for _, z := range zones {
		candidates := p.candidates([]hcp.Zone{z.value})
		ranked, rejected := hcp.Place(req, candidates)
		v := v1.ImageZone{Zone: z.value.Name, Available: len(ranked) > 0}
		if !v.Available {
			e := hcp.PlaceRefusal(rejected)
			v.Reason, v.Detail = e.Reason, e.Message
		}
		var places []hcp.Capabilities
		for _, c := range candidates {
			if req.Suits(c) {
				places = append(places, c.Capabilities)
			}
		}
		v.Capabilities = hcp.Offer(places...)
		views = append(views, v)
	}
	return views, nil
}
