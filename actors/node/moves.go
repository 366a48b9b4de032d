package node

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
)

// reconcileMove sends a command and not a notice, because the VM and its counterpart may belong to different nodes.
func (n *Node) reconcileMove(vm hcp.VM) {
	go func() {
		answer, err := n.router.Do(context.Background(), hcp.Command{ID: hcp.CommandID(n.deps.IDs.New(hcp.KindCommand)),
			Verb: hcp.VerbReconcileMove, Cluster: vm.Cluster, VM: vm.ID, Call: hcp.Call{Actor: journal.System, Action: string(hcp.VerbReconcileMove)}})
		if err == nil && answer.Fault != nil {
			err = answer.Fault.Error()
		}
		if err != nil {
			n.deps.Log.Debug("the counterpart of a VM was not retired; the next inventory scan will try again", "vm", vm.ID, "err", err)
		}
	}()
}
