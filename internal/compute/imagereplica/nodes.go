package imagereplica

import (
	"bytes"
	"crypto/sha256"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Node is a running hcpd node. Nodes without a zone count as one zone.
type Node struct{ Name, Zone string }

// Nodes is a list of running nodes.
type Nodes []Node

// Running returns the members that are not gone.
func Running(members []persistence.Member) (nodes Nodes) {
	for _, m := range members {
		if !m.Gone {
			nodes = append(nodes, Node{Name: m.Node, Zone: m.Zone})
		}
	}
	return nodes
}

// Names returns the names in the same order.
func (ns Nodes) Names() (names []string) {
	for _, n := range ns {
		names = append(names, n.Name)
	}
	return names
}

// Has reports whether the node is in the list.
func (ns Nodes) Has(name string) bool { return ns.index(name) >= 0 }

func (ns Nodes) index(name string) int {
	return slices.IndexFunc(ns, func(n Node) bool { return n.Name == name })
}

// Holders returns those of the nodes that hold the file, in the order of the record.
func (ns Nodes) Holders(f *hcp.ImageFile) (holders Nodes) {
	for _, name := range Holders(f) {
		if at := ns.index(name); at >= 0 {
			holders = append(holders, ns[at])
		}
	}
	return holders
}

// Candidates returns the nodes on which a further copy would add redundancy, best first.
func (ns Nodes) Candidates(i hcp.Image) Nodes {
	holders := ns.Holders(i.File)
	if len(holders) == 0 || slices.ContainsFunc(holders, func(n Node) bool { return n.Zone != holders[0].Zone }) {
		return nil
	}
	return slices.DeleteFunc(ns.ranked(i.ID, holders[0].Zone), func(n Node) bool {
		return holders.Has(n.Name) || len(holders) >= Copies && n.Zone == holders[0].Zone
	})
}

// Retained returns the two holders that keep their copies when there are more. It is empty if there are fewer.
func (ns Nodes) Retained(i hcp.Image) Nodes {
	holders := ns.Holders(i.File)
	if len(holders) < Copies {
		return nil
	}
	return Nodes{holders[0], holders[1:].ranked(i.ID, holders[0].Zone)[0]}
}

// ranked puts the nodes outside a zone first. A hash orders the rest, so that all nodes agree and images spread evenly.
func (ns Nodes) ranked(id hcp.ImageID, zone string) Nodes {
	key := func(n Node) []byte {
		sum := sha256.Sum256([]byte(string(id) + "/" + n.Name))
		if n.Zone == zone {
			return append([]byte{1}, sum[:]...)
		}
		return append([]byte{0}, sum[:]...)
	}
	return slices.SortedFunc(slices.Values(ns), func(a, b Node) int { return bytes.Compare(key(a), key(b)) })
}
