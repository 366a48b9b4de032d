package cli

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/cli/tui"
	"github.com/lotuscloud/hcp/cli/tui/data"
	"github.com/lotuscloud/hcp/cli/tui/model"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (a *app) uiCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "ui [VIEW [FILTER...]]", Short: "Open a live dashboard of VMs, jobs and clusters", Args: cobra.ArbitraryArgs,
		Long: "Open a terminal dashboard to watch and manage VMs, jobs, clusters and other resources. Press ? to list the keys. Every change asks for confirmation, " +
			"and the default choice changes nothing. With an operator token, the dashboard shows all projects.",
		Example: examples(example{"Show the project's VMs", "ui"}, example{"Show failed jobs", "ui jobs state=failed"},
			example{"Browse without allowing changes", "ui --read-only"}, example{"Use line-by-line output for a screen reader", "ui --plain"}),
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			var names []string
			for _, v := range data.Kinds(a.kinds).Views() {
				if len(args) == 0 && v.Missing(nil) == "" {
					names = append(names, v.Name+"\t"+v.About)
				}
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
	}
	var opt tui.Options
	f := cmd.Flags()
	f.StringVar(&opt.Theme, "theme", "default", "color theme: "+strings.Join(model.Themes(), ", ")+" (NO_COLOR selects mono)")
	f.BoolVar(&opt.IsASCII, "ascii", false, "use only ASCII characters")
	f.BoolVar(&opt.HasMouse, "mouse", false, "enable mouse support (disables text selection in the terminal)")
	readOnly := f.Bool("read-only", false, "disable all actions that make changes")
	plain := f.Bool("plain", false, "use line-by-line output, for screen readers and pipes")
	replay := f.String("replay", "", "replay a recording saved with ctrl+r")
	a.onCompleteFlag(cmd, "theme", cobra.FixedCompletions(model.Themes(), cobra.ShellCompDirectiveNoFileComp))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !slices.Contains(model.Themes(), opt.Theme) {
			return usage("invalid_flag", "unknown theme %q; valid themes are %s", opt.Theme, strings.Join(model.Themes(), ", "))
		}
		if !a.paints(a.term.out) {
			opt.Theme = "mono"
		}
		opt.IsASCII = opt.IsASCII || !a.env.isUTF8()
		opt.In, opt.Out, opt.Env, opt.Clock = a.io.In, a.io.Out, a.environ(), a.clock
		opt.View, opt.Folder, opt.Self = strings.Join(args, " "), a.stateFolder(), a.self
		if opt.View == "" {
			opt.View = "vms"
		}
		opt.Dial = func(context, project string) (tui.Session, error) {
			before, known := a.global, a.known
			s, err := a.dashboardAt(context, project, *readOnly)
			if err != nil { // it stays where it is
				a.global, a.known = before, known
			}
			if f, is := errors.AsType[*failure](err); is && context+project != "" { // told on the screen
				err = hcp.Errorf(f.Code, f.Reason, "%s", f.Message)
			}
			return s, err
		}
		if *plain {
			return tui.RunPlain(cmd.Context(), opt)
		}
		if !a.term.in || !a.term.out || a.term.dumb {
			return usage("no_terminal", "the dashboard requires a terminal with cursor control; use --plain instead").withTry(a.commandLine("ui", "--plain"))
		}
		opt.In = a.io.In.(interruptible).r // the terminal itself: it is put into raw mode
		var err error
		if *replay != "" {
			err = a.replay(cmd, opt, *replay)
		} else {
			err = tui.Run(cmd.Context(), opt)
		}
		if err == nil && cmd.Context().Err() != nil {
			return &failure{Code: codeInterrupted, Message: "the dashboard was interrupted; VMs and jobs are not affected"}
		}
		return err
	}
	return cmd
}

func (a *app) replay(cmd *cobra.Command, opt tui.Options, name string) error {
	f, err := openFile(name)
	if err != nil {
		return usage("unreadable", "cannot read the recording: %v", err)
	}
	defer f.Close()
	return tui.Replay(cmd.Context(), opt, f)
}

// dashboardAt is where the dashboard goes with ":ctx" and ":project"; an empty name
// stays where it is.
func (a *app) dashboardAt(context, project string, isReadOnly bool) (tui.Session, error) {
	if context != "" {
		a.global.context, a.global.project, a.global.server, a.global.tokenFile, a.known = context, "", "", "", nil
	}
	if project != "" {
		a.global.project, a.known = project, nil
	}
	t, err := a.signedIn()
	if err != nil {
		return tui.Session{}, err
	}
	if !t.isOps() {
		if t, err = a.inProject(); err != nil {
			return tui.Session{}, err
		}
	}
	c, err := a.connect(t)
	if err != nil {
		return tui.Session{}, err
	}
	config, err := a.loadConfig()
	if err != nil {
		return tui.Session{}, err
	}
	place := model.Place{Server: t.server, Context: t.context, Project: t.project, Contexts: config.names(), IsReadOnly: isReadOnly || t.isReadOnly, IsProtected: t.isProtected, HasConsole: a.isCommand("vm", "console")}
	source := data.NewSource(c, t.project, t.isOps())
	source.Kinds = a.kinds
	if t.source != nil {
		source.AwaitToken = t.source.awaitRenewal
	}
	return tui.Session{Source: source, Place: place}, nil
}

// self is hcpctl with other arguments, at the place that the dashboard shows. Tokens
// travel in the environment and in files, never in arguments.
func (a *app) self(place model.Place, args []string) *exec.Cmd {
	program, err := os.Executable()
	if err != nil {
		program = "hcpctl"
	}
	words := slices.Clone(args)
	for _, f := range [][2]string{{"config", a.global.config}, {"context", a.global.context}, {"server", a.global.server},
		{"token-file", a.global.tokenFile}, {"project", place.Project}} {
		if f[1] != "" {
			words = append(words, "--"+f[0], f[1])
		}
	}
	cmd := exec.Command(program, words...)
	cmd.Env = a.environ()
	return cmd
}

// isUTF8 reports whether the locale takes more than ASCII; who has none is not asked to
// do without.
func (e environment) isUTF8() bool {
	locale := strings.ToLower(cmp.Or(e["LC_ALL"], e["LC_CTYPE"], e["LANG"]))
	return locale == "" || strings.Contains(locale, "utf-8") || strings.Contains(locale, "utf8")
}

func (a *app) environ() []string {
	env := make([]string, 0, len(a.env))
	for k, v := range a.env {
		env = append(env, k+"="+v)
	}
	slices.Sort(env)
	return env
}

// stateFolder is for what the user may want again and no command needs.
func (a *app) stateFolder() string {
	if dir := a.env["XDG_STATE_HOME"]; filepath.IsAbs(dir) {
		return filepath.Join(dir, "hcp")
	}
	return filepath.Join(a.env["HOME"], ".local", "state", "hcp")
}
