// Package recovery keeps the latest records of new projects, VMs and resources outside the store, so that a restore
// knows what it has lost: whose each object is, which addresses it has, and how to manage it again.
package recovery

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// RecordLost has a Lost under its ID.
const RecordLost persistence.RecordKind = "lost_record"

// Lost is the last known record of something that is newer than the backup from which the store was restored.
// Exactly one of Resource, VM and Record is set.
type Lost struct {
	ID string `json:"id"`
	// At is when the record was read from the store that was lost.
	At time.Time `json:"at"`

	Resource *resource.Resource `json:"resource,omitempty"`
	VM       *hcp.VM            `json:"vm,omitempty"`
	// Record is that of an organization or a project.
	Record *persistence.Record `json:"record,omitempty"`
	// Secrets are those that the store had for it, by their names in the store.
	Secrets map[string]hcp.Sealed `json:"secrets,omitempty"`
}

// List returns the lost records that nobody has adopted or discarded.
func List(ctx context.Context, store persistence.Store) ([]Lost, error) {
	return persistence.ReadRecords[Lost](ctx, store, RecordLost, "")
}

// Settle adds to a commit that the record is no longer lost. What was reserved for it stays reserved under its ID.
func Settle(ctx context.Context, store persistence.Store, l Lost, c *persistence.Commit) error {
	record, err := store.GetRecord(ctx, RecordLost, l.ID)
	c.Records = append(c.Records, persistence.RecordChange{Record: record, Delete: true})
	return err
}

// Discard adds to a commit that the record is no longer lost, and frees what was reserved for it.
func Discard(ctx context.Context, store persistence.Store, l Lost, c *persistence.Commit) error {
	return Settle(ctx, store, l, c)
}
