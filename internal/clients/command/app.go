package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/config"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/clock"
)

// App is one run of hcpctl: what every command shares.
type App struct {
	Clock    clock.Clock
	Term     Terminal
	Env      Environment
	IO       Streams
	Kinds    []v1.Kind
	Global   GlobalFlags
	FlagSet  *pflag.FlagSet // of the command that runs: tells which flags were given
	Warnings []string
	// Known is filled by the first call of Target.
	Known *Target
	Args  []string // as typed
	Path  []string // words of the command that runs, without hcpctl
	shape shape
	names *nameCache
	// gathering takes what the command prints while --all-regions runs it for one region.
	gathering *gathered
	// Tree is the root command. Whoever builds it also sets Version, Services and AllCommands.
	Tree     *cobra.Command
	Version  string
	Services []Service
	// AllCommands lists every command of this release as it is typed, such as "vm create".
	AllCommands func() []string
	// Sim is --sim; SimURL what was chosen.
	Sim, SimURL string
	// pipedConfig repeats the result of reading a configuration from a pipe, which can be read only once.
	pipedConfig func() (*config.File, error)
	// IsDryRun: the server is asked to judge every change and to make none.
	IsDryRun bool
	// IsDescribing: people get every field of a thing, in place of a row.
	IsDescribing bool
	// Around, when set, stands between every client and the network.
	Around func(http.RoundTripper) http.RoundTripper
}

// GlobalFlags are accepted in any position of every command.
type GlobalFlags struct {
	Server    string
	TokenFile string
	Project   string
	Context   string
	region    string
	Config    string
	Output    string
	color     string
	Columns   []string
	sort      string
	jq        string
	noHeaders bool
	verbose   bool
	debug     bool
	CAFile    string
}

// NewApp returns the state of one run.
func NewApp(p Program) *App {
	a := &App{Clock: p.Clock, Term: p.Term, Env: p.Env, IO: p.IO, Kinds: p.Kinds}
	if a.Kinds == nil {
		a.Kinds = v1.Kinds()
	}
	a.Global.Output = p.Env[envOutput]
	return a
}

// Prescan finds -o before the command line is parsed, so that a wrong command
// line is answered in the form it asked for.
func (a *App) Prescan(args []string) {
	a.Args = args
	for i, arg := range args {
		next := ""
		if i+1 < len(args) {
			next = args[i+1]
		}
		switch {
		case arg == "--":
			return
		case arg == "-o" || arg == "--output":
			a.Global.Output = next
		case strings.HasPrefix(arg, "--output="):
			a.Global.Output = strings.TrimPrefix(arg, "--output=")
		case strings.HasPrefix(arg, "-o"):
			a.Global.Output = strings.TrimPrefix(strings.TrimPrefix(arg, "-o"), "=")
		}
	}
}

func (a *App) AddGlobalFlags(f *pflag.FlagSet) {
	g := &a.Global
	f.StringVar(&g.Server, "server", "", "server URL (env HCP_SERVER; default "+DefaultServer+")")
	f.StringVar(&g.TokenFile, "token-file", "", "read the token from this file (env HCP_TOKEN_FILE, or HCP_TOKEN for the token itself)")
	f.StringVarP(&g.Project, "project", "p", "", "project name, ID or LRN (env HCP_PROJECT)")
	f.StringVar(&g.Context, "context", "", "context to use from the configuration file (env HCP_CONTEXT)")
	f.StringVar(&g.region, "in-region", "", "send the command to this region of the server's cloud")
	f.StringVar(&g.Config, "config", "", "path to the configuration file (env HCP_CONFIG)")
	f.StringVarP(&g.Output, "output", "o", g.Output,
		"output format: "+strings.Join(Formats[:8], ", ")+", jsonpath=, go-template=, custom-columns= (env HCP_OUTPUT; default table)")
	f.StringVar(&g.jq, "jq", "", "filter the JSON output with a jq expression")
	f.StringSliceVar(&g.Columns, "columns", nil, "table columns to show, in order; may include -o wide columns")
	f.StringVar(&g.sort, "sort", "", "sort a list by a column or JSON field; use -FIELD for descending order")
	f.StringVar(&g.color, "color", "auto", "when to use color: auto, always, never")
	f.BoolVar(&g.noHeaders, "no-headers", false, "omit table headers")
	f.BoolVarP(&g.verbose, "verbose", "v", false, "log every request to stderr")
	f.BoolVar(&g.debug, "debug", false, "log every request with its headers (secrets are redacted)")
	f.StringVar(&g.CAFile, "ca-file", "", "PEM file of CA certificates to trust for the server (env HCP_CA_FILE)")
}

// Prepare checks what is common to all commands, before one runs.
func (a *App) Prepare(cmd *cobra.Command) error {
	a.FlagSet, a.Path = cmd.Flags(), strings.Fields(cmd.CommandPath())[1:]
	a.names = a.newNameCache(cmd.Context())
	if a.Global.Output == "" {
		a.Global.Output = FormatTable
	}
	valid := formatsOf(cmd)
	if wrong, _, _ := strings.Cut(a.Global.Output, "="); !slices.Contains(valid, wrong) {
		a.Global.Output = FormatTable
		return failure.Usage("unknown_output", "unknown output format %q; valid formats are %s", wrong, strings.Join(valid, ", "))
	}
	if err := a.compileShape(); err != nil {
		return err
	}
	switch a.Global.color {
	case "auto", "always", "never":
	default:
		return failure.Usage("invalid_flag", "--color must be auto, always or never, not %q", a.Global.color)
	}
	trimLists(a.FlagSet)
	a.warnAboutQuotes(a.FlagSet)
	for _, w := range a.Env.misspelt() {
		a.Warn(w)
	}
	return a.selectRegion(cmd.Context(), cmd.Flags().Args())
}

