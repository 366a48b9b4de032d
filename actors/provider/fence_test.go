package provider

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// continuingDriver sends a change when it polls the task "change".
type continuingDriver struct{ drivers.Driver }

func (continuingDriver) Poll(ctx context.Context, task hcp.TaskRef) (drivers.TaskStatus, error) {
	if task.ID == "change" {
		return drivers.TaskStatus{}, drivers.MaySend(ctx)
	}
	return drivers.TaskStatus{}, nil
}

// A node that had lost its lease or its job could still revert or delete a Hyper-V VM by polling.
func TestAChangeDuringAPollNeedsTheFenceAndTheLease(t *testing.T) {
	refusal := hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonFenced, "refused")
	for name, c := range map[string]struct{ fence, lease, want error }{
		"permitted":  {},
		"superseded": {fence: refusal, want: refusal},
		"no lease":   {lease: refusal, want: refusal},
	} {
		f := &Fenced{Inner: continuingDriver{}, Log: &CallLog{}, Now: time.Now, Timeout: time.Minute,
			Check: func(context.Context) error { return c.fence }, MaySend: func() error { return c.lease }}
		if _, err := f.Poll(t.Context(), hcp.TaskRef{ID: "change"}); !errors.Is(err, c.want) {
			t.Errorf("%s: the change got %v, want %v", name, err, c.want)
		}
		if _, err := f.Poll(t.Context(), hcp.TaskRef{ID: "read"}); err != nil {
			t.Errorf("%s: a poll that only reads failed: %v", name, err)
		}
	}
}
