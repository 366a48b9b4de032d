package activator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptrace"
	"net/http/httputil"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

// TriggerHeader tells a function that the body is a workload.Invocation. No client can set it.
const TriggerHeader = "Hcp-Trigger"

// ErrNotRun is part of the error of an Invoke that no replica has got.
var ErrNotRun = errors.New("the function has not run")

var (
	errTimeout = errors.New("the replica has not answered in time")
	errGone    = errors.New("the replica is gone")
)

// maxDials bounds how many replicas are tried for one request.
const maxDials = 5

// do calls send with a replica, and again with another one if no byte has reached the first.
func (a *App) do(ctx context.Context, send func(context.Context, *Replica) error) error {
	var isSent atomic.Bool // The transport itself repeats a GET whose connection breaks, and that dial can fail too.
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { isSent.Store(true) }})
	for dials := 1; ; dials++ {
		replica, limits, err := a.acquire(ctx)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrNotRun, err)
		}
		err = a.use(ctx, replica, seconds(limits.TimeoutSeconds), send)
		if _, hasNoConnection := errors.AsType[dialError](err); !hasNoConnection || isSent.Load() {
			return err
		}
		if dials == maxDials || ctx.Err() != nil {
			return fmt.Errorf("%w: %w", ErrNotRun, err)
		}
	}
}

// use follows a function's handler to its end even if the client has left, because nothing but a new replica stops one.
func (a *App) use(ctx context.Context, replica *Replica, timeout time.Duration, send func(context.Context, *Replica) error) error {
	defer a.release(replica)
	if replica.isFunction {
		ctx = context.WithoutCancel(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(replica.gone, func() { cancel(errGone) })()
	defer a.clock.AfterFunc(timeout, func() {
		if replica.isFunction {
			replica.Retire()
		}
		cancel(errTimeout)
	})()
	err := send(ctx, replica)
	if _, hasNoConnection := errors.AsType[dialError](err); hasNoConnection && ctx.Err() == nil {
		replica.SetHealthy(false)
	}
	if cause := context.Cause(ctx); err != nil && (errors.Is(cause, errTimeout) || errors.Is(cause, errGone)) {
		return cause
	}
	return err
}

// ServeHTTP forwards a request as it is.
func (a *App) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	began, status := a.clock.Mono(), http.StatusBadGateway
	var err error
	defer func() { a.count(began, status >= http.StatusInternalServerError, err) }() // A response that breaks off ends in a panic.
	r.Header.Del(TriggerHeader)
	client := http.NewResponseController(w)
	_ = client.EnableFullDuplex() // Otherwise the start of a response would end the request's body.
	if a.mustWait() {
		readSmallBody(r, client)
	}
	err = a.do(r.Context(), func(ctx context.Context, replica *Replica) (err error) {
		defer interruptAtEnd(ctx, client)()
		status, err = replica.forward(w, r.WithContext(ctx))
		return err
	})
	if err != nil && r.Context().Err() != nil && !errors.Is(err, errTimeout) && !errors.Is(err, errGone) {
		status, err = 0, nil
		panic(http.ErrAbortHandler) // The client has left, or at least closed its side. A return would send it the status 200.
	}
	if err != nil {
		refuse(w, err)
	}
	if r.ContentLength != 0 { // The server cannot take the next request while the transport may read this one.
		_ = client.Flush()
		_ = client.SetReadDeadline(clock.SocketDeadline(context.Background(), 10*time.Second))
		_ = r.Body.Close()
		_ = client.SetReadDeadline(time.Time{})
	}
}

// readSmallBody lets the server notice a client that gives up while its request waits, which it does only after the body.
func readSmallBody(r *http.Request, client *http.ResponseController) {
	const maxBytes = 64 << 10
	if r.ContentLength <= 0 || r.ContentLength > maxBytes || r.Header.Get("Expect") != "" {
		return
	}
	_ = client.SetReadDeadline(clock.SocketDeadline(context.Background(), 30*time.Second))
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	_ = client.SetReadDeadline(time.Time{})
	r.Body = io.NopCloser(bytes.NewReader(body))
}

// interruptAtEnd keeps a client that neither sends nor reads from holding a replica beyond ctx.
func interruptAtEnd(ctx context.Context, client *http.ResponseController) (stop func()) {
	done := make(chan struct{})
	cancel := context.AfterFunc(ctx, func() {
		defer close(done)
		_ = client.SetReadDeadline(clock.SocketDeadline(context.Background(), 0)) // The connection may be closed.
		_ = client.SetWriteDeadline(clock.SocketDeadline(context.Background(), time.Second))
	})
	return func() {
		if !cancel() {
			<-done
		}
	}
}

// forward has written nothing if it returns an error.
func (r *Replica) forward(w http.ResponseWriter, request *http.Request) (status int, failure error) {
	status, request.Body = http.StatusBadGateway, io.NopCloser(request.Body) // Another replica may still need it.
	(&httputil.ReverseProxy{
		Rewrite:      func(p *httputil.ProxyRequest) { rewrite(p, r.address) },
		Transport:    r.transport,
		BufferPool:   buffers{},
		ErrorLog:     silent,
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, err error) { failure = err },
		ModifyResponse: func(response *http.Response) error {
			status, w.Header()["Content-Type"] = response.StatusCode, nil // The server must not guess a type.
			return nil
		},
	}).ServeHTTP(w, request)
	return status, failure
}

func refuse(w http.ResponseWriter, err error) {
	w.Header().Set("Connection", "close")
	switch {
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

// Warm returns nil once a replica is free, and starts one if need be.
func (a *App) Warm(ctx context.Context) error {
	return a.do(ctx, func(context.Context, *Replica) error { return nil })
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