// Finish turns the end of a command into what is printed and the exit code.
func (a *App) Finish(ctx context.Context, err error) int {
	defer a.tellDryRun()
	if err == nil {
		a.FlushWarnings()
		return 0
	}
	if v, ok := errors.AsType[Verdict](err); ok {
		a.FlushWarnings()
		return int(v)
	}
	f := a.ExplainFailure(ctx, err)
	if f.Try == "" && f.Hint == "" && !f.Answered && f.Code == hcp.CodeInvalidRequest {
		f.Try = a.CommandLine(append(slices.Clone(a.Path), "--help")...)
	}
	if a.Global.Output == FormatJSON || a.Global.Output == FormatJSONLines {
		f.PrintJSON(a.IO.Err, a.Warnings)
		return f.ExitCode()
	}
	a.FlushWarnings()
	for _, item := range f.Items {
		item.Err.Print(a.IO.Err, a.Paints(a.Term.Err))
		fmt.Fprintln(a.IO.Err)
	}
	f.Print(a.IO.Err, a.Paints(a.Term.Err))
	return f.ExitCode()
}

// Verdict is the end of a command that did its work and answers a script by its
// exit code alone: there is nothing to tell on stderr.
type Verdict int

func (v Verdict) Error() string { return "exit " + strconv.Itoa(int(v)) }

// ExplainFailure makes a failure of any error.
func (a *App) ExplainFailure(ctx context.Context, err error) *failure.Error {
	if f, ok := errors.AsType[*failure.Error](err); ok {
		return f
	}
	if ctx.Err() != nil {
		return &failure.Error{Code: failure.CodeInterrupted, Message: "interrupted before the server responded", Cause: err}
	}
	return a.About("", "", "").Failed(err)
}

// warnMu lets the goroutines of ForEach call Warn. It is not a field of App, which commands copy.
var warnMu sync.Mutex

// Warn keeps a remark for stderr; with -o json it travels inside a problem
// document, so that stderr stays one document.
func (a *App) Warn(text string) {
	warnMu.Lock()
	defer warnMu.Unlock()
	if !slices.Contains(a.Warnings, text) {
		a.Warnings = append(a.Warnings, text)
	}
}

func (a *App) FlushWarnings() {
	for _, w := range a.Warnings {
		fmt.Fprintf(a.IO.Err, "%s %s\n", display.Yellow.Paint("Warning:", a.Paints(a.Term.Err)), display.Printable(w))
	}
	a.Warnings = nil
}

// Note writes a remark that no script needs; JSON output does without.
func (a *App) Note(format string, args ...any) {
	if a.gathering != nil {
		format, args = "%s: "+format, append([]any{a.gathering.region}, args...)
	}
	if a.Global.Output != FormatJSON && a.Global.Output != FormatJSONLines {
		fmt.Fprintln(a.IO.Err, display.Printable(fmt.Sprintf(format, args...)))
	}
}

// prompt says what a person must do for the command to go on, whatever the output.
func (a *App) prompt(format string, args ...any) {
	fmt.Fprintln(a.IO.Err, display.Printable(fmt.Sprintf(format, args...)))
}

// Paints reports whether a stream gets colour.
func (a *App) Paints(isTTY bool) bool {
	switch a.Global.color {
	case "always":
		return true
	case "never":
		return false
	}
	return !a.Term.NoColor && (a.Term.forceColor || isTTY && !a.Term.Dumb)
}

// Given reports whether the flag stood on the command line.
func (a *App) Given(flag string) bool { return a.FlagSet != nil && a.FlagSet.Changed(flag) }

// CommandLine is a hcpctl command that can be pasted and reaches the same place:
// it keeps the flags of this run that chose context, server, project and token.
func (a *App) CommandLine(words ...string) string {
	parts := []string{"hcpctl"}
	for _, w := range words {
		parts = append(parts, display.ShellQuote(w))
	}
	add := func(flag, value string) {
		if value != "" && !slices.Contains(words, "--"+flag) {
			parts = append(parts, "--"+flag, display.ShellQuote(value))
		}
	}
	add("config", a.Global.Config)
	add("context", a.Global.Context)
	add("server", a.Global.Server)
	add("in-region", a.Global.region)
	add("token-file", a.Global.TokenFile)
	add("ca-file", a.Global.CAFile)
	project := a.Global.Project
	if project == "" && a.Known != nil && len(words) > 0 && !slices.Contains(words, "--help") && a.isProjectNoun(words[0]) {
		project = a.Known.Project
	}
	add("project", project)
	return strings.Join(parts, " ")
}

// projectNouns are the nouns whose commands act in a project.
var projectNouns = []string{"vm", "job", "event", "audit", "quota", "image", "flavor", "zone"}

// These output formats exist only for hcpctl graph.
const (
	FormatTree = "tree"
	FormatDOT  = "dot"
)

// formatsOf returns the values that -o takes on a command.
func formatsOf(cmd *cobra.Command) []string {
	if cmd.CommandPath() == "hcpctl graph" {
		return append([]string{FormatTree, FormatDOT}, Formats...)
	}
	return Formats
}

// Streams are the standard streams of the process.
type Streams struct {
	In  io.Reader
	Out io.Writer
	Err io.Writer
}

// Program is what a run gets from its process; tests make their own.
type Program struct {
	Clock clock.Clock
	Term  Terminal
	Env   Environment
	IO    Streams
	Kinds []v1.Kind // nil: v1.Kinds()
}
