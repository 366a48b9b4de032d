//go:build linux

package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/services/containers/activator"
	"github.com/lotuscloud/hcp/internal/services/containers/fleet"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

// maxInvocations bounds the messages of one queue that a function has at once, and maxBatch those of one call.
const maxInvocations, maxBatch = 64, 10

// consume starts and stops the consumers of an app, so that it has one for each queue.
func (r *role) consume(ctx context.Context, id string, l listener, queues []string) {
	for queue, stop := range l.consumers {
		if !slices.Contains(queues, queue) {
			stop()
			delete(l.consumers, queue)
		}
	}
	for _, queue := range queues {
		if l.consumers[queue] == nil {
			var running context.Context
			running, l.consumers[queue] = context.WithCancel(ctx)
			c := &consumer{role: r, function: id, queue: queue, freed: make(chan struct{}, 1)}
			go c.run(running)
		}
	}
}

// consumer invokes a function for each message of a queue. A message is deleted only after the function has succeeded.
type consumer struct {
	*role
	function, queue string
	running         atomic.Int64
	freed           chan struct{}
	// lacksReplica is set once a message has found none. Further ones would only use up their attempts.
	lacksReplica atomic.Bool
}

func (c *consumer) run(ctx context.Context) {
	defer c.stalled.Delete(c)
	for failures := 0; ctx.Err() == nil; {
		app := c.inForce.Load().apps[c.function]
		free := min(app.Limits.Max*app.Limits.Concurrency, maxInvocations) - int(c.running.Load())
		if free <= 0 || !c.isActive.Load() {
			fleet.Pause(ctx, c.clk, time.Second, c.freed)
			continue
		}
		if c.lacksReplica.Load() && app.Activator.Warm(ctx) != nil {
			c.stalled.Store(c, "no replica is free")
			fleet.Pause(ctx, c.clk, time.Second, nil)
			continue
		}
		c.lacksReplica.Store(false)
		var deliveries []workload.Delivery
		request := workload.Receive{Function: c.function, Queue: c.queue, Max: min(free, maxBatch)}
		if err := c.call(ctx, workload.CallReceive, request, &deliveries); err != nil {
			failures++
			c.noteFailure(err, failures)
			fleet.Pause(ctx, c.clk, 2*time.Second, nil)
			continue
		}
		failures = 0
		c.stalled.Delete(c)
		for _, d := range deliveries {
			c.running.Add(1)
			go c.deliver(context.WithoutCancel(ctx), app.Activator, d)
		}
	}
}

// noteFailure overlooks what a deployment or a restart of hcpd causes. Only a refusal has a text that tenants may see.
func (c *consumer) noteFailure(err error, inARow int) {
	const tolerated = 15
	if refusal, isRefused := errors.AsType[agent.Refusal](err); inARow > tolerated && isRefused {
		c.stalled.Store(c, string(refusal))
	} else if inARow > tolerated {
		c.stalled.Store(c, "the service bus does not answer")
	}
}

func (r *role) stalledFunctions() map[string]string {
	causes := map[string]string{}
	for key, cause := range r.stalled.Range {
		if c, isConsumer := key.(*consumer); isConsumer {
			causes[c.function] = max(causes[c.function], fmt.Sprint(cause))
		}
	}
	return causes
}

func (c *consumer) deliver(ctx context.Context, app *activator.App, d workload.Delivery) {
	defer func() {
		c.running.Add(-1)
		select {
		case c.freed <- struct{}{}:
		default:
		}
	}()
	in := d.Invocation
	body, _ := json.Marshal(in) // Strings always encode.
	failure := app.Invoke(ctx, in.Trigger, body)
	outcome := workload.Settle{
		Function: c.function,
		Queue:    c.queue,
		Receipt:  d.Receipt,
		Attempt:  in.Attempt,
		IsDone:   failure == nil,
		HasRun:   !errors.Is(failure, activator.ErrNotRun),
	}
	if !outcome.HasRun {
		c.lacksReplica.Store(true)
	}
	var settled workload.Settled
	for range 30 { // Without an answer, the message is delivered again.
		err := c.call(ctx, workload.CallSettle, outcome, &settled)
		if _, isRefused := errors.AsType[agent.Refusal](err); err == nil || isRefused {
			break
		}
		fleet.Pause(ctx, c.clk, 2*time.Second, nil)
	}
	if failure != nil {
		text := fmt.Sprintf("attempt %d for the %s message %s has failed: %v", in.Attempt, in.Trigger, in.ID, failure)
		if settled.IsDropped {
			text += "; it is dropped, because the function has no dead_letter_queue"
		}
		c.shipper.add(c.function, workload.Line{Time: c.clk.Now(), Text: text})
	}
}
