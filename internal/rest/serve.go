package api

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/gofiber/fiber/v2"
	"github.com/valyala/fasthttp"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/correlate"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/send"
	"github.com/lotuscloud/hcp/persistence"
)

// serve is the one way through: request id, trace, recover, authentication,
// scope, authorisation, rate, parameters, body, idempotency, fair queuing, the handler, the
// audit row, the answer, access log and metrics.
func (s *Server) serve(route *Route) fiber.Handler {
	return func(f *fiber.Ctx) error {
		c := s.begin(f, route)
		ctx, cancel := context.WithTimeout(s.calls, s.timeout(route))
		defer cancel()
		c.ctx = correlate.With(ctx, correlate.IDs{Request: c.requestID, Trace: c.traceID})
		a, err := s.run(c)
		if err != nil {
			a, err = s.settleRefusal(c, err)
		}
		s.finish(c, a, err)
		return nil
	}
}

// begin makes the call's identity; an inbound request id is not believed.
func (s *Server) begin(f *fiber.Ctx, route *Route) *call {
	if f.Context().ConnRequestNum() == 1 {
		s.silent.spoke(f.Context().Conn())
	}
	if s.isDraining() {
		s.drain.isCalled.Store(true)
	}
	path, _, _ := strings.Cut(f.OriginalURL(), "?")
	trace, parent, sampling := correlate.Continue(f.Get("Traceparent"), string(bytes.Join(f.Request().Header.PeekAll("Tracestate"), []byte(","))))
	return &call{s: s, http: f, route: route, started: s.Clock.Now(), arrived: s.Clock.Mono(), requestID: id[hcp.RequestID](s, hcp.KindRequest),
		traceID: trace, parent: parent, sampling: sampling, method: f.Method(), scheme: scheme(f), path: path, source: s.Edge.source(f)}
}

// scheme is how the caller connected, to this node or to a trusted proxy.
func scheme(f *fiber.Ctx) string {
	if f.Protocol() == "https" {
		return "https"
	}
	return "http"
}

func (s *Server) timeout(r *Route) time.Duration {
	switch {
	case r.Upload:
		return s.Limits.Upload
	case r.isBulk():
		return s.Limits.queueWait() + s.Limits.Command
	case r.isReport():
		return reportTimeouts * s.Limits.Command
	case r.Waits:
		return maxWait + s.Limits.Command
	case sendsNotification(r.ID):
		return send.Timeout + s.Limits.Command
	case waitsForProvider(r.ID):
		return s.Limits.ProviderCall + s.Limits.Command
	}
	return s.Limits.Command
}

// waitsForProvider names the routes that call a hypervisor before they respond.
func waitsForProvider(routeID string) bool {
	switch routeID {
	case "ops.clusters.register", "ops.clusters.update", "ops.clusters.credentials", "ops.clusters.probe", "ops.clusters.orphans",
		"ops.clusters.adopt_volume", "ops.clusters.prune_images", "ops.clusters.gpus", "ops.gpu_pools.add", "ops.networks.create",
		"ops.providers.add", "ops.providers.update", "ops.providers.credentials", "ops.providers.check", "ops.vlans.set", "ops.vlans.delete":
		return true
	}
	return false
}

