package node

import (
	"context"
	"encoding/json"
	"time"

	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/persistence"
)

// freezeEvery is how often a node looks for freezes: one takes effect within it on
// every node.
const freezeEvery = time.Second

// unread is what holds until the freezes were read once: a node that does not know
// them calls no provider.
func unread() hcp.Freezes {
	return hcp.Freezes{{Scope: hcp.FreezeAll, Reason: "the node has not loaded the freezes yet", By: "hcp"}}
}

// Freezes are the operators' holds as this node knows them.
func (n *Node) Freezes() hcp.Freezes {
	if known := n.freezes.Load(); known != nil {
		return *known
	}
	return unread()
}

// watchFreezes keeps the freezes up to date.
func (n *Node) watchFreezes() (stop func()) {
	read := worker.Do(func(context.Context) { n.readFreezes() })
	return worker.Worker{Every: freezeEvery, IsDelayed: true, Step: read}.Start(n.deps.Clock, n.deps.Log)
}

// readFreezes keeps what was known while the store cannot be read.
func (n *Node) readFreezes() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	records, err := n.deps.Store.ListRecords(ctx, persistence.RecordFreeze, "")
	faultlog.Warn(n.deps.Log, err, "failed to read freezes")
	if err != nil {
		return
	}
	list := make(hcp.Freezes, 0, len(records))
	for _, r := range records {
		var f hcp.Freeze
		err := json.Unmarshal(r.Body, &f)
		faultlog.Error(n.deps.Log, err, "failed to decode a freeze record; all work is paused", "freeze", r.ID)
		if err != nil {
			f = hcp.Freeze{ID: hcp.FreezeID(r.ID), Scope: hcp.FreezeAll, Reason: "the freeze record cannot be decoded", By: "hcp"}
		}
		list = append(list, f)
	}
	var before hcp.Freezes
	if known := n.freezes.Swap(&list); known != nil {
		before = *known
	}
	n.logObserveMode(before.Observing(), list.Observing())
}

// logObserveMode says why observe mode holds. Every way into it stores the same record, so each node logs all of them,
// also those from before its start.
func (n *Node) logObserveMode(before, now *hcp.Freeze) {
	switch {
	case now != nil && (before == nil || before.ID != now.ID):
		n.deps.Log.Error("HCP is in observe mode and refuses changes", "reason", now.Reason, "since", now.Since, "remedy", now.Remedy())
	case now == nil && before != nil:
		n.deps.Log.Info("HCP has left observe mode")
	}
}

// Inquire asks the governor of a cluster how a VM's work stands there.
func (n *Node) Inquire(id hcp.ClusterID, m provider.Inquire) {
	if err := n.clusters.Tell(string(id), m); err != nil {
		m.Reply(provider.Outlook{})
	}
}
