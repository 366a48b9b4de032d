package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/buildinfo"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

// buildVersion is set by the linker; without it the module's version is used.
var buildVersion = ""

// Version is the version of this program.
func Version() string { return buildinfo.Version(buildVersion) }

// connect makes the client of a target. Nothing is sent before the first call.
func (a *app) connect(t target) (*client.Client, error) {
	opts := []client.Option{client.WithUserAgent("hcpctl/" + Version())}
	if t.caFile != "" {
		trust, err := a.trustOf(t.caFile)
		if err != nil {
			return nil, err
		}
		opts = append(opts, client.WithTLS(trust))
	}
	if a.isDryRun {
		opts = append(opts, client.WithDryRun())
	}
	if t.isReadOnly {
		opts = append(opts, client.WithGuard(func(method, path string) error { return a.refuseChange(t, method, path) }))
	}
	if a.global.verbose || a.global.debug {
		opts = append(opts, client.WithTransport(func(next http.RoundTripper) http.RoundTripper { return &tracingTransport{next, a} }))
	}
	if a.around != nil {
		opts = append(opts, client.WithTransport(a.around))
	}
	if t.source != nil { // Last, so that the other transports see every attempt with its token.
		opts = append(opts, client.WithTransport(t.source.transport))
	}
	return client.New(t.server, t.token.reveal(), opts...)
}

// trustOf makes hcpctl trust the authorities of a file, and no others.
func (a *app) trustOf(caFile string) (*tls.Config, error) {
	pool := x509.NewCertPool()
	if err := a.addAuthorities(pool, caFile); err != nil {
		return nil, err
	}
	return &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}, nil
}

func (a *app) addAuthorities(pool *x509.CertPool, caFile string) error {
	pem, err := readWhole(a.expandHome(caFile))
	if err != nil {
		return usage("ca_file_unreadable", "cannot read the CA file: %v", err)
	}
	if !pool.AppendCertsFromPEM(textfile.PEM(pem)) {
		return usage("ca_file_invalid", "no PEM certificate found in %s", caFile)
	}
	return nil
}

// refuseChange keeps a read-only context from changing anything, whatever the command.
func (a *app) refuseChange(t target, method, path string) error {
	if method == http.MethodGet || client.IsTried(path) || path == "/v1/token" || path == "/v1/sign-out" {
		return nil
	}
	return readOnly(a, t.context)
}

func readOnly(a *app, context string) *failure {
	return &failure{Code: hcp.CodeForbidden, Reason: "read_only_context", Message: "context " + context + " is read-only; nothing was done",
		Hint: "use another context, or allow changes with: hcpctl context add " + shellQuote(context) + " --read-only=false", Try: "hcpctl context list"}
}

// project is the client of the chosen project.
func (a *app) project() (*client.Project, error) {
	t, err := a.inProject()
	if err != nil {
		return nil, err
	}
	c, err := a.connect(t)
	if err != nil {
		return nil, err
	}
	return c.Project(t.project), nil
}

// projectFor is the client of the project a reference lies in.
func (a *app) projectFor(ref string) (*client.Project, error) {
	t, err := a.signedIn()
	if err != nil {
		return nil, err
	}
	project := a.projectOf(t, ref)
	if project == "" {
		_, err := a.inProject()
		return nil, err
	}
	c, err := a.connect(t)
	if err != nil {
		return nil, err
	}
	return c.Project(project), nil
}

// ops is the client of the operators' routes; the server judges the token.
func (a *app) ops() (*client.Ops, error) {
	t, err := a.signedIn()
	if err != nil {
		return nil, err
	}
	c, err := a.connect(t)
	if err != nil {
		return nil, err
	}
	return c.Ops(), nil
}

// isOps reports whether this run speaks with an operator's token.
func (a *app) isOps() (bool, error) {
	t, err := a.signedIn()
	return t.isOps(), err
}

// tracingTransport shows every request on stderr: method, path, status, time; with
// --debug the headers, too. Bodies never, nor what a header could tell of a secret.
type tracingTransport struct {
	next http.RoundTripper
	a    *app
}

func (t *tracingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	began := t.a.clock.Now()
	t.headers("> ", r.Header)
	resp, err := t.next.RoundTrip(r)
	took := t.a.clock.Now().Sub(began).Round(time.Millisecond)
	if err != nil {
		t.a.note("%s %s: no response after %s: %v", r.Method, r.URL.RequestURI(), took, err)
		return resp, err
	}
	t.a.note("%s %s: %d in %s, trace %s", r.Method, r.URL.RequestURI(), resp.StatusCode, took, orDash(resp.Header.Get("Trace-Id")))
	t.headers("< ", resp.Header)
	return resp, nil
}

func (t *tracingTransport) headers(mark string, h http.Header) {
	if !t.a.global.debug {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(h)) {
		value := strings.Join(h[name], ", ")
		if slices.Contains([]string{"Authorization", "Cookie", "Set-Cookie", "Proxy-Authorization"}, name) {
			value = "[secret]"
		}
		t.a.note("%s%s: %s", mark, name, value)
	}
}

// isPassing reports whether whoever waits should go on waiting.
func isPassing(err error) bool {
	return hcp.IsCode(err, hcp.CodeUnavailable) || hcp.IsCode(err, hcp.CodeRateLimited) || hcp.IsCode(err, hcp.CodeIdempotencyInProgress)
}

// isMissing reports whether the answer was that there is no such thing.
func isMissing(err error) bool {
	return hcp.IsCode(err, hcp.CodeNotFound) && hcp.AsError(err).Reason != reasonNotHCP
}

// isCancelled reports whether the run was interrupted.
func isCancelled(err error) bool {
	return errors.Is(err, context.Canceled)
}

// seconds checks a flag that the API takes in whole seconds.
func seconds(flag string, d time.Duration) (int, error) {
	if d <= 0 || d%time.Second != 0 {
		return 0, usage("invalid_flag", "--%s must be a positive whole number of seconds, for example 90s", flag)
	}
	return int(d / time.Second), nil
}