func (s *Server) run(c *call) (a answer, err error) {
	defer func() {
		if p := recover(); p != nil {
			s.Log.Error("request handler panicked", slog.Any("panic", p), slog.String("route", c.route.ID),
				slog.String("request_id", string(c.requestID)), slog.String("stack", string(debug.Stack())))
			err = hcp.Errorf(hcp.CodeInternal, "panic", "an unexpected internal error occurred").WithCause(fmt.Errorf("panic: %v", p))
		}
	}()
	if err := s.admit(c); err != nil {
		return answer{}, err
	}
	if c.route.Mutates() && s.isDraining() {
		return answer{}, refuseDraining()
	}
	if err := c.readQuery(); err != nil {
		return answer{}, cmp.Or(c.limited, err)
	}
	s.noteCall(c)
	if err := c.readBody(); err != nil {
		return answer{}, cmp.Or(c.limited, err)
	}
	if err := c.refuseEmpty(); err != nil {
		return answer{}, cmp.Or(c.limited, err)
	}
	// Without a scope the call is about its token or key, and not about who it is of:
	// what was answered to another one is no answer.
	if c.route.Mutates() && c.route.Scope != "" {
		a, replayed, err := s.replay(c)
		if err != nil || replayed {
			return a, err
		}
		if err := s.refuseObserving(c); err != nil {
			return answer{}, err
		}
	}
	defer c.releaseSlot()
	if err := s.takeSlot(c); err != nil {
		return answer{}, err
	}
	// A request that waited in the socket may be older than a refusal of its key.
	if c.route.Mutates() && c.route.Scope != "" && !c.route.Upload && hasHungUp(c.http.Context().Conn()) {
		return answer{}, callerGone()
	}
	a, err = s.dispatch(c)
	if c.isDryRun {
		a = a.tried()
	}
	return a, s.withDependents(c, err)
}

// finish writes the audit row that the call owes, then the answer.
func (s *Server) finish(c *call, a answer, err error) {
	var e *hcp.Error
	if err != nil {
		e = s.withRestartHint(c, publicError(c, err))
		a = answer{status: e.Code.Entry().Status}
	}
	s.audit(c, a, e)
	s.forgetCall(c)
	if e != nil && e.Code == hcp.CodeNotFound && c.route.Scope == hcp.ScopeTenant {
		s.awaitBeat(c)
	}
	c.headers()
	if e != nil {
		c.writeProblem(e)
	} else if werr := c.write(a); werr != nil {
		e = hcp.AsError(werr)
		c.writeProblem(e)
	}
	c.dropBody()
	s.observe(c, a, e)
}

// beat is what the time to a tenant's "not found" is a multiple of.
const beat = 5 * time.Millisecond

// awaitBeat makes what is somebody else's take as long as what does not exist: the store
// finds the one and not the other, and a patient caller could measure that.
func (s *Server) awaitBeat(c *call) {
	took := max(s.Clock.Now().Sub(c.started), 0)
	s.pause(c.ctx, beat-took%beat)
}

// publicError is what of an error may be told: trouble of the context is that
// HCP did not answer in time, trouble of the store that it is away.
func publicError(c *call, err error) *hcp.Error {
	if _, is := errors.AsType[*hcp.Error](err); !is && (errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)) {
		return hcp.Errorf(hcp.CodeUnavailable, "timeout", "the request timed out").WithCause(err)
	}
	if errors.Is(err, persistence.ErrClosed) || errors.Is(err, persistence.ErrUnknownOutcome) {
		return hcp.Errorf(hcp.CodeUnavailable, "store_unavailable", "the database is unreachable").WithCause(err)
	}
	e := hcp.AsError(err)
	if e.Code.Entry().Status == 0 { // a code of jobs has no place here
		e = hcp.Errorf(hcp.CodeInternal, "unexpected", "an unexpected internal error occurred").WithCause(err)
	}
	return e
}

func (s *Server) observe(c *call, a answer, e *hcp.Error) {
	took := s.Clock.Mono() - c.arrived
	status := a.status
	level := slog.LevelDebug
	if e != nil {
		level = slog.LevelInfo
		if status >= 500 {
			level = slog.LevelError
		}
	}
	s.Metrics(Observation{ID: c.requestID, TraceID: c.traceID, ParentSpan: c.parent, Route: c.route.ID, Method: c.method, Status: status, Err: e,
		Replayed: a.replayed, IsUnnoted: c.isUnnoted, Began: c.started, Duration: took,
		Sampling: c.sampling, Scheme: c.scheme, Path: c.path, PathTemplate: c.route.Path, Source: c.source})
	if !s.Log.Enabled(context.Background(), level) {
		return
	}
	attrs := []slog.Attr{slog.String("route", c.route.ID), slog.String("method", c.method), slog.Int("status", status),
		slog.Duration("took", took), slog.String("actor", c.identity.Subject), slog.String("source", c.source),
		slog.String("request_id", string(c.requestID)), slog.String("trace_id", c.traceID)}
	if e != nil {
		attrs = append(attrs, slog.String("code", string(e.Code)), slog.String("reason", e.Reason))
		if e.Err != nil {
			attrs = append(attrs, slog.String("cause", e.Err.Error()))
		}
	}
	s.Log.LogAttrs(context.Background(), level, "request", attrs...)
}

