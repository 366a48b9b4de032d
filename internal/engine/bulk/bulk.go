// Package bulk runs bulk operations on VMs. A bulk operation is a parent without an actor: its items are independent
// children, each with its own quota check and result, and there is nothing to undo. The request that starts it submits
// all items, and a repeated request continues where an interrupted one stopped. Start reading at Runner.Run.
package bulk

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"strconv"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
)

// MaxItems is the most items that a bulk operation may have.
const MaxItems = 200

// Operation is a request for a bulk operation.
type Operation struct {
	// Request is what all items have in common. Its Key and Call are those of the request as a whole.
	resource.Request
	Items []hcp.BulkItem
	// BodyOf returns the body of an item's request.
	BodyOf func(hcp.BulkItem) any
}

// Runner submits the items of one request.
type Runner struct {
	Reader
	VMs  resource.Submitter
	IDs  ident.Source
	Log  *slog.Logger
	Pace func() (done func()) // see children.Batch
	// Commit applies a commit, and repeats it while its outcome is unknown.
	Commit func(context.Context, persistence.Commit) error
}

// Run stores the operation, or finds it if the request was delivered before, and submits the items that have no
// result yet. The caller stores the results by committing Finished, unless AskedAt shows that an earlier delivery did.
func (r Runner) Run(ctx context.Context, op Operation) (hcp.Bulk, error) {
	b, isNew, err := r.begin(ctx, op)
	if err != nil {
		return hcp.Bulk{}, err
	}
	if !b.AskedAt.IsZero() {
		return b, nil
	}
	var requests []resource.Request
	var submitted []*hcp.BulkItem
	for i, item := range b.Items {
		if item.Fault != nil {
			continue
		}
		request, err := r.request(op, b, i)
		if err != nil {
			return b, err
		}
		requests, submitted = append(requests, request), append(submitted, &b.Items[i])
	}
	batch := children.Batch{Submitter: r.VMs, Pace: r.Pace, Log: r.Log}
	if !isNew {
		batch.FindKey = r.FindKey
	}
	results, _ := batch.Submit(ctx, requests) // Reader.Read resolves an unknown outcome by the item's key.
	if ctx.Err() != nil {
		return b, hcp.Errorf(hcp.CodeUnavailable, "timeout", "the request timed out before all VMs were submitted").
			WithHint("retry with the same Idempotency-Key; the operation is applied only once").WithCause(ctx.Err())
	}
	for i, child := range results {
		if f := child.Fault; f != nil && f.Reason == hcp.ReasonSuperseded { // The other delivery reports the results.
			return b, hcp.Errorf(f.Code, f.Reason, "%s", f.Message).WithHint(f.Hint)
		}
		item := submitted[i]
		item.VM, item.Job, item.Fault = cmp.Or(hcp.VMID(child.Resource), item.VM), child.Job, child.Fault
	}
	return b, nil
}

// DryRun validates one item after the other. Each counts the capacity and quota that the valid ones before it would use.
func (r Runner) DryRun(ctx context.Context, op Operation) (hcp.Bulk, error) {
	b, ahead := r.newBulk(op), 0
	for i, item := range b.Items {
		if item.Fault != nil {
			continue
		}
		request, err := r.request(op, b, i)
		if err != nil {
			return b, err
		}
		request.Key, request.Ahead = nil, ahead
		results, _ := children.Batch{Submitter: r.VMs, Log: r.Log}.Submit(ctx, []resource.Request{request}) // The error is the item's Fault.
		if ctx.Err() != nil {
			return b, hcp.Errorf(hcp.CodeUnavailable, "timeout", "the request timed out before all VMs were validated").
				WithHint("select fewer VMs").WithCause(ctx.Err())
		}
		if b.Items[i].Fault = results[0].Fault; results[0].Fault == nil {
			ahead++
		}
	}
	return b, nil
}

func (r Runner) newBulk(op Operation) hcp.Bulk {
	return hcp.Bulk{ID: hcp.BulkID(r.IDs.New(hcp.KindBulk)), Verb: hcp.Verb(op.Kind + "." + op.Verb), Project: op.Project, By: op.Call.Actor,
		Items: op.Items, CreatedAt: r.Clock.Now()}
}

// begin stores the operation before any item is submitted, or returns the one that an earlier delivery stored.
func (r Runner) begin(ctx context.Context, op Operation) (_ hcp.Bulk, isNew bool, err error) {
	b := r.newBulk(op)
	b.Fingerprint = op.Key.Fingerprint
	record, err := recordOf(b, *op.Key, 0)
	if err != nil {
		return b, false, err
	}
	err = r.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{record}, CheckKey: op.Key})
	if refusal, isRefused := persistence.RefusalOf(err); !isRefused || refusal.Kind == persistence.RefusedSuperseded {
		return b, true, err
	}
	if b, err = r.load(ctx, record.Name); err == nil && b.Fingerprint != op.Key.Fingerprint {
		err = hcp.Errorf(hcp.CodeIdempotencyKeyReused, "idempotency_key_reused", "the idempotency key was already used for a different request")
	}
	return b, false, err
}

// request returns the request for one item. It has its own request ID and idempotency key, but shares the trace.
func (r Runner) request(op Operation, b hcp.Bulk, i int) (request resource.Request, err error) {
	request = op.Request
	request.Call.RequestID, request.Call.Within = hcp.RequestID(r.IDs.New(hcp.KindRequest)), op.Call.RequestID
	request.Call.Parent = &hcp.Parent{ID: string(b.ID), Slot: strconv.Itoa(i)}
	request.Key, request.Target = itemKey(b, i), string(b.Items[i].VM)
	request.Body, err = json.Marshal(op.BodyOf(b.Items[i]))
	return request, err
}
