package vm

import (
	"context"
	"errors"
	"testing"

	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func TestSetHAIsRetriedUntilItsObservationIsStored(t *testing.T) {
	t.Parallel()
	storeErr := errors.New("disk full")
	w := worker{job: hcp.Job{Kind: hcp.JobSetHA},
		session: provider.Session{Record: func(context.Context, drivers.Observation) error { return storeErr }}}
	done := saga.Finish("").With(saga.Change{Observed: &drivers.Observation{HAManaged: true}})
	if r := w.report(t.Context(), done); r.Outcome != saga.Failed || r.NoRetry || !r.Err.Code.Entry().Retryable {
		t.Errorf("with a store that fails, the result is %+v; want a failure that is retried", r)
	}
	storeErr = nil
	if r := w.report(t.Context(), done); r.Outcome != saga.Done {
		t.Errorf("the result is %+v, want it done", r)
	}
}
