package system

import (
	"fmt"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// formats shows each format of this release as enabled, or with the nodes that it waits for.
func (sys *system) formats(supported []hcp.Format, mode v1.Mode) (list []v1.FormatStatus) {
	members := sys.members
	if mode == v1.ModeSingle { // Other rows are former names of this node.
		members = slices.DeleteFunc(slices.Clone(members), func(m persistence.Member) bool { return m.Gone })
	}
	for _, f := range supported {
		if at, isEnabled := sys.installation.Formats[f]; isEnabled {
			list = append(list, v1.FormatStatus{Name: f, Enabled: true, EnabledAt: &at})
			continue
		}
		status := v1.FormatStatus{Name: f}
		for _, node := range persistence.FormatWaitsFor(f, sys.installation, members) {
			if sys.installation.Nodes[node].Hold {
				status.HeldBy = append(status.HeldBy, node)
			} else {
				status.WaitingFor = append(status.WaitingFor, node)
			}
		}
		list = append(list, status)
	}
	return list
}

// formatTrouble names running nodes of a release that predates formats, which cannot refuse to start.
func (sys *system) formatTrouble() (list []v1.Attention) {
	for _, m := range sys.members {
		// The incarnation would also differ for a moment when a node rejoins.
		entry, has := sys.installation.Nodes[m.Node]
		if !m.Gone && len(sys.installation.Formats) > 0 && (!has || entry.Version != m.Version) {
			list = append(list, v1.Attention{Severity: v1.HealthWarning, Reason: "format_unsupported", Subject: m.Node,
				Message: fmt.Sprintf("node %s runs version %s, which does not support the enabled data formats", m.Node, m.Version),
				Hint:    "upgrade or stop the node"})
		}
	}
	return list
}
