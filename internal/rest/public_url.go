package api

import (
	"bytes"
	"fmt"
	"net/url"
	"strings"

	"github.com/valyala/fasthttp"
)

// publicURL is Edge.PublicURL in parts. The zero value means that none is configured.
type publicURL struct {
	origin string // "https://cloud.example.org"
	host   string
	prefix string // "/compute", or empty
}

func parsePublicURL(text string) (publicURL, error) {
	if text == "" {
		return publicURL{}, nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return publicURL{}, fmt.Errorf("api: Edge.PublicURL %q is not an absolute URL", text)
	}
	return publicURL{origin: u.Scheme + "://" + u.Host, host: u.Host, prefix: strings.TrimRight(u.EscapedPath(), "/")}, nil
}

// hadPrefix is the key of a user value that marks a request whose prefix was stripped.
type hadPrefix struct{}

// stripPrefix serves every path with and without the prefix, so a gateway may forward either form.
// It edits the raw URI, which preserves percent-encoded slashes.
func (p publicURL) stripPrefix(next fasthttp.RequestHandler) fasthttp.RequestHandler {
	if p.prefix == "" {
		return next
	}
	prefix := []byte(p.prefix + "/")
	return func(ctx *fasthttp.RequestCtx) {
		if uri := ctx.Request.Header.RequestURI(); bytes.HasPrefix(uri, prefix) {
			ctx.Request.SetRequestURI(string(uri[len(p.prefix):]))
			ctx.SetUserValue(hadPrefix{}, true)
		}
		next(ctx)
	}
}

// usesPublicURL reports whether the response refers to the public URL. A gateway can forward a request
// without leaving a trace, so only a list of trusted proxies can show that a caller bypassed it.
func (c *call) usesPublicURL() bool {
	public, edge := c.s.public, c.s.Edge
	if public.origin == "" {
		return false
	}
	return len(edge.Proxies) == 0 || edge.isFromProxy(c.http) ||
		c.http.Context().UserValue(hadPrefix{}) != nil || strings.EqualFold(c.http.Hostname(), public.host)
}

// link returns a path of the API as the caller must request it.
func (c *call) link(path string) string {
	if c.usesPublicURL() {
		return c.s.public.prefix + path
	}
	return path
}

// base returns the URL at which the caller reaches the API, without a trailing slash.
func (c *call) base() string {
	switch {
	case c.usesPublicURL():
		return c.s.public.origin + c.s.public.prefix
	case c.http.Protocol() == "https":
		return "https://" + c.http.Hostname()
	}
	return "http://" + c.http.Hostname()
}
