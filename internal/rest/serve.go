package rest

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
	"github.com/lotuscloud/hcp/persistence"
)

// serve is the one way through: request id, trace, recover, authentication,
// scope, authorisation, rate, parameters, body, idempotency, fair queuing, the handler, the
// audit row, the answer, access log and metrics.
func (s *Server) serve(route *Route) fiber.Handler {
	return func(f *fiber.Ctx) error {
		c := s.begin(f, route)
		ctx, cancel := context.WithTimeout(s.Calls, s.timeout(route))
		defer cancel()
		c.Ctx = correlate.With(ctx, correlate.IDs{Request: c.RequestID, Trace: c.TraceID})
		a, err := s.run(c)
		if err != nil {
			a, err = s.settleRefusal(c, err)
		}
		s.finish(c, a, err)
		return nil
	}
}

// begin makes the call's identity; an inbound request id is not believed.
func (s *Server) begin(f *fiber.Ctx, route *Route) *Call {
	if f.Context().ConnRequestNum() == 1 {
		s.silent.spoke(f.Context().Conn())
	}
	if s.IsDraining() {
		s.drain.isCalled.Store(true)
	}
	path, _, _ := strings.Cut(f.OriginalURL(), "?")
	trace, parent, sampling := correlate.Continue(f.Get("Traceparent"), string(bytes.Join(f.Request().Header.PeekAll("Tracestate"), []byte(","))))
	return &Call{
		Server:    s,
		HTTP:      f,
		Route:     route,
		started:   s.Clock.Now(),
		arrived:   s.Clock.Mono(),
		RequestID: NewID[hcp.RequestID](s, hcp.KindRequest),
		TraceID:   trace,
		parent:    parent,
		sampling:  sampling,
		method:    f.Method(),
		scheme:    scheme(f),
		Path:      path,
		Source:    s.Edge.source(f),
	}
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
	case r.IsReport:
		return reportTimeouts * s.Limits.Command
	case r.Waits:
		return MaxWait + s.Limits.Command
	case r.WaitsForProvider, waitsForProvider(r.ID):
		return s.Limits.ProviderCall + s.Limits.Command
	}
	return r.ExtraTime + s.Limits.Command
}

// waitsForProvider names the core routes that call a hypervisor before they respond.
func waitsForProvider(routeID string) bool {
	switch routeID {
	case "ops.clusters.register", "ops.clusters.update", "ops.clusters.credentials", "ops.clusters.probe", "ops.clusters.orphans",
		"ops.clusters.prune_images", "ops.clusters.gpus", "ops.gpu_pools.add":
		return true
	}
	return false
}

func (s *Server) run(c *Call) (a Answer, err error) {
	defer func() {
		if p := recover(); p != nil {
			s.Log.Error("request handler panicked", slog.Any("panic", p), slog.String("route", c.Route.ID),
				slog.String("request_id", string(c.RequestID)), slog.String("stack", string(debug.Stack())))
			err = hcp.Errorf(hcp.CodeInternal, "panic", "an unexpected internal error occurred").WithCause(fmt.Errorf("panic: %v", p))
		}
	}()
	c.noteDryRun()
	if err := s.admit(c); err != nil {
		return Answer{}, err
	}
	if c.Route.Mutates() && s.IsDraining() {
		return Answer{}, RefuseDraining()
	}
	if err := c.readQuery(); err != nil {
		return Answer{}, cmp.Or(c.Limited, err)
	}
	s.noteCall(c)
	if err := c.readBody(); err != nil {
		return Answer{}, cmp.Or(c.Limited, err)
	}
	if err := c.refuseEmpty(); err != nil {
		return Answer{}, cmp.Or(c.Limited, err)
	}
	// Without a scope the call is about its token or key, and not about who it is of:
	// what was answered to another one is no answer.
	if c.Route.Mutates() && c.Route.Scope != "" {
		a, replayed, err := s.replay(c)
		if err != nil || replayed {
			return a, err
		}
		if err := s.refuseObserving(c); err != nil {
			return Answer{}, err
		}
	}
	defer c.releaseSlot()
	if err := s.takeSlot(c); err != nil {
		return Answer{}, err
	}
	// A request that waited in the socket may be older than a refusal of its key.
	if c.Route.Mutates() && c.Route.Scope != "" && !c.Route.Upload && hasHungUp(c.HTTP.Context().Conn()) {
		return Answer{}, callerGone()
	}
	a, err = s.dispatch(c)
	if c.IsDryRun {
		a = a.tried()
	}
	return a, s.withDependents(c, err)
}

