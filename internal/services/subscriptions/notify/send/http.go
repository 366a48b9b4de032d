package send

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/egress"
)

// maxResponse bounds the headers of a response, and how much of its body is discarded to reuse the connection.
const maxResponse = 64 << 10

// poster makes HTTP requests. It follows no redirect.
type poster struct {
	transport *http.Transport
	now       func() time.Time
	userAgent string
	peer      string // "the receiver"
}

func newPoster(c Config, trust *tls.Config, peer string) poster {
	return poster{now: c.Now, userAgent: "HCP/" + c.Version, peer: peer, transport: &http.Transport{TLSClientConfig: trust.Clone(),
		TLSHandshakeTimeout: Timeout, DisableCompression: true, MaxResponseHeaderBytes: maxResponse, MaxIdleConns: 256, IdleConnTimeout: 30 * time.Second}}
}

// do returns the result for tenants, and the cause if there was no response. It copies the start of the response's
// body to body.
func (p poster) do(req *http.Request, body io.Writer) (Result, error) {
	ctx, cancel := context.WithTimeout(req.Context(), Timeout)
	defer cancel()
	req.Header.Set("User-Agent", cmp.Or(req.UserAgent(), p.userAgent))
	resp, err := p.transport.RoundTrip(req.WithContext(ctx))
	if err != nil {
		return Result{Failure: p.describe(err)}, err
	}
	if resp.ContentLength >= 0 || body != io.Discard && resp.StatusCode >= 400 { // A body without a length may never end.
		_, _ = io.CopyN(body, resp.Body, maxResponse)
	}
	_ = resp.Body.Close()
	result := Result{Status: resp.StatusCode}
	switch resp.StatusCode / 100 {
	case 2:
	case 3:
		result.Failure = p.peer + " responded with a redirect, which HCP does not follow"
	default:
		result.Failure = fmt.Sprintf("%s responded with status %d", p.peer, resp.StatusCode)
		result.RetryAfter = retryAfter(resp.Header.Get("Retry-After"), p.now())
	}
	return result, nil
}

func (p poster) describe(err error) string {
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, isNotTLS := errors.AsType[tls.RecordHeaderError](err)
	netErr, isNet := errors.AsType[net.Error](err)
	opErr, isOp := errors.AsType[*net.OpError](err)
	switch {
	case errors.Is(err, egress.ErrNoAddress): // One text for both, so that tenants cannot probe the operator's DNS.
		return "the host name does not resolve, or only to private IP addresses that the operator has not allowed"
	case isUntrusted:
		return "the TLS certificate of " + p.peer + " is expired, not trusted, or for another host name"
	case isNotTLS:
		return p.peer + " does not use TLS on that port"
	case isOp && opErr.Op == "dial":
		return "cannot connect to " + p.peer
	case isNet && netErr.Timeout():
		return fmt.Sprintf("%s did not respond within %s", p.peer, Timeout)
	}
	return p.peer + " closed the connection or sent an invalid response"
}

// retryAfter reads both forms of the header.
func retryAfter(header string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(header); err == nil {
		return max(at.Sub(now), 0)
	}
	return 0
}
