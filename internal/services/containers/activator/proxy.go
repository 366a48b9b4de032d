package activator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"sync"
	"time"
)

// TriggerHeader tells a function that the body is a workload.Invocation. No client can set it.
const TriggerHeader = "Hcp-Trigger"

// ErrNotRun is part of the error of an Invoke that no replica has got.
var ErrNotRun = errors.New("the function has not run")

var errTimeout = errors.New("the replica has not answered in time")

// maxDials bounds how many replicas are tried for one request.
const maxDials = 5

// do calls send with a replica, and again with another one if the first could not be reached.
func (a *App) do(ctx context.Context, send func(context.Context, *Replica) error) error {
	for dials := 1; ; dials++ {
		replica, limits, err := a.acquire(ctx)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrNotRun, err)
		}
		err = a.use(ctx, replica, seconds(limits.TimeoutSeconds), send)
		if _, isUnsent := errors.AsType[dialError](err); !isUnsent || dials == maxDials || ctx.Err() != nil {
			return err
		}
	}
}

func (a *App) use(ctx context.Context, replica *Replica, timeout time.Duration, send func(context.Context, *Replica) error) error {
	defer a.release(replica)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(replica.gone, func() { cancel(nil) })()
	defer a.clock.AfterFunc(timeout, func() {
		a.mu.Lock()
		isFunction := replica.revision.isFunction
		a.mu.Unlock()
		if isFunction { // Nothing else would stop its handler.
			replica.Retire()
		}
		cancel(errTimeout)
	})()
	err := send(ctx, replica)
	if _, isUnsent := errors.AsType[dialError](err); isUnsent && ctx.Err() == nil {
		replica.SetHealthy(false)
	}
	if err != nil && errors.Is(context.Cause(ctx), errTimeout) {
		return errTimeout
	}
	return err
}

// ServeHTTP forwards a request as it is.
func (a *App) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	began, status := a.clock.Mono(), http.StatusBadGateway
	var err error
	defer func() { a.count(began, status >= http.StatusInternalServerError, err) }() // A response that breaks off ends in a panic.
	r.Header.Del(TriggerHeader)
	body := io.NopCloser(r.Body) // Another replica may still need it.
	err = a.do(r.Context(), func(ctx context.Context, replica *Replica) (failure error) {
		attempt := r.WithContext(ctx)
		attempt.Body = body
		(&httputil.ReverseProxy{
			Rewrite:        func(p *httputil.ProxyRequest) { rewrite(p, replica.address) },
			Transport:      replica.transport,
			BufferPool:     buffers{},
			ErrorLog:       silent,
			ErrorHandler:   func(_ http.ResponseWriter, _ *http.Request, err error) { failure = err },
			ModifyResponse: func(response *http.Response) error { status = response.StatusCode; return nil },
		}).ServeHTTP(w, attempt)
		return failure
	})
	switch {
	case err == nil:
	case r.Context().Err() != nil:
		status, err = 0, nil
	case errors.Is(err, errFull):
		w.Header().Set("Retry-After", "1")
		http.Error(w, errFull.Error(), http.StatusTooManyRequests)
	case errors.Is(err, errNoneYet):
		http.Error(w, errNoneYet.Error(), http.StatusServiceUnavailable)
	case errors.Is(err, errTimeout):
		http.Error(w, errTimeout.Error(), http.StatusGatewayTimeout)
	default:
		http.Error(w, "the replica has not sent a valid response", http.StatusBadGateway)
	}
}

// rewrite keeps what a load balancer has said about the client.
func rewrite(p *httputil.ProxyRequest, address string) {
	p.Out.URL.Scheme, p.Out.URL.Host, p.Out.URL.RawQuery = "http", address, p.In.URL.RawQuery
	p.Out.Header["X-Forwarded-For"] = p.In.Header["X-Forwarded-For"]
	p.SetXForwarded()
	for _, name := range []string{"X-Forwarded-Proto", "X-Forwarded-Host", "Forwarded"} {
		if values := p.In.Header[name]; values != nil {
			p.Out.Header[name] = values
		}
	}
}

// Invoke sends a message to a function. It returns nil only after a whole response with a status from 200 to 299.
func (a *App) Invoke(ctx context.Context, trigger string, body []byte) error {
	began := a.clock.Mono()
	err := a.do(ctx, func(ctx context.Context, replica *Replica) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+replica.address+"/", bytes.NewReader(body))
		if err != nil {
			return err
		}
		request.Header = http.Header{TriggerHeader: {trigger}, "Content-Type": {"application/json"}}
		response, err := replica.transport.RoundTrip(request)
		if err != nil {
			return err
		}
		defer func() { _ = response.Body.Close() }()
		if response.StatusCode/100 != 2 {
			return fmt.Errorf("the function has answered with the status %d", response.StatusCode)
		}
		_, err = io.Copy(io.Discard, response.Body)
		return err
	})
	if _, isUnsent := errors.AsType[dialError](err); isUnsent {
		err = fmt.Errorf("%w: %w", ErrNotRun, err)
	}
	a.count(began, err != nil, err)
	return err
}

func (a *App) count(began time.Duration, hasFailed bool, err error) {
	took := a.clock.Mono() - began
	a.mu.Lock()
	defer a.mu.Unlock()
	a.totals.requests++
	a.totals.micros += took.Microseconds()
	if hasFailed {
		a.totals.errors++
	}
	if errors.Is(err, ErrNotRun) {
		a.totals.rejected++
	}
}

// silent drops the proxy's messages, with which clients could flood the member's console.
var silent = log.New(io.Discard, "", 0)

const bufferSize = 16 << 10

var bufferPool = sync.Pool{New: func() any { return new([bufferSize]byte) }}

type buffers struct{}

func (buffers) Get() []byte  { return bufferPool.Get().(*[bufferSize]byte)[:] }
func (buffers) Put(b []byte) { bufferPool.Put((*[bufferSize]byte)(b)) }
