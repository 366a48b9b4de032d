package node

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/edgeindex"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

// edgeBatchesPerScan keeps the rebuild from delaying the jobs that the scan wakes.
const edgeBatchesPerScan = 10

// rebuildEdges indexes the VMs of earlier releases in the resource graph. One node does it for all.
func (n *Node) rebuildEdges() {
	if nodes := n.deps.Members.Nodes(); len(nodes) == 0 || nodes[0] != n.deps.Members.Self().Name {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	faultlog.Warn(n.deps.Log, edgeindex.Rebuild(ctx, n.deps.Store, edgeBatchesPerScan), "failed to index VMs in the resource graph; will retry")
}
