package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// app is one run of hcpctl: what every command shares.
type app struct {
	clock    clock.Clock
	term     terminal
	env      environment
	io       Stdio
	kinds    []v1.Kind
	global   globalFlags
	flagSet  *pflag.FlagSet // of the command that runs: tells which flags were given
	warnings []string
	// known is filled by the first call of target.
	known *target
	args  []string // as typed
	path  []string // words of the command that runs, without hcpctl
	shape shape
	tree  *cobra.Command
	names *nameCache
	// sim is --sim; simURL what was chosen.
	sim, simURL string
	// pipedConfig repeats the result of reading a configuration from a pipe, which can be read only once.
	pipedConfig func() (*configFile, error)
	// isDryRun: the server is asked to judge every change and to make none.
	isDryRun bool
	// isDescribing: people get every field of a thing, in place of a row.
	isDescribing bool
	// around, when set, stands between every client and the network.
	around func(http.RoundTripper) http.RoundTripper
}

// globalFlags are accepted in any position of every command.
type globalFlags struct {
	server    string
	tokenFile string
	project   string
	context   string
	config    string
	output    string
	color     string
	columns   []string
	sort      string
	jq        string
	noHeaders bool
	verbose   bool
	debug     bool
	caFile    string
}

func newApp(p program) *app {
	a := &app{clock: p.clock, term: p.term, env: p.env, io: p.io, kinds: p.kinds}
	if a.kinds == nil {
		a.kinds = v1.Kinds()
	}
	a.global.output = p.env[envOutput]
	return a
}

// prescan finds -o before the command line is parsed, so that a wrong command
// line is answered in the form it asked for.
func (a *app) prescan(args []string) {
	a.args = args
	for i, arg := range args {
		next := ""
		if i+1 < len(args) {
			next = args[i+1]
		}
		switch {
		case arg == "--":
			return
		case arg == "-o" || arg == "--output":
			a.global.output = next
		case strings.HasPrefix(arg, "--output="):
			a.global.output = strings.TrimPrefix(arg, "--output=")
		case strings.HasPrefix(arg, "-o"):
			a.global.output = strings.TrimPrefix(strings.TrimPrefix(arg, "-o"), "=")
		}
	}
}

func (a *app) addGlobalFlags(f *pflag.FlagSet) {
	g := &a.global
	f.StringVar(&g.server, "server", "", "server URL (env HCP_SERVER; default "+defaultServer+")")
	f.StringVar(&g.tokenFile, "token-file", "", "read the token from this file (env HCP_TOKEN_FILE, or HCP_TOKEN for the token itself)")
	f.StringVarP(&g.project, "project", "p", "", "project name, ID or LRN (env HCP_PROJECT)")
	f.StringVar(&g.context, "context", "", "context to use from the configuration file (env HCP_CONTEXT)")
	f.StringVar(&g.config, "config", "", "path to the configuration file (env HCP_CONFIG)")
	f.StringVarP(&g.output, "output", "o", g.output, "output format: "+strings.Join(formats[:8], ", ")+", jsonpath=, go-template=, custom-columns= (env HCP_OUTPUT; default table)")
	f.StringVar(&g.jq, "jq", "", "filter the JSON output with a jq expression")
	f.StringSliceVar(&g.columns, "columns", nil, "table columns to show, in order; may include -o wide columns")
	f.StringVar(&g.sort, "sort", "", "sort a list by a column or JSON field; use -FIELD for descending order")
	f.StringVar(&g.color, "color", "auto", "when to use color: auto, always, never")
	f.BoolVar(&g.noHeaders, "no-headers", false, "omit table headers")
	f.BoolVarP(&g.verbose, "verbose", "v", false, "log every request to stderr")
	f.BoolVar(&g.debug, "debug", false, "log every request with its headers (secrets are redacted)")
	f.StringVar(&g.caFile, "ca-file", "", "PEM file of CA certificates to trust for the server (env HCP_CA_FILE)")
}

// prepare checks what is common to all commands, before one runs.
func (a *app) prepare(cmd *cobra.Command) error {
	a.flagSet, a.path = cmd.Flags(), strings.Fields(cmd.CommandPath())[1:]
	a.names = a.newNameCache(cmd.Context())
	if a.global.output == "" {
		a.global.output = formatTable
	}
	valid := formatsOf(cmd)
	if wrong, _, _ := strings.Cut(a.global.output, "="); !slices.Contains(valid, wrong) {
		a.global.output = formatTable
		return usage("unknown_output", "unknown output format %q; valid formats are %s", wrong, strings.Join(valid, ", "))
	}
	if err := a.compileShape(); err != nil {
		return err
	}
	switch a.global.color {
	case "auto", "always", "never":
	default:
		return usage("invalid_flag", "--color must be auto, always or never, not %q", a.global.color)
	}
	trimLists(a.flagSet)
	a.warnAboutQuotes(a.flagSet)
	for _, w := range a.env.misspelt() {
		a.warn(w)
	}
	return nil
}

