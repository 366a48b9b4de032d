package catalog

import (
	"context"
	"encoding/json"
	"maps"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// infraTTL is how old the picture of clusters may be on which a create is placed.
// The owner claims the capacity in its commit, and a refusal is placed again on a
// fresh picture, so that an old one never refuses and never overbooks.
const infraTTL = 500 * time.Millisecond

// Picture is the read model of all clusters.
type Picture struct {
	Clusters map[hcp.ClusterID]hcp.Cluster
	Reach    map[hcp.ClusterID]hcp.Reachability
	Capacity map[hcp.ClusterID]persistence.Capacity
	frozen   map[hcp.ClusterID]bool
}

// Infra caches the Picture.
type Infra struct {
	store persistence.Store
	now   func() time.Time

	mu    sync.Mutex
	until time.Time
	last  *Picture
}

// Get is the picture, at most infraTTL old; fresh reads it now.
func (i *Infra) Get(ctx context.Context, fresh bool) (*Picture, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	now := i.now()
	if !fresh && i.last != nil && now.Before(i.until) {
		return i.last, nil
	}
	p, err := ReadPicture(ctx, i.store)
	if err != nil {
		return nil, err
	}
	i.last, i.until = p, now.Add(infraTTL)
	return p, nil
}

// ReadPicture reads the picture from the store.
func ReadPicture(ctx context.Context, store persistence.Store) (*Picture, error) {
	states, err := store.ListClusters(ctx)
	if err != nil {
		return nil, err
	}
	p := &Picture{Clusters: make(map[hcp.ClusterID]hcp.Cluster, len(states))}
	for _, st := range states {
		p.Clusters[st.Cluster.ID] = st.Cluster
	}
	if p.Reach, err = store.Reachability(ctx); err != nil {
		return nil, err
	}
	if p.Capacity, err = store.ClusterCapacity(ctx); err != nil {
		return nil, err
	}
	freezes, err := store.ListRecords(ctx, persistence.RecordFreeze, "")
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
	return p, nil
}

// Took counts an accepted VM in the picture, so that creates between two reads do not all
// go to one cluster. Whoever holds the picture as it was keeps that.
func (i *Infra) Took(id hcp.ClusterID, sizes hcp.Sizes) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.last == nil {
		return
	}
	next := *i.last
	next.Capacity = maps.Clone(next.Capacity)
	capacity := next.Capacity[id]
	capacity.Claimed = capacity.Claimed.Plus(sizes)
	next.Capacity[id] = capacity
	i.last = &next
}

// Forget makes the next reader read the store.
func (i *Infra) Forget() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.last = nil
}

// Candidates are the clusters of the zones.
func (p *Picture) Candidates(zones []hcp.Zone) []hcp.Candidate {
	var out []hcp.Candidate
	for _, z := range zones {
		for _, m := range z.Members {
			cl, known := p.Clusters[m.Cluster]
			if !known || cl.Deleted {
				continue
			}
			capacity := p.Capacity[cl.ID]
			cand := hcp.Candidate{Cluster: cl.ID, Name: cl.Name, Zone: z, Member: m, Reachable: p.Reach[cl.ID].Reachable,
				Maintenance: cl.Maintenance, Frozen: p.frozen[cl.ID], Limit: capacity.Limit, Claimed: capacity.Claimed}
			if cl.Info != nil {
				cand.Capabilities, cand.Hosts, cand.ImageHosts = cl.Info.Capabilities, cl.Info.Hosts, cl.Info.ImageHosts
				cand.NetworkGaps = cl.Info.NetworkGaps
			}
			out = append(out, cand)
		}
	}
	return out
}

// NeedsOf is what an image needs of a cluster.
func NeedsOf(image hcp.Image) (needs []hcp.Capability) {
	if image.Firmware == hcp.FirmwareUEFI {
		needs = append(needs, hcp.CapUEFI)
	}
	if image.IsISO() {
		needs = append(needs, hcp.CapISO)
	}
	return needs
}
