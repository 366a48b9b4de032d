package cluster

import (
	"cmp"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Overrides is implemented by a Membership in which a cluster can be assigned to a node other than
// its default owner. It caches the overrides of the cluster records for routing. The record itself
// decides who may claim a cluster.
type Overrides interface {
	// Override returns the node that the cluster's record names, or the zero Node.
	Override(hcp.ClusterID) Node
	// SetOverrides replaces the cache, and closes Changed if it differs.
	SetOverrides([]persistence.ClusterState)
}

var _ Overrides = (*Register)(nil)

// Override implements Overrides.
func (r *Register) Override(id hcp.ClusterID) (n Node) {
	r.set(func() { n = r.overrides[id] })
	return n
}

// SetOverrides implements Overrides.
func (r *Register) SetOverrides(clusters []persistence.ClusterState) {
	overrides := map[hcp.ClusterID]Node{}
	for _, st := range clusters {
		if o := st.Cluster.Override; o != nil {
			overrides[st.Cluster.ID] = Node{o.Node, o.Incarnation}
		}
	}
	r.set(func() {
		if !maps.Equal(overrides, r.overrides) {
			r.overrides = overrides
			r.announce()
		}
	})
}

// Ranking lists the members in the order in which they own a cluster without an override.
// The first one is the default owner.
func Ranking(m Membership, id hcp.ClusterID) []persistence.Holder {
	var ranking []persistence.Holder
	for _, name := range m.Nodes() {
		ranking = append(ranking, persistence.Holder{Node: name, Incarnation: m.Incarnation(name)})
	}
	slices.SortFunc(ranking, func(a, b persistence.Holder) int {
		return cmp.Or(cmp.Compare(score(id, b.Node), score(id, a.Node)), cmp.Compare(a.Node, b.Node))
	})
	return ranking
}
