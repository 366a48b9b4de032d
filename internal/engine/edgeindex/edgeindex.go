// Package edgeindex rebuilds the stored edges of VMs, which nodes of earlier releases do not maintain. It changes no
// VM. Start reading at Rebuild.
package edgeindex

import (
	"context"
	"encoding/json"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// batchSize is the number of VMs that one commit locks.
const batchSize = 100

// Rebuild continues the rebuild by at most that many batches. It does nothing until all nodes maintain the edges, and
// nothing once it is complete. The progress is stored with each batch, so any node can continue at any time.
func Rebuild(ctx context.Context, store persistence.Store, batches int) error {
	for range batches {
		index, record, err := read(ctx, store)
		if err != nil || index.Complete {
			return err
		}
		installation, _, err := persistence.ReadInstallation(ctx, store)
		if err != nil || !installation.FormatEnabled(hcp.FormatResources) {
			return err
		}
		vms, err := store.ListVMs(ctx, persistence.VMFilter{WithDeleted: true, Order: persistence.OldestFirst,
			Page: persistence.Page{After: index.After, Limit: batchSize}})
		if err != nil {
			return err
		}
		var commit persistence.Commit
		for _, k := range vms {
			commit.RebuildEdges = append(commit.RebuildEdges, k.VM.ID)
			index.After = &persistence.Position{CreatedAt: k.VM.CreatedAt, ID: string(k.VM.ID)}
		}
		index.Complete = len(vms) < batchSize
		if record.Body, err = json.Marshal(index); err != nil {
			return err
		}
		commit.Records = []persistence.RecordChange{{Record: record}}
		err = store.Commit(ctx, commit)
		if refusal, isRefused := persistence.RefusalOf(err); isRefused && refusal.Kind == persistence.RefusedVersion {
			return nil // Another node is rebuilding.
		} else if err != nil {
			return err
		}
	}
	return nil
}

func read(ctx context.Context, store persistence.Store) (index persistence.EdgeIndex, r persistence.Record, err error) {
	const id = string(persistence.RecordEdgeIndex)
	r, err = store.GetRecord(ctx, persistence.RecordEdgeIndex, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return index, persistence.Record{Kind: persistence.RecordEdgeIndex, ID: id}, nil
	}
	if err == nil {
		err = json.Unmarshal(r.Body, &index)
	}
	return index, r, err
}
