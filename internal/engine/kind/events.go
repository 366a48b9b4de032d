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
}

func (e Event[T]) erase() Event[json.RawMessage] {
	return Event[json.RawMessage]{e.Type, e.Summary, func(rawBefore, rawAfter json.RawMessage) bool {
		var before, after T
		return json.Unmarshal(rawBefore, &before) == nil && json.Unmarshal(rawAfter, &after) == nil && e.When(before, after)
	}}
}

// AddEvents adds the kind's own events for a change of a resource to the commit.
func (k Kind) AddEvents(w *journal.Writer, before, after resource.Resource) {
	if before.ID == "" || bytes.Equal(before.Status, after.Status) {
		return
	}
	for _, e := range k.events {
		if e.When(before.Status, after.Status) {
			w.AddEvent(SubjectOf(after), e.Type, nil, hcp.EventData{Name: after.Name})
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
			add(e.Type, e.Summary, nil)
		}
	}
	return all
}
