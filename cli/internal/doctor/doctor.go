package doctor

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
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/config"
	"github.com/lotuscloud/hcp/internal/clients/display"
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

var checkListing = command.Listing[check]{
	Noun: "checks", Name: func(c check) string { return c.Name },
	Columns: []command.Column[check]{
		{Head: "CHECK", Keep: true, Cell: func(_ *command.App, c check) string { return c.Name }},
		{Head: "STATE", State: true, Keep: true, Cell: func(_ *command.App, c check) string { return string(c.State) }},
		{Head: "FOUND", Cell: func(_ *command.App, c check) string { return c.Found }},
		{Head: "REMEDY", Cell: func(_ *command.App, c check) string { return c.Remedy }},
	},
}

func Command(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "doctor", Short: "Diagnose configuration, network, TLS, clock, token and permission problems", Args: a.WantArgs(0, 0, ""),
		Long: "Check the configuration and the connection to the server, and suggest a fix for each problem. This command changes nothing. Exits with code 1 if a check fails.",
		Example: command.Examples(command.Example("Check the current context", "doctor"),
			command.Example("Check another context and print JSON", "doctor --context prod -o json")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return showChecks(a, examine(cmd.Context(), a))
		},
	}
}

func ContextTestCommand(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "test [NAME]", Short: "Test a context's server connection and token", Args: a.WantArgs(0, 1, "context name"),
		Example: command.Examples(command.Example("Test the current context", "context test"),
			command.Example("Test another context", "context test prod")),
		ValidArgsFunction: a.CompleteContexts,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				a.Global.Context = args[0]
			}
			if _, err := a.ChosenContext(); err != nil {
				return err
			}
			return showChecks(a, examine(cmd.Context(), a))
		},
	}
}

// showChecks gives people a line for each check and the remedy below it: a table
// would cut it.
func showChecks(a *command.App, checks []check) error {
	var result error
	if slices.ContainsFunc(checks, func(c check) bool { return c.State == checkFailed }) {
		result = command.Verdict(hcp.ExitFailed)
	}
	if !a.IsForPeople() || len(a.Global.Columns) > 0 {
		return errors.Join(command.ShowMany(a, checkListing, checks), result)
	}
	var b bytes.Buffer
	for _, c := range checks {
		fmt.Fprintf(&b, "%s  %-13s  %s\n", display.WordColour(string(c.State)).Paint(fmt.Sprintf("%-7s", c.State), a.Paints(a.Term.Out)), c.Name,
			display.Printable(c.Found))
		if c.Remedy != "" {
			fmt.Fprintf(&b, "%24s %s\n", "Try:", display.Printable(c.Remedy))
		}
	}
	return errors.Join(a.Write(b.Bytes()), result)
}

// examination collects the checks of one run of doctor.
type examination struct {
	a      *command.App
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
	f := e.a.About("", "", "").Failed(err)
	remedy := f.Try
	if remedy == "" || remedy == e.a.About("", "", "").Again() {
		remedy = f.HintText()
	}
	e.add(name, checkFailed, remedy, "%s", f.Message)
}

