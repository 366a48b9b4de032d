package containers

import (
	"cmp"
	"context"
	"maps"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/servicebus"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

// Queues is what the triggers need of the service bus.
type Queues interface {
	Send(ctx context.Context, q servicebus.Queue, key string, in []v1.NewMessage) ([]v1.SentMessage, error)
	// Poll waits for messages, and calls reread after each pause.
	Poll(ctx context.Context, q servicebus.Queue, in v1.ReceiveMessages, reread func() (servicebus.Queue, error)) ([]v1.Message, error)
	Ack(ctx context.Context, q servicebus.Queue, receipts []string) (int, error)
	Extend(ctx context.Context, q servicebus.Queue, in v1.ExtendMessages) (int, error)
}

// Calls implements servicevms.Callee. A gateway gets only what the apps of its own environment are set to use.
func (n Node) Calls() map[string]servicevms.Handler {
	return map[string]servicevms.Handler{
		workload.CallSource:    servicevms.Handle(n.sourcePart),
		workload.CallTelemetry: servicevms.Handle(n.addTelemetry),
		workload.CallReceive:   servicevms.Handle(n.receive),
		workload.CallSettle:    servicevms.Handle(n.settle),
	}
}

// load reads a resource of any project by its ID.
func load[S, T any](ctx context.Context, store persistence.Store, kindName, id string) (kind.Object[S, T], error) {
	if !hcp.IsID(hcp.IDKindOf(kindName), id) {
		return kind.Object[S, T]{}, hcp.NotFound(kindName)
	}
	st, err := persistence.ResourcesOf(store).LoadResource(ctx, id)
	if err != nil {
		return kind.Object[S, T]{}, err
	}
	return kind.Decode[S, T](st.Resource)
}

func (n Node) sourcePart(ctx context.Context, group string, in workload.SourcePart) ([]byte, error) {
	e, environmentErr := load[none, none](ctx, n.Store, KindEnvironment, group)
	s, err := load[SourceSpec, SourceStatus](ctx, n.Store, KindSource, in.ID)
	if err := cmp.Or(environmentErr, err); err != nil {
		return nil, err
	}
	if s.Project != e.Project || in.Part < 0 || in.Part >= s.Status.Private.Parts {
		return nil, hcp.NotFound(KindSource)
	}
	return kind.Unseal(ctx, n.Store, n.Sealer, s.Meta, partName(in.Part))
}

// addTelemetry drops that of apps which are being deleted.
func (n Node) addTelemetry(ctx context.Context, group string, apps map[string]workload.Telemetry) (none, error) {
	e, err := load[EnvironmentSpec, none](ctx, n.Store, KindEnvironment, group)
	if err != nil {
		return none{}, err
	}
	users, err := appsOn(ctx, n.Store, e.Project, e.Spec.Subnet)
	isKnown := map[string]bool{}
	for _, a := range users {
		isKnown[a.ID] = true
	}
	maps.DeleteFunc(apps, func(id string, _ workload.Telemetry) bool { return !isKnown[id] })
	if err != nil || len(apps) == 0 {
		return none{}, err
	}
	return none{}, n.Telemetry.Add(ctx, string(e.Project), n.Clock.Now(), apps)
}

// queueOf returns a function's queue or inbox, with the function's dead-letter queue unless it has its own.
func (n Node) queueOf(ctx context.Context, group, function, name string) (f Function, q servicebus.Queue, err error) {
	if f, err = load[FunctionSpec, FunctionStatus](ctx, n.Store, KindFunction, function); err != nil {
		return f, q, err
	}
	if f.Status.Environment != group {
		return f, q, hcp.NotFound(KindFunction)
	}
	id := f.Status.Private.Queue
	if name == workload.Inbox {
		id = f.PartID(slotInbox)
	} else if id != f.Spec.Queue {
		return f, q, hcp.Errorf(hcp.CodeConflict, "paused", "its queue waits for an update to succeed")
	}
	q, err = load[servicebus.QueueSpec, servicebus.Status](ctx, n.Store, servicebus.KindQueue, id)
	q.Project = f.Project // The dead-letter queue of an inbox is in the tenant's project.
	if q.Spec.DeadLetterQueue == "" && !q.Spec.FIFO {
		q.Spec.DeadLetterQueue, q.Spec.MaxReceives = f.Spec.DeadLetterQueue, f.Spec.MaxAttempts
	}
	return f, q, err
}

// receive gives out nothing in observe mode, or to gateways that are ahead of a restored store, whose triggers may be outdated.
func (n Node) receive(ctx context.Context, group string, in workload.Receive) (deliveries []workload.Delivery, _ error) {
	f, q, err := n.queueOf(ctx, group, in.Function, in.Queue)
	if err != nil {
		return nil, err
	}
	view, lookErr := servicevms.Look(ctx, n.Store, group, n.Clock.Now())
	isObserving, err := n.IsObserving(ctx)
	if err := cmp.Or(lookErr, err); err != nil {
		return nil, err
	}
	if isObserving || view.IsAhead() || !f.AcceptsReferences() {
		return nil, hcp.Errorf(hcp.CodeConflict, "paused", "they are paused while HCP observes, or has older settings than the gateway")
	}
	const wait, margin = 20, 30
	demand := v1.ReceiveMessages{
		Max:                      min(max(in.Max, 1), 10),
		WaitSeconds:              new(wait),
		VisibilityTimeoutSeconds: new(f.Spec.StartTimeoutSeconds + f.Spec.TimeoutSeconds + margin),
	}
	if q.Spec.FIFO { // A batch can have several messages of one group.
		demand.Max = 1
	}
	messages, err := n.Queues().Poll(ctx, q, demand, func() (servicebus.Queue, error) {
		_, q, err := n.queueOf(ctx, group, in.Function, in.Queue)
		return q, err
	})
	for _, m := range messages {
		deliveries = append(deliveries, workload.Delivery{Receipt: m.Receipt, Invocation: invocationOf(m, in.Queue)})
	}
	return deliveries, err
}

func invocationOf(m v1.Message, queue string) workload.Invocation {
	in := workload.Invocation{Trigger: workload.TriggerQueue, ID: m.ID, Attempt: m.Receives, Body: m.Body, Attributes: map[string]string{}}
	if queue == workload.Inbox {
		in.Trigger = m.Attributes[triggerAttribute].Value
		return in
	}
	for name, attribute := range m.Attributes {
		in.Attributes[name] = attribute.Value
	}
	return in
}

// settle never drops a message of the tenant's own queue, or one that the function has not seen.
func (n Node) settle(ctx context.Context, group string, in workload.Settle) (out workload.Settled, _ error) {
	f, q, err := n.queueOf(ctx, group, in.Function, in.Queue)
	if err != nil {
		return out, err
	}
	isLast := in.HasRun && in.Attempt >= f.Spec.MaxAttempts
	out.IsDropped = !in.IsDone && isLast && in.Queue == workload.Inbox && q.Spec.DeadLetterQueue == ""
	if in.IsDone || out.IsDropped {
		_, err = n.Queues().Ack(ctx, q, []string{in.Receipt})
		return out, err
	}
	const firstPause, maxPause = 2, 300
	pause := min(firstPause<<min(max(in.Attempt-1, 0), 10), maxPause)
	_, err = n.Queues().Extend(ctx, q, v1.ExtendMessages{Receipts: []string{in.Receipt}, VisibilityTimeoutSeconds: pause})
	return out, err
}
