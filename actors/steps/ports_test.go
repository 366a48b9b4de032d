package steps

import (
	"context"
	"testing"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestTheWaitForAFirewallKeepsTheWarningBeforeIt(t *testing.T) {
	unconfirmed := func(context.Context, saga.Input) saga.Result { return saga.Finish(hcp.NoteUnconfirmed) }
	if res := sequence(unconfirmed, awaitFirewall)(t.Context(), saga.Input{}); res.Outcome != saga.Done || res.Note != hcp.NoteUnconfirmed {
		t.Errorf("the result is %+v", res)
	}
}
