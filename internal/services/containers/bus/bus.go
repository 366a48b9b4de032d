// Package bus gives the triggers of functions the service bus. Start reading at Queues.
package bus

import (
	"context"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/services/servicebus"
	"github.com/lotuscloud/hcp/internal/services/servicebus/broker"
)

// Queues implements containers.Queues.
type Queues struct{ *broker.Broker }

// Poll takes none of the API's slots for waiting requests.
func (b Queues) Poll(ctx context.Context, q servicebus.Queue, in v1.ReceiveMessages, reread func() (servicebus.Queue, error),
) ([]v1.Message, error) {
	begin := func(d time.Duration) (<-chan struct{}, func(), error) {
		over := make(chan struct{})
		stop := b.Clock.AfterFunc(d, func() { close(over) })
		return over, func() { stop() }, nil
	}
	return b.Receive(ctx, q, in, broker.Poll{Begin: begin, Reread: reread})
}
