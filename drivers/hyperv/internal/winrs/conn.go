package winrs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/drivers/line"
)

const (
	// connectionIdle is below the two minutes after which Windows closes a quiet connection.
	connectionIdle = 90 * time.Second
	loginTimeout   = 15 * time.Second
	// basicQuiet is the pause after which a Basic request counts as a login again. Without it, a
	// burst of calls after a password change would be rejected once on every open lane.
	basicQuiet  = 5 * time.Second
	maxResponse = 1 << 20
)

// conn is the authenticated HTTPS connection of a lane. It reconnects when necessary and carries
// one request at a time, because NTLM authenticates the connection and not the request.
type conn struct {
	host        *Host
	transport   *http.Transport
	certificate atomic.Pointer[x509.Certificate]
	loggedIn    bool
	accepted    time.Time // when the host last accepted a Basic request
}

func newConn(h *Host) *conn {
	c := &conn{host: h}
	c.transport = line.Transport(func(state tls.ConnectionState, name string) error {
		c.certificate.Store(state.PeerCertificates[0])
		return h.account.trust(state, name)
	}, line.Options{IdleFor: connectionIdle, Most: 1})
	c.transport.DisableCompression = true
	return c
}

// message is a request body and what is known about its delivery.
type message struct {
	body string
	// permit, if set, is asked right before the first byte. Its error is returned unchanged.
	permit func() error
	// continuesHandshake keeps the message off a new connection, where the host would count it as a failed login.
	continuesHandshake bool
	// delivered is true if the host may have acted on the message.
	delivered bool
}

type response struct {
	status     int
	challenges []string
	body       []byte
	reused     bool // The connection had carried a request before.
}

// challenge returns the parameter of the WWW-Authenticate header for a scheme.
func (r response) challenge(scheme string) (string, bool) {
	for _, header := range r.challenges {
		if name, value, _ := strings.Cut(header, " "); strings.EqualFold(name, scheme) {
			return value, true
		}
	}
	return "", false
}

// post sends a message and returns the body of a successful response.
func (c *conn) post(ctx context.Context, m *message) (string, error) {
	send := c.postNTLM
	switch c.host.account.auth {
	case authBasic:
		send = c.postBasic
	case authKerberos:
		send = c.postKerberos
	}
	r, err := send(ctx, m)
	if err != nil {
		return "", err
	}
	return string(r.body), responseError(r)
}

func (c *conn) postBasic(ctx context.Context, m *message) (r response, err error) {
	h, a := c.host, c.host.account
	if err := a.logins.check(h.url, h.now()); err != nil {
		return r, err
	}
	send := func(ctx context.Context) error {
		r, err = c.roundTrip(ctx, m, "Basic "+base64.StdEncoding.EncodeToString([]byte(a.username+":"+a.password)))
		if r.status == http.StatusUnauthorized {
			c.loggedIn = false
			return failure(AuthFailed, errors.New("the host rejected the username or password; Basic authentication needs a local account that may use WinRM"))
		}
		if err == nil {
			c.accepted = h.now()
		}
		return err
	}
	if c.loggedIn && h.now().Sub(c.accepted) < basicQuiet {
		err = send(ctx)
		a.logins.record(h.url, h.now(), err)
		return r, err
	}
	// Connecting first keeps a dead host from delaying the logins of other hosts.
	if r, err = c.roundTrip(ctx, &message{}, ""); err != nil {
		return r, err
	}
	if _, ok := r.challenge("Basic"); !ok && !c.loggedIn {
		return r, notOffered(r, "Basic")
	}
	err = c.login(ctx, send)
	return r, err
}

// login runs a step that presents the password.
func (c *conn) login(ctx context.Context, step func(context.Context) error) error {
	err := c.host.login(ctx, step)
	c.loggedIn = err == nil
	return err
}

func (h *Host) login(ctx context.Context, step func(context.Context) error) error {
	return h.account.logins.attempt(ctx, h.url, h.now, func() error {
		ctx, cancel := context.WithTimeout(ctx, loginTimeout)
		defer cancel()
		return step(ctx)
	})
}

// notOffered explains a response that lacks the challenge of a scheme.
func notOffered(r response, scheme string) error {
	switch r.status {
	case http.StatusUnauthorized:
		return failure(AuthFailed, fmt.Errorf("the host does not accept %s authentication; it offers %q", scheme, r.challenges))
	case http.StatusOK:
		return failure(Protocol, errors.New("the endpoint does not ask for authentication, so it is not WinRM"))
	}
	return responseError(r)
}

// roundTrip sends one HTTP request. It follows no redirect.
func (c *conn) roundTrip(ctx context.Context, m *message, authorization string) (response, error) {
	var reused atomic.Bool
	passage := &line.Passage{Ask: func() error {
		switch {
		case m.continuesHandshake && !reused.Load():
			return failure(Unreachable, errHandshakeCut)
		case m.permit != nil:
			return m.permit()
		}
		return nil
	}}
	ctx = httptrace.WithClientTrace(passage.Follow(ctx), &httptrace.ClientTrace{
		GotConn: func(info httptrace.GotConnInfo) { reused.Store(info.Reused) },
	})
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.host.url, strings.NewReader(m.body))
	if err != nil {
		return response{}, failure(Protocol, err)
	}
	req.Header.Set("Content-Type", "application/soap+xml;charset=UTF-8")
	req.Header.Set("User-Agent", "HCP")
	if authorization != "" {
		req.Header.Set("Authorization", authorization)
	}
	var r response
	resp, err := c.transport.RoundTrip(req)
	if err == nil {
		r = response{status: resp.StatusCode, challenges: resp.Header.Values("WWW-Authenticate"), reused: reused.Load()}
		r.body, err = io.ReadAll(io.LimitReader(resp.Body, maxResponse))
		_ = resp.Body.Close()
	}
	sent, refused := passage.Outcome()
	m.delivered = sent && r.status != http.StatusUnauthorized
	_, untrusted := errors.AsType[*line.UntrustedError](err)
	switch {
	case refused != nil:
		return r, refused
	case untrusted:
		return r, failure(Untrusted, err)
	case err != nil:
		return r, failure(Unreachable, err)
	}
	return r, nil
}
