package observability

import "time"

// EventBus is the state of the event bus.
type EventBus struct {
	IsUp bool
	Lag  *EventBusLag // nil if it is unknown
}

// EventBusLag describes the events that the stream does not have yet.
type EventBusLag struct {
	Events int64
	Age    time.Duration
}

func (r *reader) eventBus(say say) {
	if r.EventBus == nil {
		return
	}
	bus := r.EventBus()
	if bus == nil {
		return
	}
	say("hcp_event_bus_up", one(bus.IsUp))
	if bus.Lag != nil {
		say("hcp_event_bus_lag_events", float64(bus.Lag.Events))
		say("hcp_event_bus_lag_seconds", bus.Lag.Age.Seconds())
	}
}
