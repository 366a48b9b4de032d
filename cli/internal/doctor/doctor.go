package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// checkState is how a check of doctor ended.
type checkState string

const (
	checkOK      checkState = "ok"
	checkWarning checkState = "warning"
	checkFailed  checkState = "failed"
)

// check is one thing that doctor looked at, and the remedy where there is one.
type check struct {
	Name   string     `json:"name"`
	State  checkState `json:"state"`
	Found  string     `json:"found"`
	Remedy string     `json:"remedy,omitempty"`
}

var checkListing = listing[check]{
	noun: "checks", name: func(c check) string { return c.Name },
	columns: []column[check]{
		{head: "CHECK", keep: true, cell: func(_ *app, c check) string { return c.Name }},
		{head: "STATE", state: true, keep: true, cell: func(_ *app, c check) string { return string(c.State) }},
		{head: "FOUND", cell: func(_ *app, c check) string { return c.Found }},
		{head: "REMEDY", cell: func(_ *app, c check) string { return c.Remedy }},
	},
}

func (a *app) doctorCommand() *cobra.Command {
	return &cobra.Command{
		Use: "doctor", Short: "Diagnose configuration, network, TLS, clock, token and permission problems", Args: a.wantArgs(0, 0, ""),
		Long:    "Check the configuration and the connection to the server, and suggest a fix for each problem. This command changes nothing. Exits with code 1 if a check fails.",
		Example: examples(example{"Check the current context", "doctor"}, example{"Check another context and print JSON", "doctor --context prod -o json"}),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.showChecks(a.examine(cmd.Context()))
		},
	}
}

func (a *app) contextTest() *cobra.Command {
	return &cobra.Command{
		Use: "test [NAME]", Short: "Test a context's server connection and token", Args: a.wantArgs(0, 1, "context name"),
		Example:           examples(example{"Test the current context", "context test"}, example{"Test another context", "context test prod"}),
		ValidArgsFunction: a.completeContexts,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				a.global.context = args[0]
			}
			if _, err := a.chosenContext(); err != nil {
				return err
			}
			return a.showChecks(a.examine(cmd.Context()))
		},
	}
}

// showChecks gives people a line for each check and the remedy below it: a table
// would cut it.
func (a *app) showChecks(checks []check) error {
	var result error
	if slices.ContainsFunc(checks, func(c check) bool { return c.State == checkFailed }) {
		result = verdict(hcp.ExitFailed)
	}
	if !a.isForPeople() || len(a.global.columns) > 0 {
		return errors.Join(showMany(a, checkListing, checks), result)
	}
	var b bytes.Buffer
	for _, c := range checks {
		fmt.Fprintf(&b, "%s  %-13s  %s\n", wordColour(string(c.State)).paint(fmt.Sprintf("%-7s", c.State), a.paints(a.term.out)), c.Name, printable(c.Found))
		if c.Remedy != "" {
			fmt.Fprintf(&b, "%24s %s\n", "Try:", printable(c.Remedy))
		}
	}
	return errors.Join(a.write(b.Bytes()), result)
}

// examination collects the checks of one run of doctor.
type examination struct {
	a      *app
	checks []check
	// answered is the last answer of the server: its clock and certificate are read from it.
	answered *http.Response
	took     time.Duration
}

func (e *examination) add(name string, state checkState, remedy, format string, args ...any) {
	e.checks = append(e.checks, check{name, state, fmt.Sprintf(format, args...), remedy})
}

// failed is a check that ended in an error; it tells what the error would have told.
func (e *examination) failed(name string, err error) {
	f := e.a.about("", "", "").failed(err)
	remedy := f.Try
	if remedy == "" || remedy == e.a.about("", "", "").again() {
		remedy = f.hint()
	}
	e.add(name, checkFailed, remedy, "%s", f.Message)
}