// knownMethods answers a method that HTTP does not have as we answer all else; fiber
// has a text of its own for it.
func (s *Server) knownMethods(next fasthttp.RequestHandler) fasthttp.RequestHandler {
	return func(ctx *fasthttp.RequestCtx) {
		if slices.Contains(fiber.DefaultMethods, string(ctx.Method())) {
			next(ctx)
			return
		}
		f := s.app.AcquireCtx(ctx)
		defer s.app.ReleaseCtx(f)
		_ = s.fiberError(f, fiber.ErrMethodNotAllowed) // it answers, and returns none
	}
}

// hangUp ends a connection that sent no whole request in time, or broke: nobody there
// waits for an answer, and anybody can make any number of them.
func (s *Server) hangUp(f *fiber.Ctx, why error) error {
	s.Log.Debug("connection closed before the request was received", "source", s.Edge.source(f), "why", why)
	f.Context().Conn().Close()
	return nil
}

// fiberError answers what reached no handler: an unknown path, another method, a
// request that is not HTTP as we take it.
func (s *Server) fiberError(f *fiber.Ctx, err error) error {
	// A gateway gets a response to a slow request, because it counts a closed connection as a failure of the node.
	if errors.Is(err, fiber.ErrBadGateway) || errors.Is(err, fiber.ErrRequestTimeout) && !s.Edge.isFromProxy(f) {
		return s.hangUp(f, err)
	}
	c := s.begin(f, &Route{ID: ""})
	e, isMalformed := hcp.AsError(err), false
	if fe, is := errors.AsType[*fiber.Error](err); is {
		isMalformed = fe.Code == fiber.StatusRequestHeaderFieldsTooLarge || fe.Code == fiber.StatusBadRequest || fe.Code == fiber.StatusRequestTimeout
		switch fe.Code {
		case fiber.StatusRequestTimeout:
			e = hcp.Errorf(hcp.CodeInvalidRequest, "body_cut", "the request did not arrive within %s", s.Limits.Read).
				WithHint("check the network connection and resend the request")
		case fiber.StatusNotFound:
			e = hcp.Errorf(hcp.CodeNotFound, "no_route", "no such path").WithHint("see " + c.link("/openapi.json") + " for the available paths")
		case fiber.StatusMethodNotAllowed:
			e = hcp.Errorf(hcp.CodeMethodNotAllowed, "method_not_allowed", "this path does not support the request method")
		case fiber.StatusRequestHeaderFieldsTooLarge:
			e = hcp.Errorf(hcp.CodeInvalidRequest, "headers_too_large", "the request line and headers are too long").
				WithHint("the limit is 32 KiB; if the token is the cause, have the identity provider put fewer groups in it")
		case fiber.StatusRequestEntityTooLarge:
			e = hcp.Errorf(hcp.CodePayloadTooLarge, "body_too_large", "the body is too large")
		case fiber.StatusBadRequest:
			e = hcp.Errorf(hcp.CodeInvalidRequest, "bad_http", "the request is not valid HTTP")
		}
	}
	ctx, cancel := context.WithTimeout(s.calls, s.Limits.Command)
	defer cancel()
	c.ctx = ctx
	c.headers()
	c.writeProblem(e)
	s.observe(c, answer{status: e.Code.Entry().Status}, e)
	if isMalformed {
		c.respondAndClose()
	} else {
		c.dropBody()
	}
	return nil
}
