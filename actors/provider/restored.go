package provider

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/persistence"
)

// aheadOf finds a machine with our marker that the store never heard of and whose
// id is newer than that of any VM it knows: ids grow with time, and a VM is stored
// before its machine is made, so the store is an older one. What operators have
// judged is no sign any more.
func aheadOf(ctx context.Context, store persistence.Store, seen []drivers.Observation) (hcp.VMID, error) {
	newest, err := store.ListVMs(ctx, persistence.VMFilter{WithDeleted: true, Page: persistence.Page{Limit: 1}})
	if err != nil {
		return "", err
	}
	var ahead hcp.VMID
	for _, o := range seen {
		if o.VM <= ahead || !hcp.IsID(hcp.KindVM, string(o.VM)) || len(newest) > 0 && o.VM <= newest[0].VM.ID {
			continue
		}
		// Ids are made by many nodes' clocks: the newest row may not have the newest id.
		switch _, err := store.GetVM(ctx, "", string(o.VM)); {
		case hcp.IsCode(err, hcp.CodeNotFound):
			ahead = o.VM
		case err != nil:
			return "", err
		}
	}
	if ahead == "" {
		return "", nil
	}
	if judged, err := judgedOf(ctx, store); err != nil || judged.Marker >= ahead {
		return "", err
	}
	return ahead, nil
}

// judgedOf is what operators have seen when they last ended observe mode.
func judgedOf(ctx context.Context, store persistence.Catalogue) (judged hcp.Judged, err error) {
	rows, err := store.ListRecords(ctx, persistence.RecordJudged, "")
	for _, r := range rows {
		err = errors.Join(err, json.Unmarshal(r.Body, &judged))
	}
	return judged, err
}

// observeOnly puts HCP into observe mode for a marker that is ahead of the store.
func (a *Actor) observeOnly(ahead hcp.VMID) {
	if ahead == "" || a.isShut || a.freezes().Observing() != nil {
		return
	}
	f := hcp.Observe(hcp.FreezeID(a.deps.NewID(hcp.KindFreeze)),
		"a VM on the hypervisor has an ID newer than any in the database, so the database was restored from a backup", a.deps.Clock.Now())
	f.Marker = ahead
	body, err := json.Marshal(f)
	if err != nil {
		return
	}
	a.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: persistence.Record{Kind: persistence.RecordFreeze, ID: string(f.ID), Name: f.Key(), Body: body}}}},
		nil, func(err error) {
			if err == nil {
				a.log.Error("entering observe mode because the database was restored to an earlier state", "marker", string(ahead))
			}
		})
}