// finish writes the audit row that the call owes, then the answer.
func (s *Server) finish(c *Call, a Answer, err error) {
	var e *hcp.Error
	if err == nil && c.Route.RevealsSecrets {
		err = s.auditDisclosure(c, a)
	}
	if err != nil {
		e = s.withRestartHint(c, PublicError(c, err))
		a = Answer{Status: e.Code.Entry().Status}
		s.failures.Note(c.Source, e, c.Now())
	}
	s.audit(c, a, e)
	s.forgetCall(c)
	if e != nil && e.Code == hcp.CodeNotFound && c.Route.Scope == hcp.ScopeTenant {
		s.awaitBeat(c)
	}
	c.headers()
	if e != nil && c.Route.fail != nil {
		c.Route.fail(c, e)
	} else if e != nil {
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
func (s *Server) awaitBeat(c *Call) {
	took := max(s.Clock.Now().Sub(c.started), 0)
	s.Pause(c.Ctx, beat-took%beat)
}

// PublicError is what of an error may be told: trouble of the context is that
// HCP did not answer in time, trouble of the store that it is away.
func PublicError(c *Call, err error) *hcp.Error {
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

func (s *Server) observe(c *Call, a Answer, e *hcp.Error) {
	took := s.Clock.Mono() - c.arrived
	status := a.Status
	level := slog.LevelDebug
	if e != nil {
		level = slog.LevelInfo
		if status >= 500 {
			level = slog.LevelError
		}
	}
	s.Metrics(Observation{
		ID:           c.RequestID,
		TraceID:      c.TraceID,
		ParentSpan:   c.parent,
		Route:        c.Route.ID,
		Method:       c.method,
		Status:       status,
		Err:          e,
		Replayed:     a.Replayed,
		IsUnnoted:    c.isUnnoted,
		Began:        c.started,
		Duration:     took,
		Sampling:     c.sampling,
		Scheme:       c.scheme,
		Path:         c.Path,
		PathTemplate: c.Route.Path,
		Source:       c.Source,
	})
	if !s.Log.Enabled(context.Background(), level) {
		return
	}
	attrs := []slog.Attr{slog.String("route", c.Route.ID), slog.String("method", c.method), slog.Int("status", status),
		slog.Duration("took", took), slog.String("actor", c.Identity.Subject), slog.String("source", c.Source),
		slog.String("request_id", string(c.RequestID)), slog.String("trace_id", c.TraceID)}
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
	ctx, cancel := context.WithTimeout(s.Calls, s.Limits.Command)
	defer cancel()
	c.Ctx = ctx
	c.headers()
	c.writeProblem(e)
	s.observe(c, Answer{Status: e.Code.Entry().Status}, e)
	if isMalformed {
		c.respondAndClose()
	} else {
		c.dropBody()
	}
	return nil
}

// withRestartHint replaces the advice to retry when only a restart makes the store accept writes.
func (s *Server) withRestartHint(c *Call, e *hcp.Error) *hcp.Error {
	if e.Code != hcp.CodeUnavailable || !c.Route.Mutates() || persistence.NeedsRestart(s.Store) == nil {
		return e
	}
	return hcp.Errorf(hcp.CodeUnavailable, "store_broken", "the database had a disk error and rejects writes until hcpd is restarted").
		WithHint("ask the operator to restart hcpd, then retry with the same Idempotency-Key").WithCause(e)
}

const (
	// MaxWait is the longest timeout that /wait accepts.
	MaxWait = 60 * time.Second
	// maxHold is the longest that /wait holds a request. Gateways commonly time out after 60 seconds.
	maxHold = 55 * time.Second
)

// reportTimeouts is the timeout of a usage report, as a multiple of that of other requests.
const reportTimeouts = 6