// examine looks at one thing after the other, and stops where the next could not work.
func (a *app) examine(ctx context.Context) []check {
	e := &examination{a: a}
	a.around = func(next http.RoundTripper) http.RoundTripper {
		return roundTrip(func(r *http.Request) (*http.Response, error) {
			began := a.clock.Now()
			resp, err := next.RoundTrip(r)
			if err == nil {
				e.answered, e.took = resp, a.clock.Now().Sub(began)
			}
			return resp, err
		})
	}
	if e.configuration() && e.server(ctx) {
		e.transport()
		e.clock()
		e.token(ctx)
	}
	return e.checks
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func (e *examination) configuration() bool {
	a := e.a
	t, err := a.target()
	if err != nil {
		e.failed("configuration", err)
		return false
	}
	path, _ := a.configPath() // without a home there is none
	e.add("configuration", checkOK, "", "context %s, file %s", orDash(t.context), orDash(path))
	for _, w := range a.warnings {
		e.add("configuration", checkWarning, "", "%s", w)
	}
	a.warnings = nil
	return true
}

func (e *examination) server(ctx context.Context) bool {
	a := e.a
	v, err := a.serverVersion(ctx)
	if err != nil {
		e.failed("server", err)
		if remedy := distrust(err); remedy != "" {
			e.checks[len(e.checks)-1].Remedy = remedy
		}
		return false
	}
	e.add("server", checkOK, "", "%s (%s) responded in %s", a.known.server, a.known.serverVia, e.took.Round(time.Millisecond))
	if v.Version != Version() && v.Version != "dev" && Version() != "dev" {
		e.add("version", checkWarning, "install the hcpctl version that matches the server", "client %s, server %s", Version(), v.Version)
		return true
	}
	e.add("version", checkOK, "", "client %s, server %s", Version(), v.Version)
	return true
}

// certificateWarning is how long before its end a certificate is spoken of.
const certificateWarning = 14 * 24 * time.Hour

func (e *examination) transport() {
	u, err := url.Parse(e.a.known.server)
	state := e.answered.TLS
	switch {
	case err != nil:
	case state != nil && len(state.PeerCertificates) > 0:
		end := state.PeerCertificates[0].NotAfter
		if end.Sub(e.a.clock.Now()) < certificateWarning {
			e.add("tls", checkWarning, "ask the server's operator to renew the certificate", "the certificate expires at %s", rfc3339(end))
			return
		}
		e.add("tls", checkOK, "", "the certificate is valid until %s", rfc3339(end))
	case isLoopbackHost(u.Hostname()):
		e.add("tls", checkOK, "", "not required for a server on localhost")
	default:
		e.add("tls", checkWarning, "use the server's https URL", "your token is sent over the network unencrypted")
	}
}

// maxSkew is how far clocks may be apart before tokens are refused for it.
const maxSkew = 20 * time.Second

func (e *examination) clock() {
	at, err := http.ParseTime(e.answered.Header.Get("Date"))
	if err != nil {
		return // a proxy left it out
	}
	skew := e.a.clock.Now().Sub(at).Round(time.Second)
	if skew.Abs() > maxSkew {
		e.add("clock", checkWarning, "synchronize the local clock (timedatectl set-ntp true)", "the local clock differs from the server's by %s, which can affect token validation", skew)
		return
	}
	e.add("clock", checkOK, "", "in sync with the server")
}

func (e *examination) token(ctx context.Context) {
	a := e.a
	me, err := a.me(ctx)
	if err != nil {
		e.failed("token", err)
		return
	}
	left := me.ExpiresAt.Sub(a.clock.Now())
	if l, err := a.known.source.login(ctx, a.known.token, false); err != nil {
		e.add("token", checkWarning, a.loginCommandLine(), "%s, from %s: %s", me.Subject, a.known.tokenVia, hcp.AsError(err).Message)
	} else if l.RefreshToken != "" {
		e.add("token", checkOK, "", "%s, from %s, refreshed automatically", me.Subject, a.known.tokenVia)
	} else if !me.ExpiresAt.IsZero() && left < 10*time.Minute {
		e.add("token", checkWarning, a.commandLine("login"), "%s, from %s, expires in %s", me.Subject, a.known.tokenVia, clock.Coarse(left))
	} else {
		e.add("token", checkOK, "", "%s, from %s, valid until %s", me.Subject, a.known.tokenVia, orDash(rfc3339(me.ExpiresAt)))
	}
	if me.Scope == hcp.ScopeOps {
		e.add("rights", rightsState(me.Roles), "", "operator: %s", orDash(strings.Join(me.Roles, ", ")))
		return
	}
	e.project(me)
}

func (e *examination) project(me v1.WhoAmI) {
	var names []string
	for _, p := range me.Projects {
		if want := e.a.known.project; want == p.Name || want == string(p.ID) || strings.HasSuffix(want, ":"+string(p.ID)) {
			e.add("rights", rightsState(p.Roles), "", "%s in project %s: %d actions", strings.Join(p.Roles, ", "), p.Name, len(p.Actions))
			return
		}
		names = append(names, p.Name)
	}
	switch {
	case len(names) == 0:
		e.add("rights", checkFailed, "ask a project owner to grant you a role", "%s has no role in any project", me.Subject)
	case e.a.known.project == "":
		e.add("rights", checkWarning, "hcpctl context add NAME --project "+shellQuote(names[0]), "no project is selected; available projects: %s", strings.Join(names, ", "))
	default:
		e.add("rights", checkFailed, "select a project with --project", "%s has no role in project %s; available projects: %s", me.Subject, e.a.known.project, strings.Join(names, ", "))
	}
}

func rightsState(roles []string) checkState {
	if len(roles) == 0 {
		return checkWarning
	}
	return checkOK
}
