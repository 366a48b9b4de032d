package events

import (
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/events/eventconsumer"
	"github.com/lotuscloud/hcp/internal/rest"
)

// eventConsumerRoutes are the same for tenants and operators. An operator's call has the zero project.
func eventConsumerRoutes() []rest.Route {
	routes := func(id, path string, scope hcp.Scope, read, write auth.Action, of string) []rest.Route {
		id, path = id+"event_consumers.", path+"/event-consumers"
		one, view := path+"/{event_consumer}", v1.EventConsumer{}
		return []rest.Route{
			{
				ID:      id + "list",
				Method:  "GET",
				Path:    path,
				Action:  read,
				Scope:   scope,
				CLI:     "event consumer list",
				Summary: "List the event bus consumers of " + of,
				Answer:  v1.Page[v1.EventConsumer]{},
				Handle:  listEventConsumers,
			},
			{
				ID:      id + "create",
				Method:  "POST",
				Path:    path,
				Action:  write,
				Scope:   scope,
				Audit:   rest.AuditOwn,
				CLI:     "event consumer create",
				Summary: "Create an event bus consumer of " + of + "; its password is shown only once",
				Status:  201,
				Body:    v1.CreateEventConsumer{},
				Answer:  view,
				Handle:  func(s *rest.Server, c *rest.Call) (rest.Answer, error) { return createEventConsumer(s, c, read) },
			},
			{
				ID:      id + "get",
				Method:  "GET",
				Path:    one,
				Action:  read,
				Scope:   scope,
				CLI:     "event consumer get",
				Summary: "Show an event bus consumer of " + of + " with its backlog",
				Answer:  view,
				Handle:  getEventConsumer,
			},
			{
				ID:        id + "delete",
				Method:    "DELETE",
				Path:      one,
				Action:    write,
				Scope:     scope,
				Audit:     rest.AuditOwn,
				CLI:       "event consumer delete",
				Observing: true,
				Summary:   "Delete an event bus consumer of " + of + " and revoke its password",
				Handle:    deleteEventConsumer,
			},
		}
	}
	return append(routes("", rest.TenantPath, hcp.ScopeTenant, auth.EventRead, auth.EventConsumerWrite, "the project"),
		routes("ops.", rest.OpsPath, hcp.ScopeOps, auth.OpsEventRead, auth.OpsEventConsumerWrite, "all events")...)
}

func listEventConsumers(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	set, err := eventconsumer.Read(c.Ctx, s.Store, c.Project)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(set.Consumers, set.View)
}

func eventConsumer(c *rest.Call, set eventconsumer.Set) (v1.EventConsumer, error) {
	ref, err := c.Ref(c.Params["event_consumer"], eventconsumer.Kind)
	if err != nil {
		return v1.EventConsumer{}, err
	}
	consumer, err := set.Find(ref)
	return set.View(consumer), err
}

func getEventConsumer(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	set, err := eventconsumer.Read(c.Ctx, s.Store, c.Project)
	if err != nil {
		return rest.Answer{}, err
	}
	view, err := eventConsumer(c, set)
	if err != nil {
		return rest.Answer{}, err
	}
	if s.EventConsumers != nil {
		view.Backlog = s.EventConsumers.Backlog(c.Ctx, view.ID)
	}
	return rest.OK(view)
}

// createEventConsumer also requires the action read, because the password gives access to the events.
func createEventConsumer(s *rest.Server, c *rest.Call, read auth.Action) (rest.Answer, error) {
	if !c.Grants.Allow(read) {
		return rest.Answer{}, hcp.Errorf(hcp.CodeForbidden, "missing_role", "creating an event consumer also requires the action %s", read).
			WithHint("ask an operator for a role that has it")
	}
	var in v1.CreateEventConsumer
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if slices.ContainsFunc(in.Types, hcp.EventType.IsCustom) {
		if err := requireCustomEvents(s, c); err != nil {
			return rest.Answer{}, err
		}
	}
	name, err := rest.CleanName(in.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	return changeEventConsumers(s, c, func(set *eventconsumer.Set) (rest.Change, error) {
		consumer, password, err := set.Add(eventconsumer.Consumer{ID: s.IDs.New(hcp.IDKindOf(eventconsumer.Kind)), Name: name,
			Types: in.Types, Start: in.Start, CreatedBy: c.Identity.Subject, CreatedAt: c.Now()}, s.Kinds.Events())
		view := set.View(consumer)
		shown := view
		shown.Connection = consumer.Connection(s.SubscriberURL, password)
		return rest.Change{Event: hcp.EventResourceCreated, Subject: view.LRN, Data: hcp.EventData{Name: name},
			Status: http.StatusCreated, Body: view, Shown: shown}, err
	})
}

func deleteEventConsumer(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	return changeEventConsumers(s, c, func(set *eventconsumer.Set) (rest.Change, error) {
		view, err := eventConsumer(c, *set)
		set.Remove(view.ID)
		return rest.Change{
			Event:   hcp.EventResourceDeleted,
			Subject: view.LRN,
			Data:    hcp.EventData{Name: view.Name},
			Status:  http.StatusNoContent,
		}, err
	})
}

// changeEventConsumers commits a change to the caller's consumers, which are all in one record.
func changeEventConsumers(s *rest.Server, c *rest.Call, alter func(*eventconsumer.Set) (rest.Change, error)) (rest.Answer, error) {
	set, err := eventconsumer.Read(c.Ctx, s.Store, c.Project)
	if err != nil {
		return rest.Answer{}, err
	}
	ch, err := alter(&set)
	if err != nil {
		return rest.Answer{}, err
	}
	rec, err := set.Record()
	if err != nil {
		return rest.Answer{}, err
	}
	c.SharesRecord = true
	ch.Records = append(ch.Records, rec)
	a, err := s.Commit(c, ch)
	if err == nil {
		s.EventConsumersChanged(c)
	}
	return a, err
}
