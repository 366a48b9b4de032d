package proxmoxtest

import (
	"maps"
	"slices"
	"strings"
)

func (n *node) bridges() []string { return append([]string{"vmbr0", "vmbr1"}, n.ownBridges...) }

// AddBridge creates a bridge on one node.
func (s *Server) AddBridge(node, name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes[node].ownBridges = append(s.nodes[node].ownBridges, name)
}

// checkBridges fails the start of a VM whose bridge is only on other nodes. Nothing before the start looks at it.
func (s *Server) checkBridges(m *machine) error {
	for _, key := range slices.Sorted(maps.Keys(m.config)) {
		for part := range strings.SplitSeq(m.config[key], ",") {
			name, isBridge := strings.CutPrefix(part, "bridge=")
			has := func(node string) bool { return slices.Contains(s.nodes[node].ownBridges, name) }
			if isBridge && !has(m.node) && slices.ContainsFunc(s.names, has) {
				return died("bridge '%s' does not exist", name)
			}
		}
	}
	return nil
}
