package api

import (
	"context"
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify"
	"github.com/lotuscloud/hcp/persistence"
)

// subscriptionRoutes returns the routes that subscriptions have in addition to those of every kind.
func subscriptionRoutes(registry kind.Registry) []Route {
	k, isRegistered := registry.Named(subscriptions.Name)
	if !isRegistered {
		return nil
	}
	route := func(id, method, path string, action auth.Action, cli, summary string, out any, handle func(*Server, *call, resource.Resource) (answer, error)) Route {
		r := Route{ID: "subscriptions." + id, Method: method, Path: tenantPath + "/subscriptions/{subscription}" + path, Action: action,
			Scope: hcp.ScopeTenant, CLI: "subscription " + cli, Summary: summary, Answer: out, noun: k.Noun,
			handle: func(s *Server, c *call) (answer, error) {
				found, err := collection{k}.find(s, c)
				if err != nil {
					return answer{}, err
				}
				return handle(s, c, found)
			}}
		if r.Mutates() {
			r.Audit = AuditOwn
		}
		return r
	}
	list := route("deliveries", "GET", "/deliveries", auth.SubscriptionReadDeliveries, "deliveries",
		"List the deliveries of a subscription, newest first", v1.Page[v1.Delivery]{}, (*Server).listDeliveries)
	list.Query = pageParams(Param{Name: "state", Type: "string", Enum: words(v1.DeliveryStates())})
	secret := route("secret", "GET", "/secret", auth.SubscriptionReadSecret, "secret",
		"Show the secret that signs a subscription's webhooks", v1.SubscriptionSecret{}, (*Server).subscriptionSecret)
	secret.Audit = AuditRead
	rotate := route("rotate_secret", "POST", "/rotate-secret", auth.SubscriptionRotateSecret, "rotate-secret",
		"Replace the secret that signs a subscription's webhooks", v1.SubscriptionSecret{}, (*Server).rotateSubscriptionSecret)
	rotate.Body, rotate.BodyOptional = v1.RotateSubscriptionSecret{}, true
	return []Route{
		route("status", "GET", "/status", auth.Action(k.Action("read")), "status",
			"Show whether a subscription's notifications are being delivered", v1.SubscriptionStatus{}, (*Server).subscriptionStatus),
		route("resume", "POST", "/resume", auth.SubscriptionResume, "resume",
			"Resume a suspended or failing subscription now", v1.SubscriptionStatus{}, (*Server).resumeSubscription),
		route("test", "POST", "/test", auth.SubscriptionTest, "test",
			"Send a test notification and respond with the result", v1.Delivery{}, (*Server).testSubscription),
		list,
		route("delivery", "GET", "/deliveries/{delivery}", auth.SubscriptionReadDeliveries, "delivery",
			"Show a delivery with its attempts and its event", v1.Delivery{}, (*Server).getDelivery),
		route("redeliver", "POST", "/deliveries/{delivery}/redeliver", auth.SubscriptionRedeliver, "redeliver",
			"Send a notification again and respond with the result", v1.Delivery{}, (*Server).redeliver),
		secret, rotate,
	}
}

// sendsNotification names the routes that wait for a receiver before they respond.
func sendsNotification(routeID string) bool {
	return routeID == "subscriptions.test" || routeID == "subscriptions.redeliver"
}

func (s *Server) useNotifier() {
	if s.Notifier == nil {
		s.Notifier = notify.New(notify.Deps{Store: s.Store, Key: auth.WebhookKey(s.Store, s.Sealer), Clock: s.Clock, IDs: s.IDs, Log: s.Log})
	}
}

func okOrError[T any](body T, err error) (answer, error) {
	if err != nil {
		return answer{}, err
	}
	return ok(body)
}

func (s *Server) subscriptionStatus(c *call, r resource.Resource) (answer, error) {
	return okOrError(s.Notifier.Status(c.ctx, r))
}

func (s *Server) subscriptionSecret(c *call, r resource.Resource) (answer, error) {
	return okOrError(s.Notifier.Secret(c.ctx, r))
}

func (s *Server) getDelivery(c *call, r resource.Resource) (answer, error) {
	return okOrError(s.Notifier.Delivery(c.ctx, r.ID, c.params["delivery"]))
}

func (s *Server) listDeliveries(c *call, r resource.Resource) (answer, error) {
	filter := r.ID + c.filter()
	page, err := c.page(filter)
	if err != nil {
		return answer{}, err
	}
	rows, err := s.Notifier.Deliveries(c.ctx, r.ID, v1.DeliveryState(c.word("state")), page)
	if err != nil {
		return answer{}, err
	}
	return paged(c, filter, rows, page.Limit, func(d v1.Delivery) persistence.Position {
		return persistence.Position{CreatedAt: d.CreatedAt, ID: d.ID}
	}, func(d v1.Delivery) v1.Delivery { return d })
}

// subscriptionChange is refused if the subscription is deleted first, so that it leaves nothing behind.
func subscriptionChange(r resource.Resource, body any) change {
	return change{subject: r.LRN(), status: http.StatusOK, body: body,
		needs: []persistence.Reference{{Kind: persistence.RecordResource, ID: r.ID}}}
}

// withRecords also announces the change, unless there is none.
func (ch change) withRecords(r resource.Resource, records []persistence.RecordChange, reason string) change {
	if ch.records = records; len(records) > 0 {
		ch.event, ch.data = hcp.EventResourceUpdated, hcp.EventData{Name: r.Name, Reason: reason}.WithLabels(r.Labels)
	}
	return ch
}

func (s *Server) resumeSubscription(c *call, r resource.Resource) (answer, error) {
	status, records, err := s.Notifier.Resume(c.ctx, r)
	if err != nil {
		return answer{}, err
	}
	return s.commit(c, subscriptionChange(r, status).withRecords(r, records, "resumed"))
}

func (s *Server) rotateSubscriptionSecret(c *call, r resource.Resource) (answer, error) {
	var in v1.RotateSubscriptionSecret
	if c.body != nil {
		if err := c.decode(&in); err != nil {
			return answer{}, err
		}
	}
	secret, records, err := s.Notifier.RotateSecret(c.ctx, r, in)
	if err != nil {
		return answer{}, err
	}
	ch := subscriptionChange(r, v1.SubscriptionSecret{PreviousExpiresAt: secret.PreviousExpiresAt})
	ch.shown = secret
	return s.commit(c, ch.withRecords(r, records, "secret_rotated"))
}

func (s *Server) testSubscription(c *call, r resource.Resource) (answer, error) {
	return s.sendNotification(c, r, func(ctx context.Context) (notify.Sent, error) {
		return s.Notifier.Test(ctx, r, c.hcpCall(), c.isDryRun)
	})
}

func (s *Server) redeliver(c *call, r resource.Resource) (answer, error) {
	return s.sendNotification(c, r, func(ctx context.Context) (notify.Sent, error) {
		return s.Notifier.Redeliver(ctx, r, c.params["delivery"], c.isDryRun)
	})
}

func (s *Server) sendNotification(c *call, r resource.Resource, send func(context.Context) (notify.Sent, error)) (answer, error) {
	sent, err := send(c.ctx)
	if err != nil {
		return answer{}, err
	}
	ch := subscriptionChange(r, sent.Delivery)
	ch.deliveries = sent.Change
	return s.commit(c, ch)
}
