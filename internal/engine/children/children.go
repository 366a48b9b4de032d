// Package children submits requests on behalf of a parent, which is a job or a bulk operation, and follows their jobs.
// Each child has an idempotency key derived from its parent and slot, so a parent that starts over submits nothing twice.
// Start reading at Batch.Submit.
package children

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// concurrency is how many children of one batch are submitted at a time.
const concurrency = 16

// KeyFinder returns the record of an accepted idempotency key, or NOT_FOUND. It may update key.RefusalSeen.
type KeyFinder func(ctx context.Context, key *hcp.IdempotencyKey) (persistence.IdempotencyRecord, error)

// Batch submits children that do not depend on each other. Only Submitter is required.
type Batch struct {
	Submitter resource.Submitter
	// FindKey is set if the children may have been submitted before. One that was accepted then keeps its result,
	// even if its request would be refused now.
	FindKey KeyFinder
	// Pace blocks until the next child may start. The child calls done once it has been submitted.
	Pace func() (done func())
	Log  *slog.Logger
}

// Submit submits all requests and returns their results in the same order. One child's refusal or panic does not
// affect the others. An error means that the outcome of some children is unknown; their Fault says why.
func (b Batch) Submit(ctx context.Context, requests []resource.Request) ([]hcp.Child, error) {
	results, errs := make([]hcp.Child, len(requests)), make([]error, len(requests))
	slots := make(chan struct{}, concurrency)
	var running sync.WaitGroup
	for i, r := range requests {
		slots <- struct{}{}
		done := func() {}
		if b.Pace != nil {
			done = b.Pace()
		}
		running.Go(func() {
			defer func() { done(); <-slots }()
			results[i], errs[i] = b.submit(ctx, r)
		})
	}
	running.Wait()
	return results, cmp.Or(errs...)
}

func (b Batch) submit(ctx context.Context, r resource.Request) (hcp.Child, error) {
	child := hcp.Child{Step: r.Call.Parent.Step, Slot: r.Call.Parent.Slot}
	answer, err := b.deliver(ctx, r)
	if err == nil {
		child.Resource, child.Job = string(answer.VM), answer.Job
		return child, nil
	}
	child.Fault = hcp.AsError(err).Fault()
	if ctx.Err() != nil || child.Fault.Code == hcp.CodeUnavailable {
		return child, err
	}
	return child, nil
}

func (b Batch) deliver(ctx context.Context, r resource.Request) (answer hcp.Answer, err error) {
	defer func() {
		if p := recover(); p != nil {
			cmp.Or(b.Log, slog.Default()).Error("submitting a child request panicked", slog.Any("panic", p), slog.String("parent", r.Call.Parent.ID),
				slog.String("request_id", string(r.Call.RequestID)), slog.String("stack", string(debug.Stack())))
			err = hcp.Errorf(hcp.CodeInternal, "panic", "an unexpected internal error occurred").WithCause(fmt.Errorf("panic: %v", p))
		}
	}()
	if b.FindKey != nil {
		if answer, found, err := Recover(ctx, b.FindKey, r.Key); found || err != nil {
			return answer, err
		}
	}
	return b.Submitter.Submit(ctx, r)
}

// Recover returns the resource and job of an earlier delivery that was accepted under the key.
func Recover(ctx context.Context, find KeyFinder, key *hcp.IdempotencyKey) (_ hcp.Answer, found bool, err error) {
	record, err := find(ctx, key)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return hcp.Answer{}, false, nil
	}
	return hcp.Answer{VM: record.VM, Job: record.Job}, err == nil, err
}
