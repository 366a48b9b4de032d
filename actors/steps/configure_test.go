package steps

import (
	"context"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// slowConfigurer is a driver whose Configure asks for more calls until it has had enough of them.
type slowConfigurer struct {
	drivers.Driver
	callsLeft int
	usesTasks bool
}

func (d *slowConfigurer) Configure(context.Context, drivers.Token, hcp.ProviderRef, drivers.Spec) (drivers.Task, bool, error) {
	d.callsLeft--
	return drivers.Task{Done: !d.usesTasks || d.callsLeft == 0, Ref: hcp.TaskRef{ID: "1"}}, d.callsLeft > 0, nil
}

func (d *slowConfigurer) Poll(context.Context, hcp.TaskRef) (drivers.TaskStatus, error) {
	return drivers.TaskStatus{State: drivers.TaskDone}, nil
}

// CP10: a configuration change without effect was repeated until the step's deadline.
func TestConfigureEndsIfItsChangesHaveNoEffect(t *testing.T) {
	for _, d := range []slowConfigurer{{callsLeft: 40}, {callsLeft: 40, usesTasks: true}, {callsLeft: 500}, {callsLeft: 500, usesTasks: true}} {
		wantsFailure := d.callsLeft > maxConfigureCalls
		in := saga.Input{VM: hcp.VM{Ref: &hcp.ProviderRef{}}, Driver: &d, Spec: func() (drivers.Spec, error) { return drivers.Spec{}, nil }}
		res := configure(t.Context(), in)
		for ; res.Outcome == saga.Again || res.Outcome == saga.Journal; res = configure(t.Context(), in) {
			if in.Round++; res.Outcome == saga.Journal {
				in.Step.Journal(res.Task, time.Time{})
				in.Round = 0
			}
		}
		if hasFailed := res.Outcome == saga.Failed && res.Err.Code == hcp.CodeVerificationFailed; hasFailed != wantsFailure {
			t.Errorf("%+v: got %+v", d, res)
		}
	}
}
