package bulk

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Record names and item keys must stay as they are: a node of another release may continue the operation.

// recordName is the name of the record that belongs to the idempotency key of a request.
func recordName(key hcp.IdempotencyKey) string {
	return fmt.Sprintf("%s/%x", key.Project, sha256.Sum256([]byte(key.Principal+"\n"+key.Path+"\n"+key.Key)))
}

// itemKey cannot collide with a client's key, which has no spaces.
func itemKey(b hcp.Bulk, i int) *hcp.IdempotencyKey {
	return &hcp.IdempotencyKey{Principal: b.By, Project: b.Project, Method: "POST", Path: fmt.Sprintf("/v1/projects/%s/bulk/%s", b.Project, b.ID),
		Key: fmt.Sprintf("bulk %s %d", b.ID, i), Fingerprint: b.Fingerprint, RefusalSeen: hcp.NoRefusalSeen}
}

// LRN names a bulk operation.
func LRN(b hcp.Bulk) string {
	return hcp.LRN{Service: hcp.ServiceCompute, Project: b.Project, Type: "bulk", ID: string(b.ID)}.String()
}

func recordOf(b hcp.Bulk, key hcp.IdempotencyKey, version int64) (persistence.RecordChange, error) {
	body, err := json.Marshal(b)
	return persistence.RecordChange{Record: persistence.Record{Kind: persistence.RecordBulk, ID: string(b.ID), Name: recordName(key),
		Parent: string(b.Project), Version: version, Body: body}}, err
}

// Finished returns the change that stores the results of Run. key is the idempotency key of the request.
func Finished(b hcp.Bulk, key hcp.IdempotencyKey, now time.Time) (persistence.RecordChange, error) {
	b.AskedAt = now
	return recordOf(b, key, 1)
}

// Find returns a project's bulk operation by its ID.
func (r Reader) Find(ctx context.Context, project hcp.ProjectID, id string) (hcp.Bulk, error) {
	b, err := r.load(ctx, id)
	if hcp.IsCode(err, hcp.CodeNotFound) || err == nil && b.Project != project {
		return hcp.Bulk{}, hcp.NotFound("bulk operation")
	}
	return b, err
}

// OpenKeys returns the item keys of an operation that was begun under the key of a request and has not been finished.
func (r Reader) OpenKeys(ctx context.Context, key hcp.IdempotencyKey) ([]hcp.IdempotencyKey, error) {
	b, err := r.load(ctx, recordName(key))
	if hcp.IsCode(err, hcp.CodeNotFound) || !b.AskedAt.IsZero() {
		return nil, nil
	}
	keys := make([]hcp.IdempotencyKey, len(b.Items))
	for i := range keys {
		keys[i] = *itemKey(b, i)
	}
	return keys, err
}

func (r Reader) load(ctx context.Context, idOrName string) (b hcp.Bulk, err error) {
	record, err := r.Store.GetRecord(ctx, persistence.RecordBulk, idOrName)
	if err != nil {
		return b, err
	}
	if err := json.Unmarshal(record.Body, &b); err != nil {
		return hcp.Bulk{}, hcp.Errorf(hcp.CodeInternal, "bad_record", "a database record cannot be decoded").WithCause(err)
	}
	return b, nil
}
