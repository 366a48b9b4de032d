package observability

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v5"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"google.golang.org/protobuf/proto"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"

	"github.com/lotuscloud/hcp/internal/clock"
)

const (
	protobufType = "application/x-protobuf"
	jsonType     = "application/json"

	maxExportBytes   = 64 << 20 // before compression
	maxResponseBytes = 4 << 20

	firstRetryAfter = 5 * time.Second
	maxRetryPause   = 30 * time.Second
	retryFor        = time.Minute // OTEL_BSP_EXPORT_TIMEOUT usually ends an export sooner.
)

// collectorClient sends spans to a collector over OTLP/HTTP. It stands in for otlptracehttp, which links all of gRPC.
type collectorClient struct {
	settings collectorSettings
	http     *http.Client
	clock    clock.Clock
}

func newCollectorClient(settings collectorSettings) *collectorClient {
	transport := &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: 30 * time.Second}).DialContext,
		TLSClientConfig:     settings.tls,
		TLSHandshakeTimeout: 10 * time.Second,
		IdleConnTimeout:     90 * time.Second,
		ForceAttemptHTTP2:   true,
	}
	return &collectorClient{
		settings: settings,
		http:     &http.Client{Transport: transport, Timeout: settings.timeout},
		clock:    clock.Real(),
	}
}

// Start refuses to send in plain text what the operator meant to protect with certificates.
func (c *collectorClient) Start(context.Context) error {
	if c.settings.tls != nil && strings.HasPrefix(c.settings.url, "http:") {
		return errors.New("insecure HTTP endpoint cannot use TLS client configuration")
	}
	return nil
}

// Stop has no export to interrupt, because the batch processor calls it after the last one.
func (c *collectorClient) Stop(context.Context) error {
	c.http.CloseIdleConnections()
	return nil
}

// UploadTraces sends one batch, and retries the failures that OTLP defines as temporary.
func (c *collectorClient) UploadTraces(ctx context.Context, batch []*tracepb.ResourceSpans) error {
	body, err := c.encode(batch)
	if err != nil {
		return err
	}
	pauses := backoff.NewExponentialBackOff()
	pauses.InitialInterval = firstRetryAfter
	pauses.MaxInterval = maxRetryPause
	began := c.clock.Mono()
	for {
		err := c.post(ctx, body)
		temporary, ok := errors.AsType[temporaryError](err)
		if !ok {
			return err
		}
		if temporary.retryAfter > retryFor-(c.clock.Mono()-began) {
			return fmt.Errorf("the time for retries is over: %w", err)
		}
		if stopped := c.wait(ctx, max(temporary.retryAfter, pauses.NextBackOff())); stopped != nil {
			return fmt.Errorf("%w: %w", stopped, err)
		}
	}
}

func (c *collectorClient) wait(ctx context.Context, pause time.Duration) error {
	over := make(chan struct{})
	stop := c.clock.AfterFunc(pause, func() { close(over) })
	defer stop()
	select {
	case <-over:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// encode relies on TracesData having the same fields as ExportTraceServiceRequest, whose package imports gRPC.
func (c *collectorClient) encode(batch []*tracepb.ResourceSpans) ([]byte, error) {
	marshal := proto.Marshal
	if c.settings.useJSON {
		marshal = otlpJSON
	}
	body, err := marshal(&tracepb.TracesData{ResourceSpans: batch})
	switch {
	case err != nil:
		return nil, err
	case len(body) > maxExportBytes:
		return nil, fmt.Errorf("request body too large: exceeded %d bytes", maxExportBytes)
	case !c.settings.useGzip:
		return body, nil
	}
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, err = w.Write(body)
	err = errors.Join(err, w.Close())
	return compressed.Bytes(), err
}

// temporaryError is the failure of an attempt that may be repeated.
type temporaryError struct {
	error
	retryAfter time.Duration // the least pause that the collector asks for
}

// post makes one attempt.
func (c *collectorClient) post(ctx context.Context, body []byte) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.settings.url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("User-Agent", "OTel OTLP Exporter Go/"+otlptrace.Version())
	for name := range c.settings.headers {
		request.Header.Set(name, c.settings.headers.Get(name))
	}
	request.Header.Set("Content-Type", protobufType)
	if c.settings.useJSON {
		request.Header.Set("Content-Type", jsonType)
	}
	if c.settings.useGzip {
		request.Header.Set("Content-Encoding", "gzip")
	}
	response, err := c.http.Do(request)
	if failure, ok := err.(interface{ Temporary() bool }); ok && failure.Temporary() {
		return temporaryError{error: err}
	}
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	return c.result(response)
}

// result returns nil if the collector accepted every span.
func (c *collectorClient) result(response *http.Response) error {
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes+1))
	switch {
	case err != nil:
		return err
	case len(body) > maxResponseBytes:
		return fmt.Errorf("response body too large: exceeded %d bytes", maxResponseBytes)
	case response.StatusCode/100 == 2:
		return checkPartialSuccess(response.Header.Get("Content-Type"), body)
	}
	text := cmp.Or(strings.TrimSpace(string(body)), "(empty)")
	// The URL is left out, because its path may contain a token.
	err = fmt.Errorf("failed to send to the collector: %s (body: %s)", response.Status, text)
	switch response.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return temporaryError{error: err, retryAfter: c.retryAfter(response.Header.Get("Retry-After"))}
	}
	return err
}

// retryAfter reads a number of seconds or a date, and returns 0 for anything else.
func (c *collectorClient) retryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second
	}
	if date, err := http.ParseTime(header); err == nil {
		return max(0, date.Sub(c.clock.Now()))
	}
	return 0
}