// finish turns the end of a command into what is printed and the exit code.
func (a *app) finish(ctx context.Context, err error) int {
	defer a.tellDryRun()
	if err == nil {
		a.flushWarnings()
		return 0
	}
	if v, ok := errors.AsType[verdict](err); ok {
		a.flushWarnings()
		return int(v)
	}
	f := a.explainFailure(ctx, err)
	if f.Try == "" && f.Hint == "" && !f.answered && f.Code == hcp.CodeInvalidRequest {
		f.Try = a.commandLine(append(slices.Clone(a.path), "--help")...)
	}
	if a.global.output == formatJSON || a.global.output == formatJSONLines {
		f.printJSON(a.io.Err, a.warnings)
		return f.exitCode()
	}
	a.flushWarnings()
	for _, item := range f.Items {
		item.Err.print(a.io.Err, a.paints(a.term.err))
		fmt.Fprintln(a.io.Err)
	}
	f.print(a.io.Err, a.paints(a.term.err))
	return f.exitCode()
}

// verdict is the end of a command that did its work and answers a script by its
// exit code alone: there is nothing to tell on stderr.
type verdict int

func (v verdict) Error() string { return "exit " + strconv.Itoa(int(v)) }

// explainFailure makes a failure of any error.
func (a *app) explainFailure(ctx context.Context, err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if ctx.Err() != nil {
		return &failure{Code: codeInterrupted, Message: "interrupted before the server responded", Cause: err}
	}
	return a.about("", "", "").failed(err)
}

// warn keeps a remark for stderr; with -o json it travels inside a problem
// document, so that stderr stays one document.
func (a *app) warn(text string) {
	if !slices.Contains(a.warnings, text) {
		a.warnings = append(a.warnings, text)
	}
}

func (a *app) flushWarnings() {
	for _, w := range a.warnings {
		fmt.Fprintf(a.io.Err, "%s %s\n", yellow.paint("Warning:", a.paints(a.term.err)), printable(w))
	}
	a.warnings = nil
}

// note writes a remark that no script needs; JSON output does without.
func (a *app) note(format string, args ...any) {
	if a.global.output != formatJSON && a.global.output != formatJSONLines {
		fmt.Fprintln(a.io.Err, printable(fmt.Sprintf(format, args...)))
	}
}

// prompt says what a person must do for the command to go on, whatever the output.
func (a *app) prompt(format string, args ...any) {
	fmt.Fprintln(a.io.Err, printable(fmt.Sprintf(format, args...)))
}

// paints reports whether a stream gets colour.
func (a *app) paints(isTTY bool) bool {
	switch a.global.color {
	case "always":
		return true
	case "never":
		return false
	}
	return !a.term.noColor && (a.term.forceColor || isTTY && !a.term.dumb)
}

// given reports whether the flag stood on the command line.
func (a *app) given(flag string) bool { return a.flagSet != nil && a.flagSet.Changed(flag) }

// commandLine is a hcpctl command that can be pasted and reaches the same place:
// it keeps the flags of this run that chose context, server, project and token.
func (a *app) commandLine(words ...string) string {
	parts := []string{"hcpctl"}
	for _, w := range words {
		parts = append(parts, shellQuote(w))
	}
	add := func(flag, value string) {
		if value != "" && !slices.Contains(words, "--"+flag) {
			parts = append(parts, "--"+flag, shellQuote(value))
		}
	}
	add("config", a.global.config)
	add("context", a.global.context)
	add("server", a.global.server)
	add("token-file", a.global.tokenFile)
	add("ca-file", a.global.caFile)
	project := a.global.project
	if project == "" && a.known != nil && len(words) > 0 && !slices.Contains(words, "--help") && a.isProjectNoun(words[0]) {
		project = a.known.project
	}
	add("project", project)
	return strings.Join(parts, " ")
}

// projectNouns are the nouns whose commands act in a project.
var projectNouns = []string{"vm", "volume", "job", "event", "audit", "quota", "image", "flavor", "zone"}
