package bulk

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/persistence"
)

// Reader reads bulk operations and the jobs of their items.
type Reader struct {
	Store   persistence.Store
	FindKey children.KeyFinder
	Clock   clock.Clock
	// Timeout is how long a request may take. After that, an item without a result was not submitted.
	Timeout time.Duration
}

// Progress is a bulk operation with the current state of its items.
type Progress struct {
	View  v1.Bulk
	Items children.Statuses // The slot of each is the name of its VM.
}

// Read returns the progress of an operation.
func (r Reader) Read(ctx context.Context, b hcp.Bulk) (Progress, error) {
	b.Items = slices.Clone(b.Items)
	for i := range b.Items {
		item := &b.Items[i]
		if isKnown := item.Job != "" || item.Fault != nil && item.Fault.Code != hcp.CodeUnavailable; isKnown {
			continue
		}
		answer, found, err := children.Recover(ctx, r.FindKey, itemKey(b, i))
		if err != nil {
			return Progress{}, err
		}
		if found {
			item.VM, item.Job, item.Fault = answer.VM, answer.Job, nil
		}
	}
	statuses, err := children.Read(ctx, r.Store, childrenOf(b)...)
	if err != nil {
		return Progress{}, err
	}
	pending := hcp.BulkItemAsked
	if b.AskedAt.IsZero() && r.Clock.Now().After(b.CreatedAt.Add(r.Timeout)) {
		pending = hcp.BulkItemNotAsked
	}
	return progressOf(b, statuses, pending), nil
}

// Accepted returns the response to the request that ran the operation. Each item that was not refused is queued.
func Accepted(b hcp.Bulk) v1.Bulk {
	var statuses children.Statuses
	for _, child := range childrenOf(b) {
		statuses = append(statuses, children.Status{Child: child, State: hcp.JobQueued})
	}
	return progressOf(b, statuses, hcp.BulkItemState(hcp.JobQueued)).View
}

func childrenOf(b hcp.Bulk) []hcp.Child {
	all := make([]hcp.Child, len(b.Items))
	for i, item := range b.Items {
		all[i] = hcp.Child{Slot: item.Name, Resource: string(item.VM), Job: item.Job, Fault: item.Fault}
	}
	return all
}

// progressOf decides the state of the items without a job. pending is the state of one that was not refused either.
func progressOf(b hcp.Bulk, statuses children.Statuses, pending hcp.BulkItemState) Progress {
	v := v1.Bulk{ID: b.ID, LRN: LRN(b), Verb: b.Verb, Total: len(b.Items), Items: make([]v1.BulkItem, len(b.Items)), RequestedBy: b.By, CreatedAt: b.CreatedAt}
	for i, item := range b.Items {
		status := &statuses[i]
		state := hcp.BulkItemState(status.State)
		switch {
		case item.Job != "":
		case item.Fault != nil && item.Fault.Reason == "already_in_state":
			state, status.State = hcp.BulkItemUnchanged, hcp.JobSucceeded
		case item.Fault != nil:
			state, status.State = hcp.BulkItemRefused, hcp.JobFailed
		case pending == hcp.BulkItemNotAsked:
			state, status.State = pending, hcp.JobFailed
		default:
			state, status.State = pending, hcp.JobQueued
		}
		v.Items[i] = v1.BulkItem{Name: item.Name, VM: item.VM, JobID: item.Job, State: state, Error: status.Fault}
	}
	v.State, v.Succeeded, v.Failed = statuses.Sum()
	return Progress{View: v, Items: statuses}
}

// FailedVMs returns the items that failed and have a VM on which the operation can be repeated.
func (p Progress) FailedVMs() (items []hcp.BulkItem) {
	for _, item := range p.View.Items {
		if isFinal, isGood := item.State.Outcome(); isFinal && !isGood && item.VM != "" {
			items = append(items, hcp.BulkItem{Name: item.Name, VM: item.VM})
		}
	}
	return items
}

// Explain returns the explanation of the operation itself, and the item that it is waiting for or that failed, if any.
func (p Progress) Explain() (hcp.Explanation, *children.Status) {
	v := p.View
	x := hcp.Explanation{VM: hcp.VMID(v.ID), State: hcp.State(v.State),
		Summary: fmt.Sprintf("bulk %s: %d of %d succeeded and %d failed", v.Verb, v.Succeeded, v.Total, v.Failed)}
	switch {
	case v.State == hcp.BulkRunning:
		x.MayDo = []string{"wait", "cancel the bulk operation"}
	case slices.ContainsFunc(v.Items, func(item v1.BulkItem) bool { return item.State == hcp.BulkItemNotAsked }):
		x.MayDo = []string{"repeat the request with the same idempotency key"}
	case v.Verb != hcp.VerbCreate && len(p.FailedVMs()) > 0:
		x.MayDo = []string{"repeat the operation for the VMs that failed"}
	}
	return x, cmp.Or(p.Items.Unfinished(), p.Items.Failed())
}
