package cluster

import (
	"hash/fnv"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Owner is the default owner of a provider cluster and every VM placed on it: by
// rendezvous hash over the stable node names, so that a node that comes or goes
// moves only its own share. Empty without nodes.
func Owner(id hcp.ClusterID, nodes []string) string {
	var best string
	var bestScore uint64
	for _, n := range nodes {
		if s := score(id, n); best == "" || s > bestScore || s == bestScore && n < best {
			best, bestScore = n, s
		}
	}
	return best
}

func score(id hcp.ClusterID, node string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(node))
	_, _ = h.Write([]byte{0})
	_, _ = h.Write([]byte(id))
	return finalise(h.Sum64())
}

// finalise spreads the bits: FNV alone favours similar names.
func finalise(x uint64) uint64 {
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	x *= 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}

// OwnerOf is the node that governs a cluster now, as this node knows it.
func OwnerOf(m Membership, id hcp.ClusterID) string {
	if overrides, ok := m.(Overrides); ok {
		if n := overrides.Override(id); n.Incarnation != 0 && n.Incarnation == m.Incarnation(n.Name) {
			return n.Name
		}
	}
	return Owner(id, m.Nodes())
}

// IsMine reports whether this node governs the cluster.
func IsMine(m Membership, id hcp.ClusterID) bool { return Owns(m, OwnerOf(m, id)) }
