package kind

import (
	"bytes"
	"encoding/json"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/events/eventcatalog"
)

// Event is a type of event that follows from a change of the status.
type Event[T any] struct {
	Type    hcp.EventType
	Summary string                     // a sentence for the event catalog
	When    func(before, after T) bool // is pure.
	// Data returns the event's data, whose JSON names Fields lists for the catalog. It is pure, and optional.
	Data   func(before, after T) hcp.EventData
	Fields []string
	// OnDelete makes it an event of the resource's removal instead. Both arguments are then the last status.
	OnDelete bool
}

// event is an Event without its type parameter.
type event struct {
	eventcatalog.Type
	of       func(before, after json.RawMessage) (data hcp.EventData, isDue bool)
	onDelete bool
}

func (e Event[T]) erase() event {
	of := func(rawBefore, rawAfter json.RawMessage) (data hcp.EventData, isDue bool) {
		var before, after T
		isDue = json.Unmarshal(rawBefore, &before) == nil && json.Unmarshal(rawAfter, &after) == nil && e.When(before, after)
		if isDue && e.Data != nil {
			data = e.Data(before, after)
		}
		return data, isDue
	}
	return event{eventcatalog.Type{Name: e.Type, Description: e.Summary, Fields: e.Fields}, of, e.OnDelete}
}

// AddEvents adds the kind's own events for a change of a resource to the commit.
func (k Kind) AddEvents(w *journal.Writer, before, after resource.Resource) {
	if before.ID == "" {
		return
	}
	isDeleted, hasChanged := after.State == hcp.ResourceDeleted, !bytes.Equal(before.Status, after.Status)
	for _, e := range k.events {
		if e.onDelete && !isDeleted || !e.onDelete && !hasChanged {
			continue
		}
		if data, isDue := e.of(before.Status, after.Status); isDue {
			data.Name = after.Name
			w.AddEvent(SubjectOf(after), e.Name, nil, data)
		}
	}
}

// Events returns the built-in types of events, followed by those that the kinds declare.
func (r Registry) Events() eventcatalog.Catalog {
	all := eventcatalog.Types()
	for _, k := range r {
		add := func(name hcp.EventType, description string, fields []string) {
			if _, isListed := all.Find(name); name != "" && !isListed {
				all = append(all, eventcatalog.Type{Name: name, Description: description, Tenant: k.HasProject(), Fields: fields})
			}
		}
		add(k.Completed, "The create of "+k.Indefinite()+" succeeded.", eventcatalog.JobFields())
		add(k.Failed, "A job of "+k.Indefinite()+" failed.", eventcatalog.JobFields())
		for _, e := range k.events {
			add(e.Name, e.Description, e.Fields)
		}
	}
	return all
}
