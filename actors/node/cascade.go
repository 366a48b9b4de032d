package node

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/cascade"
)

// cascadeDeletes removes the records that deleted resources have left behind. One node does it for all.
func (n *Node) cascadeDeletes() {
	if nodes := n.deps.Members.Nodes(); len(nodes) == 0 || nodes[0] != n.deps.Members.Self().Name {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	cleaner := cascade.Cleaner{Store: n.deps.Store, Kinds: n.deps.Kinds, NewID: n.deps.IDs.New, Now: n.deps.Clock.Now}
	if err := cleaner.Run(ctx); err != nil {
		n.deps.Log.Warn("failed to remove the records of deleted resources; will retry", "err", err)
	}
}
