package kind

import (
	"context"
	"encoding/json"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// Discards reports whether a step of a job, or its undo, deletes or overwrites the data of a resource.
func (k Kind) Discards(job hcp.JobKind, step int, isUndo bool, r resource.Resource) bool {
	switch s := k.steps[job][step]; {
	case k.hasData == nil:
		return false
	case job.Word() == resource.Delete:
		return true
	case isUndo:
		return s.undoDeletes
	default:
		return s.overwrites != nil && s.overwrites(r)
	}
}

// HasData calls Definition.HasData, and returns the status after it.
func (k Kind) HasData(ctx context.Context, r resource.Resource, job *Job) (bool, json.RawMessage, error) {
	return k.hasData(ctx, r, job)
}

func (d Definition[S, T]) hasData(ctx context.Context, r resource.Resource, job *Job) (has bool, status json.RawMessage, err error) {
	status, err = eraseAction(func(ctx context.Context, o *Object[S, T]) (err error) {
		has, err = d.HasData(ctx, o)
		return err
	})(ctx, r, job)
	return has, status, err
}