// examine looks at one thing after the other, and stops where the next could not work.
func examine(ctx context.Context, a *command.App) []check {
	e := &examination{a: a}
	a.Around = func(next http.RoundTripper) http.RoundTripper {
		return command.RoundTrip(func(r *http.Request) (*http.Response, error) {
			began := a.Clock.Now()
			resp, err := next.RoundTrip(r)
			if err == nil {
				e.answered, e.took = resp, a.Clock.Now().Sub(began)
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

func (e *examination) configuration() bool {
	a := e.a
	t, err := a.Target()
	if err != nil {
		e.failed("configuration", err)
		return false
	}
	path, _ := a.ConfigPath() // without a home there is none
	e.add("configuration", checkOK, "", "context %s, file %s", display.OrDash(t.Context), display.OrDash(path))
	for _, w := range a.Warnings {
		e.add("configuration", checkWarning, "", "%s", w)
	}
	a.Warnings = nil
	return true
}

func (e *examination) server(ctx context.Context) bool {
	a := e.a
	v, err := a.ServerVersion(ctx)
	if err != nil {
		e.failed("server", err)
		if remedy := command.Distrust(err); remedy != "" {
			e.checks[len(e.checks)-1].Remedy = remedy
		}
		return false
	}
	e.add("server", checkOK, "", "%s (%s) responded in %s", a.Known.Server, a.Known.ServerVia, e.took.Round(time.Millisecond))
	if v.Version != e.a.Version && v.Version != "dev" && e.a.Version != "dev" {
		e.add("version", checkWarning, "install the hcpctl version that matches the server", "client %s, server %s", e.a.Version, v.Version)
		return true
	}
	e.add("version", checkOK, "", "client %s, server %s", e.a.Version, v.Version)
	return true
}

// certificateWarning is how long before its end a certificate is spoken of.
const certificateWarning = 14 * 24 * time.Hour

func (e *examination) transport() {
	u, err := url.Parse(e.a.Known.Server)
	state := e.answered.TLS
	switch {
	case err != nil:
	case state != nil && len(state.PeerCertificates) > 0:
		end := state.PeerCertificates[0].NotAfter
		if end.Sub(e.a.Clock.Now()) < certificateWarning {
			e.add("tls", checkWarning, "ask the server's operator to renew the certificate", "the certificate expires at %s", display.RFC3339(end))
			return
		}
		e.add("tls", checkOK, "", "the certificate is valid until %s", display.RFC3339(end))
	case config.IsLoopbackHost(u.Hostname()):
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
	skew := e.a.Clock.Now().Sub(at).Round(time.Second)
	if skew.Abs() > maxSkew {
		e.add("clock", checkWarning, "synchronize the local clock (timedatectl set-ntp true)", "the local clock differs from the server's by %s, which can affect token validation", skew)
		return
	}
	e.add("clock", checkOK, "", "in sync with the server")
}

func (e *examination) token(ctx context.Context) {
	a := e.a
	me, err := a.Me(ctx)
	if err != nil {
		e.failed("token", err)
		return
	}
	left := me.ExpiresAt.Sub(a.Clock.Now())
	if l, err := a.Known.Source.Login(ctx, a.Known.Token, false); err != nil {
		e.add("token", checkWarning, a.LoginCommandLine(), "%s, from %s: %s", me.Subject, a.Known.TokenVia, hcp.AsError(err).Message)
	} else if l.RefreshToken != "" {
		e.add("token", checkOK, "", "%s, from %s, refreshed automatically", me.Subject, a.Known.TokenVia)
	} else if !me.ExpiresAt.IsZero() && left < 10*time.Minute {
		e.add("token", checkWarning, a.CommandLine("login"), "%s, from %s, expires in %s", me.Subject, a.Known.TokenVia, clock.Coarse(left))
	} else {
		e.add("token", checkOK, "", "%s, from %s, valid until %s", me.Subject, a.Known.TokenVia, display.OrDash(display.RFC3339(me.ExpiresAt)))
	}
	if me.Scope == hcp.ScopeOps {
		e.add("rights", rightsState(me.Roles), "", "operator: %s", display.OrDash(strings.Join(me.Roles, ", ")))
		return
	}
	e.project(me)
}

func (e *examination) project(me v1.WhoAmI) {
	var names []string
	for _, p := range me.Projects {
		if want := e.a.Known.Project; want == p.Name || want == string(p.ID) || strings.HasSuffix(want, ":"+string(p.ID)) {
			e.add("rights", rightsState(p.Roles), "", "%s in project %s: %d actions", strings.Join(p.Roles, ", "), p.Name, len(p.Actions))
			return
		}
		names = append(names, p.Name)
	}
	switch {
	case len(names) == 0:
		e.add("rights", checkFailed, "ask a project owner to grant you a role", "%s has no role in any project", me.Subject)
	case e.a.Known.Project == "":
		e.add("rights", checkWarning, "hcpctl context add NAME --project "+display.ShellQuote(names[0]),
			"no project is selected; available projects: %s", strings.Join(names, ", "))
	default:
		e.add("rights", checkFailed, "select a project with --project", "%s has no role in project %s; available projects: %s", me.Subject,
			e.a.Known.Project, strings.Join(names, ", "))
	}
}

func rightsState(roles []string) checkState {
	if len(roles) == 0 {
		return checkWarning
	}
	return checkOK
}
