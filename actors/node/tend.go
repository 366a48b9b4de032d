package node

import (
	"context"
	"encoding/json"
	"time"

	"github.com/lotuscloud/hcp/actors/vm"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/persistence"
)

// tend tells VMs that something of them is due by itself: an expiry, the end of the
// time in the recycle bin. What does not happen now is due again at the next scan.
func (n *Node) tend() {
	if n.Freezes().Observing() != nil { // Their deadlines may have been lifted since the store was saved.
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	due, err := n.deps.Store.DueVMs(ctx, n.deps.Clock.Now(), scanLimit)
	faultlog.Warn(n.deps.Log, err, "failed to read VMs that are due for expiry or deletion")
	if err != nil || len(due) == 0 {
		return
	}
	restoredAt, err := catalog.RestoredAt(ctx, n.deps.Store, n.deps.Clock.Now())
	if err != nil {
		n.deps.Log.Warn("failed to read when the database was restored", "err", err)
		return
	}
	retention := map[hcp.ProjectID]time.Duration{}
	for _, v := range due {
		if !n.Owns(v.Cluster) {
			continue
		}
		keep, known := retention[v.Project]
		if !known {
			if keep, err = n.retentionOf(ctx, v.Project); err != nil {
				n.deps.Log.Warn("failed to read the recycle bin retention of a project", "project", v.Project, "err", err)
				continue // better late than for good
			}
			retention[v.Project] = keep
		}
		err := n.vms.Tell(string(v.ID), vm.Tend{Retention: keep, RestoredAt: restoredAt})
		faultlog.Warn(n.deps.Log, err, "failed to trigger the expiry or deletion of a VM", "vm", v.ID)
	}
}

func (n *Node) retentionOf(ctx context.Context, id hcp.ProjectID) (time.Duration, error) {
	r, err := n.deps.Store.GetRecord(ctx, persistence.RecordProject, string(id))
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return 0, nil
	}
	var p hcp.Project
	if err == nil {
		err = json.Unmarshal(r.Body, &p)
	}
	return p.Retention(), err
}
