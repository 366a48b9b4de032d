package node

import (
	"context"
	"encoding/json"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/persistence"
)

// lapse gives back what is left of reservations whose time is over. One node does it for
// all; of two that do not know of each other yet the version of the record lets one.
func (n *Node) lapse() {
	if nodes := n.deps.Members.Nodes(); len(nodes) == 0 || nodes[0] != n.deps.Members.Self().Name {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	records, err := n.deps.Store.ListRecords(ctx, persistence.RecordReservation, "")
	faultlog.Warn(n.deps.Log, err, "failed to read reservations")
	if err != nil {
		return
	}
	now := n.deps.Clock.Now()
	for _, rec := range records {
		var r hcp.Reservation
		if err := json.Unmarshal(rec.Body, &r); err != nil {
			faultlog.Error(n.deps.Log, err, "failed to decode a reservation", "reservation", rec.ID)
			continue
		}
		if now.Before(r.ExpiresAt) {
			continue
		}
		c := persistence.Commit{Events: []hcp.Event{{ID: hcp.EventID(n.deps.IDs.New(hcp.KindEvent)), Type: hcp.EventResourceDeleted, Subject: r.LRN(), Actor: "hcp",
			Time: now, Org: r.Org, Project: r.Project, Owner: r.Owner, Data: hcp.EventData{Zone: r.ZoneName, Reason: "expired"}}}}
		c.EndReservation(r, rec.Version)
		if err := n.deps.Store.Commit(ctx, c); err != nil { // the next scan comes soon
			n.deps.Log.Info("failed to release an expired reservation; will retry", "reservation", rec.ID, "err", err)
		}
	}
}
