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
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func uiCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "ui [VIEW [FILTER...]]", Short: "Open a live dashboard of VMs, jobs and clusters", Args: cobra.ArbitraryArgs,
		Long: "Open a terminal dashboard to watch and manage VMs, jobs, clusters and other resources. Press ? to list the keys. Every change asks for confirmation, " +
			"and the default choice changes nothing. With an operator token, the dashboard shows all projects.",
		Example: command.Examples(command.Example("Show the project's VMs", "ui"), command.Example("Show failed jobs", "ui jobs state=failed"),
			command.Example("Browse without allowing changes", "ui --read-only"),
			command.Example("Use line-by-line output for a screen reader", "ui --plain")),
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			var names []string
			for _, v := range data.Kinds(a.Kinds).Views() {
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
	recording := f.String("replay", "", "replay a recording saved with ctrl+r")
	a.OnCompleteFlag(cmd, "theme", cobra.FixedCompletions(model.Themes(), cobra.ShellCompDirectiveNoFileComp))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !slices.Contains(model.Themes(), opt.Theme) {
			return failure.Usage("invalid_flag", "unknown theme %q; valid themes are %s", opt.Theme, strings.Join(model.Themes(), ", "))
		}
		if !a.Paints(a.Term.Out) {
			opt.Theme = "mono"
		}
		opt.IsASCII = opt.IsASCII || !isUTF8(a.Env)
		opt.In, opt.Out, opt.Env, opt.Clock = a.IO.In, a.IO.Out, environ(a), a.Clock
		opt.View, opt.Folder, opt.Self = strings.Join(args, " "), stateFolder(a), self(a)
		if opt.View == "" {
			opt.View = "vms"
		}
		opt.Dial = func(context, project string) (tui.Session, error) {
			before, known := a.Global, a.Known
			s, err := dashboardAt(a, context, project, *readOnly)
			if err != nil { // it stays where it is
				a.Global, a.Known = before, known
			}
			if f, is := errors.AsType[*failure.Error](err); is && context+project != "" { // told on the screen
				err = hcp.Errorf(f.Code, f.Reason, "%s", f.Message)
			}
			return s, err
		}
		if *plain {
			return tui.RunPlain(cmd.Context(), opt)
		}
		if !a.Term.In || !a.Term.Out || a.Term.Dumb {
			return failure.Usage("no_terminal", "the dashboard requires a terminal with cursor control; use --plain instead").
				WithTry(a.CommandLine("ui", "--plain"))
		}
		opt.In = a.IO.In.(command.Interruptible).Reader // the terminal itself: it is put into raw mode
		var err error
		if *recording != "" {
			err = replay(a, cmd, opt, *recording)
		} else {
			err = tui.Run(cmd.Context(), opt)
		}
		if err == nil && cmd.Context().Err() != nil {
			return &failure.Error{Code: failure.CodeInterrupted, Message: "the dashboard was interrupted; VMs and jobs are not affected"}
		}
		return err
	}
	return cmd
}

func replay(a *command.App, cmd *cobra.Command, opt tui.Options, name string) error {
	f, err := command.OpenFile(name)
	if err != nil {
		return failure.Usage("unreadable", "cannot read the recording: %v", err)
	}
	defer f.Close()
	return tui.Replay(cmd.Context(), opt, f)
}

// dashboardAt is where the dashboard goes with ":ctx" and ":project"; an empty name
// stays where it is.
func dashboardAt(a *command.App, context, project string, isReadOnly bool) (tui.Session, error) {
	if context != "" {
		a.Global.Context, a.Global.Project, a.Global.Server, a.Global.TokenFile, a.Known = context, "", "", "", nil
	}
	if project != "" {
		a.Global.Project, a.Known = project, nil
	}
	t, err := a.SignedIn()
	if err != nil {
		return tui.Session{}, err
	}
	if !t.IsOps() {
		if t, err = a.InProject(); err != nil {
			return tui.Session{}, err
		}
	}
	c, err := a.Connect(t)
	if err != nil {
		return tui.Session{}, err
	}
	config, err := a.LoadConfig()
	if err != nil {
		return tui.Session{}, err
	}
	place := model.Place{
		Server:      t.Server,
		Context:     t.Context,
		Project:     t.Project,
		Contexts:    config.Names(),
		IsReadOnly:  isReadOnly || t.IsReadOnly,
		IsProtected: t.IsProtected,
		HasConsole:  a.IsCommand("vm", "console"),
	}
	source := data.NewSource(c, t.Project, t.IsOps())
	source.Kinds = a.Kinds
	if t.Source != nil {
		source.AwaitToken = t.Source.AwaitRenewal
	}
	return tui.Session{Source: source, Place: place}, nil
}

// self is hcpctl with other arguments, at the place that the dashboard shows. Tokens
// travel in the environment and in files, never in arguments.
func self(a *command.App) func(place model.Place, args []string) *exec.Cmd {
	return func(place model.Place, args []string) *exec.Cmd {
		program, err := os.Executable()
		if err != nil {
			program = "hcpctl"
		}
		words := slices.Clone(args)
		for _, f := range [][2]string{{"config", a.Global.Config}, {"context", a.Global.Context}, {"server", a.Global.Server},
			{"token-file", a.Global.TokenFile}, {"project", place.Project}} {
			if f[1] != "" {
				words = append(words, "--"+f[0], f[1])
			}
		}
		cmd := exec.Command(program, words...)
		cmd.Env = environ(a)
		return cmd
	}
}

// isUTF8 reports whether the locale takes more than ASCII; who has none is not asked to
// do without.
func isUTF8(e command.Environment) bool {
	locale := strings.ToLower(cmp.Or(e["LC_ALL"], e["LC_CTYPE"], e["LANG"]))
	return locale == "" || strings.Contains(locale, "utf-8") || strings.Contains(locale, "utf8")
}

func environ(a *command.App) []string {
	env := make([]string, 0, len(a.Env))
	for k, v := range a.Env {
		env = append(env, k+"="+v)
	}
	slices.Sort(env)
	return env
}

// stateFolder is for what the user may want again and no command needs.
func stateFolder(a *command.App) string {
	if dir := a.Env["XDG_STATE_HOME"]; filepath.IsAbs(dir) {
		return filepath.Join(dir, "hcp")
	}
	return filepath.Join(a.Env["HOME"], ".local", "state", "hcp")
}
