// Package kubeapi is a small client of the Kubernetes API. Callers bring their own paths and structs. It never follows a
// redirect or uses a proxy. Start reading at Client.
package kubeapi

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"time"
)

const (
	// Apply is the method of a server-side apply, which takes its fields over from other managers.
	Apply = "APPLY"

	requestTimeout = 30 * time.Second
	maxObjectBytes = 4 << 20
)

// Client talks to one API server. It is safe for concurrent use.
type Client struct {
	server    string
	transport *http.Transport
}

// New returns a client of a server such as https://127.0.0.1:6443. dial may be nil.
func New(server string, config *tls.Config, dial func(ctx context.Context, network, address string) (net.Conn, error)) *Client {
	return &Client{server: server, transport: &http.Transport{
		DialContext:         dial,
		TLSClientConfig:     config.Clone(),
		TLSHandshakeTimeout: 10 * time.Second,
		IdleConnTimeout:     time.Minute,
		DisableCompression:  true,
		ForceAttemptHTTP2:   true,
		// Pings end a connection to a member that has lost the virtual IP.
		HTTP2: &http.HTTP2Config{SendPingTimeout: 10 * time.Second, PingTimeout: 10 * time.Second},
	}}
}

// Close ends the idle connections. The client remains usable.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// Error is a refusal by the API server.
type Error struct {
	Code    int
	Message string
}

func (e *Error) Error() string { return e.Message }

// Code returns the HTTP status of an Error, and otherwise zero.
func Code(err error) int {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal.Code
	}
	return 0
}

// Get reads one object.
func (c *Client) Get(ctx context.Context, path string, out any) error {
	return c.Do(ctx, http.MethodGet, path, nil, out)
}

// Do sends in and decodes the answer into out. Both may be nil. A PATCH is a JSON merge patch.
func (c *Client) Do(ctx context.Context, method, path string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	body, err := c.open(ctx, method, path, "application/json", in)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	if out == nil {
		return nil
	}
	return json.NewDecoder(io.LimitReader(body, maxObjectBytes)).Decode(out)
}

func (c *Client) open(ctx context.Context, method, path, accept string, in any) (io.ReadCloser, error) {
	var body bytes.Buffer
	if in != nil {
		if err := json.NewEncoder(&body).Encode(in); err != nil {
			return nil, err
		}
	}
	contentType := "application/json"
	switch method {
	case http.MethodPatch:
		contentType = "application/merge-patch+json"
	case Apply:
		method, contentType = http.MethodPatch, "application/apply-patch+yaml"
		path = withQuery(path, "fieldManager=hcp&force=true")
	}
	request, err := http.NewRequestWithContext(ctx, method, c.server+path, &body)
	if err != nil {
		return nil, err
	}
	request.Header = http.Header{"Accept": {accept}, "Content-Type": {contentType}, "User-Agent": {"hcp"}}
	response, err := c.transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		defer func() { _ = response.Body.Close() }()
		return nil, readError(response)
	}
	return response.Body, nil
}

func readError(response *http.Response) *Error {
	text, _ := io.ReadAll(io.LimitReader(response.Body, 16<<10))
	var status struct {
		Message string
		Details struct {
			Causes []struct{ Reason, Message string }
		}
	}
	_ = json.Unmarshal(text, &status) // The health endpoints answer in plain text.
	for _, cause := range status.Details.Causes {
		if cause.Reason == "DisruptionBudget" { // Only the cause names the budget.
			status.Message = cause.Message
		}
	}
	return &Error{Code: response.StatusCode, Message: cmp.Or(status.Message, string(text), response.Status)}
}
