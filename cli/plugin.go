package cli

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/command"
)

// pluginPrefix: the program hcpctl-foo on the PATH is the command hcpctl foo.
const pluginPrefix = "hcpctl-"

// plugin finds the program behind a first word that is no command of ours: a
// plugin can add, never replace.
func plugin(a *command.App, root *cobra.Command, args []string) (path string, ok bool) {
	if len(args) == 0 || strings.HasPrefix(args[0], "-") || strings.ContainsAny(args[0], `/\.`) || strings.HasPrefix(args[0], "__") {
		return "", false
	}
	if at, _, err := root.Find(args[:1]); err == nil && at != root {
		return "", false
	}
	for _, p := range plugins(a) {
		if p.Name == args[0] {
			return p.Path, true
		}
	}
	return "", false
}

// runPlugin gives it the streams and tells it where to work. The token is not in its
// arguments nor its environment, unless it stood there: hcpctl token print has it.
func runPlugin(ctx context.Context, a *command.App, path string, args []string) error {
	t, err := a.Target()
	if err != nil {
		return err
	}
	env := a.Env.With(map[string]string{command.EnvServer: t.Server, command.EnvProject: t.Project, command.EnvContext: t.Context})
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Cancel = func() error { return nil } // the terminal tells it, too; one that stays is ended
	return a.RunProgram("plugin", cmd, env)
}

// pluginView is one plugin on the PATH.
type pluginView struct {
	Name string `json:"name"`
	Path string `json:"path"`
}

var pluginListing = command.Listing[pluginView]{
	Noun: "plugins", Name: func(p pluginView) string { return p.Name },
	Columns: []command.Column[pluginView]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, p pluginView) string { return p.Name }},
		{Head: "PATH", Keep: true, Cell: func(_ *command.App, p pluginView) string { return p.Path }},
	},
}

func pluginCommands(a *command.App) *cobra.Command {
	return a.Group("plugin", "Inspect hcpctl plugins", &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the plugins on the PATH", Args: a.WantArgs(0, 0, ""),
		Long: "List plugins. An executable named hcpctl-foo on the PATH becomes the command hcpctl foo. It receives the server, project and context in " +
			"HCP_SERVER, HCP_PROJECT and HCP_CONTEXT, and can get a token by running hcpctl token print. A plugin cannot override a built-in command.",
		Example: command.Examples(command.Example("List all plugins", "plugin list"),
			command.Example("Print names and paths as JSON", "plugin list -o json")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			var list []pluginView
			for _, p := range plugins(a) {
				if at, _, err := cmd.Root().Find([]string{p.Name}); err == nil && at != cmd.Root() {
					a.Warn(p.Path + " is ignored: " + p.Name + " is a built-in command")
					continue
				}
				list = append(list, p)
			}
			return command.ShowMany(a, pluginListing, list)
		},
	})
}

// plugins are what the PATH has; of two with one name the first counts.
func plugins(a *command.App) (found []pluginView) {
	for _, dir := range filepath.SplitList(a.Env["PATH"]) {
		entries, err := os.ReadDir(dir)
		if err != nil || !filepath.IsAbs(dir) { // never from the folder one happens to be in
			continue
		}
		for _, e := range entries {
			name, ok := strings.CutPrefix(e.Name(), pluginPrefix)
			name = strings.TrimSuffix(name, ".exe")
			if !ok || name == "" || slices.ContainsFunc(found, func(p pluginView) bool { return p.Name == name }) {
				continue
			}
			info, err := os.Stat(filepath.Join(dir, e.Name()))
			if err != nil || info.IsDir() || runtime.GOOS != "windows" && info.Mode()&0o111 == 0 {
				continue
			}
			found = append(found, pluginView{name, filepath.Join(dir, e.Name())})
		}
	}
	return found
}

func tokenCommands(a *command.App) *cobra.Command {
	return a.Group("token", "Access the current token", &cobra.Command{
		Use: "print", Short: "Print the current token for use by other API clients", Args: a.WantArgs(0, 0, ""),
		Long: "Print the token that hcpctl would use, and nothing else. Keep it secret: anyone who has it can act as you until it expires or you log out.",
		Example: command.Examples(command.Example("Pass the token to another program", "token print | my-report --token-stdin"),
			command.Example("Print the token of another context", "token print --context prod")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			t, err := a.SignedIn()
			if err == nil {
				t.Token, err = a.UsableToken(cmd.Context(), t)
			}
			if err != nil {
				return err
			}
			if a.IsForPeople() {
				return a.Write([]byte(t.Token.Reveal() + "\n"))
			}
			return a.PrintDocument(map[string]string{"token": t.Token.Reveal()})
		},
	})
}
