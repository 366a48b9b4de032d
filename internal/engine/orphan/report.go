package orphan

import (
	"bytes"
	"context"
	"encoding/json"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// recordReport has the Report of the provider or the cluster whose ID it has.
const recordReport persistence.RecordKind = "orphan_report"

// Report is what a background scan has last found at a provider. The status reads it, so it never waits for a provider.
type Report struct {
	Objects []Object `json:"objects,omitempty"`
	// Resumed is set by a scan that pauses in observe mode, to when that had last ended. A restored store has the report
	// of its backup, which says nothing about today.
	Resumed time.Time `json:"resumed,omitzero"`
}

// Store replaces the report of a provider or a cluster, unless it is the same.
func (r Report) Store(ctx context.Context, store persistence.Store, providerID string) error {
	record, err := loadReport(ctx, store, providerID)
	if err != nil {
		return err
	}
	body, err := json.Marshal(r)
	if err != nil || bytes.Equal(body, record.Body) {
		return err
	}
	record.Body = body
	return store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: record}}})
}

func loadReport(ctx context.Context, store persistence.Store, providerID string) (persistence.Record, error) {
	record, err := store.GetRecord(ctx, recordReport, providerID)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return persistence.Record{Kind: recordReport, ID: providerID, Body: []byte("{}")}, nil
	}
	return record, err
}

// LastReport returns the stored report without the objects that have been adopted since.
func LastReport(ctx context.Context, store persistence.Store, providerID string) (r Report, _ error) {
	record, err := loadReport(ctx, store, providerID)
	if err == nil {
		err = json.Unmarshal(record.Body, &r)
	}
	if err == nil {
		r.Objects, err = Unknown(ctx, store, r.Objects)
	}
	return r, err
}

// Unknown returns the objects whose IDs the store has no row for.
func Unknown(ctx context.Context, store persistence.Store, objects []Object) (unknown []Object, _ error) {
	for _, o := range objects {
		var err error
		if hcp.IsID(hcp.KindVM, o.ID) {
			_, err = store.GetVM(ctx, "", o.ID)
		} else {
			_, err = persistence.ResourcesOf(store).LoadResource(ctx, o.ID)
		}
		if hcp.IsCode(err, hcp.CodeNotFound) {
			unknown = append(unknown, o)
		} else if err != nil {
			return nil, err
		}
	}
	return unknown, nil
}

// ReportedVMs returns the VMs that the last inventory scans of all clusters have reported.
func ReportedVMs(ctx context.Context, store persistence.Store) (all []Object, _ error) {
	clusters, err := store.ListClusters(ctx)
	if err != nil {
		return nil, err
	}
	for _, c := range clusters {
		report, err := LastReport(ctx, store, string(c.Cluster.ID))
		if err != nil {
			return nil, err
		}
		for _, o := range report.Objects {
			o.Provider = c.Cluster.Name
			all = append(all, o)
		}
	}
	return all, nil
}
