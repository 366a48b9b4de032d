package api

import (
	"context"
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/events/eventconsumer"
)

// EventConsumers applies the stored event consumers to the event bus.
type EventConsumers interface {
	// Changed is called after a commit that may have added or removed a consumer.
	Changed(ctx context.Context)
	// Backlog returns nil if the bus does not report the consumer's backlog.
	Backlog(ctx context.Context, id string) *v1.EventBacklog
}

// eventConsumerRoutes are the same for tenants and operators. An operator's call has the zero project.
func eventConsumerRoutes() []Route {
	routes := func(id, path string, scope hcp.Scope, read, write auth.Action, of string) []Route {
		id, path = id+"event_consumers.", path+"/event-consumers"
		one, view := path+"/{event_consumer}", v1.EventConsumer{}
		return []Route{
			{ID: id + "list", Method: "GET", Path: path, Action: read, Scope: scope, CLI: "event consumer list",
				Summary: "List the event bus consumers of " + of, Answer: v1.Page[v1.EventConsumer]{}, handle: (*Server).listEventConsumers},
			{ID: id + "create", Method: "POST", Path: path, Action: write, Scope: scope, Audit: AuditOwn, CLI: "event consumer create",
				Summary: "Create an event bus consumer of " + of + "; its password is shown only once", Status: 201,
				Body: v1.CreateEventConsumer{}, Answer: view,
				handle: func(s *Server, c *call) (answer, error) { return s.createEventConsumer(c, read) }},
			{ID: id + "get", Method: "GET", Path: one, Action: read, Scope: scope, CLI: "event consumer get",
				Summary: "Show an event bus consumer of " + of + " with its backlog", Answer: view, handle: (*Server).getEventConsumer},
			{ID: id + "delete", Method: "DELETE", Path: one, Action: write, Scope: scope, Audit: AuditOwn, CLI: "event consumer delete", Observing: true,
				Summary: "Delete an event bus consumer of " + of + " and revoke its password", handle: (*Server).deleteEventConsumer},
		}
	}
	return append(routes("", tenantPath, hcp.ScopeTenant, auth.EventRead, auth.EventConsumerWrite, "the project"),
		routes("ops.", opsPath, hcp.ScopeOps, auth.OpsEventRead, auth.OpsEventConsumerWrite, "all events")...)
}

func (s *Server) listEventConsumers(c *call) (answer, error) {
	set, err := eventconsumer.Read(c.ctx, s.Store, c.project)
	if err != nil {
		return answer{}, err
	}
	return all(set.Consumers, set.View)
}

func (c *call) eventConsumer(set eventconsumer.Set) (v1.EventConsumer, error) {
	ref, err := c.ref(c.params["event_consumer"], eventconsumer.Kind)
	if err != nil {
		return v1.EventConsumer{}, err
	}
	consumer, err := set.Find(ref)
	return set.View(consumer), err
}

func (s *Server) getEventConsumer(c *call) (answer, error) {
	set, err := eventconsumer.Read(c.ctx, s.Store, c.project)
	if err != nil {
		return answer{}, err
	}
	view, err := c.eventConsumer(set)
	if err != nil {
		return answer{}, err
	}
	if s.EventConsumers != nil {
		view.Backlog = s.EventConsumers.Backlog(c.ctx, view.ID)
	}
	return ok(view)
}

// createEventConsumer also requires the action read, because the password gives access to the events.
func (s *Server) createEventConsumer(c *call, read auth.Action) (answer, error) {
	if !c.grants.Allow(read) {
		return answer{}, hcp.Errorf(hcp.CodeForbidden, "missing_role", "creating an event consumer also requires the action %s", read).
			WithHint("ask an operator for a role that has it")
	}
	var in v1.CreateEventConsumer
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	name, err := cleanName(in.Name)
	if err != nil {
		return answer{}, err
	}
	return s.changeEventConsumers(c, func(set *eventconsumer.Set) (change, error) {
		consumer, password, err := set.Add(eventconsumer.Consumer{ID: s.IDs.New(hcp.IDKindOf(eventconsumer.Kind)), Name: name,
			Types: in.Types, Start: in.Start, CreatedBy: c.identity.Subject, CreatedAt: c.now()})
		view := set.View(consumer)
		shown := view
		shown.Connection = consumer.Connection(s.SubscriberURL, password)
		return change{event: hcp.EventResourceCreated, subject: view.LRN, data: hcp.EventData{Name: name},
			status: http.StatusCreated, body: view, shown: shown}, err
	})
}

func (s *Server) deleteEventConsumer(c *call) (answer, error) {
	return s.changeEventConsumers(c, func(set *eventconsumer.Set) (change, error) {
		view, err := c.eventConsumer(*set)
		set.Remove(view.ID)
		return change{event: hcp.EventResourceDeleted, subject: view.LRN, data: hcp.EventData{Name: view.Name}, status: http.StatusNoContent}, err
	})
}

// changeEventConsumers commits a change to the caller's consumers. It starts again if another request changed them
// first, often enough for a whole set to be created or deleted at once.
func (s *Server) changeEventConsumers(c *call, alter func(*eventconsumer.Set) (change, error)) (answer, error) {
	for try := 0; ; try++ {
		set, err := eventconsumer.Read(c.ctx, s.Store, c.project)
		if err != nil {
			return answer{}, err
		}
		ch, err := alter(&set)
		if err != nil {
			return answer{}, err
		}
		rec, err := set.Record()
		if err != nil {
			return answer{}, err
		}
		ch.records = append(ch.records, rec)
		a, err := s.commit(c, ch)
		if err == nil {
			s.eventConsumersChanged(c)
		}
		if err != errChanged || try == eventconsumer.Max {
			return a, err
		}
	}
}

func (s *Server) eventConsumersChanged(c *call) {
	if s.EventConsumers != nil && !c.isDryRun {
		s.EventConsumers.Changed(c.ctx)
	}
}
