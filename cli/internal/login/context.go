package cli

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// contextCommands work on the configuration file only.
func (a *app) contextCommands() *cobra.Command {
	return a.group("context", "Manage contexts (saved server, project and token settings)",
		a.contextAdd(), a.contextList(), a.contextUse(), a.contextShow(), a.contextTest(), a.contextRename(), a.contextDelete())
}

// contextView is a context without its token.
type contextView struct {
	Name      string `json:"name"`
	Current   bool   `json:"current"`
	Server    string `json:"server"`
	Project   string `json:"project"`
	HasToken  bool   `json:"has_token"`
	Sim       string `json:"sim,omitempty"`
	CAFile    string `json:"ca_file,omitempty"`
	ReadOnly  bool   `json:"read_only"`
	Protected bool   `json:"protected"`
	Colour    string `json:"colour,omitempty"`
}

func viewOfContext(c *configFile, x contextConfig) contextView {
	return contextView{Name: x.Name, Current: c.Current == x.Name, Server: x.Server, Project: x.Project, HasToken: x.Token != "" || x.TokenFile != "",
		Sim: x.Sim, CAFile: x.CAFile, ReadOnly: x.ReadOnly, Protected: x.Protected, Colour: x.Colour}
}

// guardText says what keeps the context from harm.
func (v contextView) guardText() string {
	switch {
	case v.ReadOnly:
		return "read-only"
	case v.Protected:
		return "protected"
	}
	return ""
}

var contextListing = listing[contextView]{
	noun: "contexts",
	name: func(v contextView) string { return v.Name },
	columns: []column[contextView]{
		{head: "NAME", keep: true, cell: func(_ *app, v contextView) string { return v.Name }},
		{head: "CURRENT", cell: func(_ *app, v contextView) string { return yesNo(v.Current) }},
		{head: "SERVER", cell: func(_ *app, v contextView) string { return v.Server }},
		{head: "PROJECT", cell: func(_ *app, v contextView) string { return v.Project }},
		{head: "TOKEN", cell: func(_ *app, v contextView) string { return yesNo(v.HasToken) }},
		{head: "GUARD", cell: func(_ *app, v contextView) string { return v.guardText() }},
		{head: "CA FILE", isWide: true, cell: func(_ *app, v contextView) string { return v.CAFile }},
		{head: "COLOUR", isWide: true, cell: func(_ *app, v contextView) string { return v.Colour }},
		{head: "SIM", isWide: true, cell: func(_ *app, v contextView) string { return v.Sim }},
	},
}

func (a *app) contextAdd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "add NAME", Short: "Add or update a context and switch to it",
		Long: "Add or update a context using --server, --project, --ca-file and --token-file, or their environment variables. To store a token in the context, run hcpctl login. " +
			"In a --read-only context, hcpctl sends no request that could change anything. In a --protected context, destructive commands require you to type the name, and scripts must pass --context as well as --yes.",
		Args: a.wantArgs(1, 1, "context name"),
		Example: examples(
			example{"Save a server and a project", "context add dev --server http://127.0.0.1:8080 --project demo"},
			example{"Read the token from your own file", "context add prod --server https://hcp.example.com --project shop --token-file ~/.hcp-token"},
			example{"Protect a production context from mistakes", "context add prod --protected --colour red"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	noUse := cmd.Flags().Bool("no-use", false, "do not switch to the context")
	sim := cmd.Flags().String("sim", "", "URL of the simulator's control API")
	readOnly := cmd.Flags().Bool("read-only", false, "reject all commands that make changes")
	protected := cmd.Flags().Bool("protected", false, "require typing the name to confirm destructive commands")
	colour := cmd.Flags().String("colour", "", "color of the context name in prompts: "+strings.Join(colourNames(), ", "))
	a.completeFlag(cmd, "colour", func(context.Context, string) ([]string, error) { return colourNames(), nil })
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		if *colour != "" && tagColours[*colour] == plain {
			return usage("invalid_flag", "--colour must be one of %s, not %q", strings.Join(colourNames(), ", "), *colour)
		}
		x := contextConfig{Name: args[0], Server: a.global.server, Project: a.global.project, TokenFile: absolute(a.global.tokenFile), Sim: *sim, CAFile: absolute(a.global.caFile)}
		c, err := a.updateConfig(func(c *configFile) error {
			if old := c.find(x.Name); old != nil {
				x = mergeContext(*old, x)
			}
			if a.given("read-only") {
				x.ReadOnly = *readOnly
			}
			if a.given("protected") {
				x.Protected = *protected
			}
			if a.given("colour") {
				x.Colour = *colour
			}
			if x.Server == "" {
				x.Server = a.pick("", a.env[envServer], defaultServer)
			}
			if x.Project == "" {
				x.Project = a.env[envProject]
			}
			x.Server = canonicalServer(x.Server)
			if err := checkServer(x.Server, "the context", a); err != nil {
				return err
			}
			c.put(x)
			if !*noUse {
				c.use(x.Name)
			}
			return nil
		})
		if err != nil {
			return err
		}
		return showOne(a, contextListing, viewOfContext(c, x))
	}
	return cmd
}

// mergeContext keeps what was not given. A token belongs to its server: another
// server drops it.
func mergeContext(old, changed contextConfig) contextConfig {
	merged := old
	if changed.Server != "" && !sameServer(changed.Server, old.Server) {
		merged = contextConfig{Name: old.Name, Server: changed.Server, Project: old.Project, ReadOnly: old.ReadOnly, Protected: old.Protected, Colour: old.Colour}
	}
	if changed.Project != "" {
		merged.Project = changed.Project
	}
	if changed.TokenFile != "" {
		merged.TokenFile, merged.Token = changed.TokenFile, ""
	}
	if changed.Sim != "" {
		merged.Sim = changed.Sim
	}
	if changed.CAFile != "" {
		merged.CAFile = changed.CAFile
	}
	return merged
}

// absolute is the name of a file that a context keeps: it must be found from every folder.
func absolute(file string) string {
	if file == "" || strings.HasPrefix(file, "~") { // expandHome reads that
		return file
	}
	if whole, err := filepath.Abs(file); err == nil {
		return whole
	}
	return file
}

func colourNames() []string { return slices.Sorted(maps.Keys(tagColours)) }

func (a *app) contextList() *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List contexts", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"List all contexts", "context list"}, example{"Print only the names", "context list -o name"}),
		RunE: func(*cobra.Command, []string) error {
			c, err := a.loadConfig()
			if err != nil {
				return err
			}
			views := make([]contextView, 0, len(c.Contexts))
			for _, x := range c.Contexts {
				views = append(views, viewOfContext(c, x))
			}
			return showMany(a, contextListing, views)
		},
	}
}

func (a *app) contextUse() *cobra.Command {
	return &cobra.Command{
		Use: "use NAME", Short: "Switch to a context (- for the previous one)", Args: a.wantArgs(1, 1, "context name"),
		Example:           examples(example{"Switch to a context", "context use prod"}, example{"Switch back to the previous context", "context use -"}),
		ValidArgsFunction: a.completeContexts,
		RunE: func(_ *cobra.Command, args []string) error {
			name := args[0]
			c, err := a.updateConfig(func(c *configFile) error {
				if name == "-" {
					if name = c.Previous; name == "" {
						return usage("no_previous_context", "there is no previous context").withTry(a.commandLine("context", "list"))
					}
				}
				if c.find(name) == nil {
					return noContext(a, c, name, "")
				}
				c.use(name)
				return nil
			})
			if err != nil {
				return err
			}
			return showOne(a, contextListing, viewOfContext(c, *c.find(name)))
		},
	}
}

func (a *app) contextShow() *cobra.Command {
	return &cobra.Command{
		Use: "show [NAME]", Short: "Show a context (default: the current one)", Args: a.wantArgs(0, 1, "context name"),
		Example:           examples(example{"Show the current context", "context show"}, example{"Print as JSON; the token is never shown", "context show prod -o json"}),
		ValidArgsFunction: a.completeContexts,
		RunE: func(_ *cobra.Command, args []string) error {
			c, err := a.loadConfig()
			if err != nil {
				return err
			}
			name := c.Current
			for _, n := range []string{a.env[envContext], a.global.context} {
				if n != "" {
					name = n
				}
			}
			if len(args) == 1 {
				name = args[0]
			}
			if name == "" {
				return usage("no_context", "no current context is set").withTry(a.commandLine("context", "list"))
			}
			x := c.find(name)
			if x == nil {
				return noContext(a, c, name, "")
			}
			return showOne(a, contextListing, viewOfContext(c, *x))
		},
	}
}

func (a *app) contextRename() *cobra.Command {
	return &cobra.Command{
		Use: "rename NAME NEW-NAME", Short: "Rename a context", Args: a.wantArgs(2, 2, "current name and the new name"),
		Example:           examples(example{"Rename a context", "context rename dev laptop"}, example{"Print the result as JSON", "context rename dev laptop -o json"}),
		ValidArgsFunction: a.completeContexts,
		RunE: func(_ *cobra.Command, args []string) error {
			c, err := a.updateConfig(func(c *configFile) error {
				switch {
				case c.find(args[0]) == nil:
					return noContext(a, c, args[0], "")
				case c.find(args[1]) != nil:
					f := usage("name_taken", "context %q already exists; nothing was done", args[1])
					f.Code, f.Exit = "CONFLICT", 0
					return f.withTry(a.commandLine("context", "list"))
				}
				c.rename(args[0], args[1])
				return nil
			})
			if err != nil {
				return err
			}
			return showOne(a, contextListing, viewOfContext(c, *c.find(args[1])))
		},
	}
}

func (a *app) contextDelete() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete NAME", Aliases: []string{"rm"}, Short: "Delete a context and its stored token", Args: a.wantArgs(1, 1, "context name"),
		Example:           examples(example{"Delete after a confirmation prompt", "context delete dev"}, example{"Skip the confirmation prompt", "context delete dev --yes"}),
		ValidArgsFunction: a.completeContexts,
	}
	yes := confirmFlag(cmd)
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		c, err := a.loadConfig()
		if err != nil {
			return err
		}
		x := c.find(args[0])
		if x == nil {
			return noContext(a, c, args[0], "")
		}
		view := viewOfContext(c, *x)
		if err := a.confirm(*yes, "context delete", args, "context", "Its stored token is also deleted."); err != nil {
			return err
		}
		_, err = a.updateConfig(func(c *configFile) error {
			c.remove(args[0])
			return nil
		})
		if err != nil {
			return err
		}
		return showOne(a, contextListing, view)
	}
	return cmd
}

func noContext(a *app, c *configFile, name, asked string) error {
	f := &failure{Code: "NOT_FOUND", Reason: "no_context", Message: "context " + shellQuote(name) + " not found"}
	if asked != "" {
		f.Message += " (" + asked + ")"
	}
	if near := suggestWord(name, c.names()); near != "" {
		f.Message += "; did you mean " + shellQuote(near) + "?"
	}
	f.Try = "hcpctl context list"
	return f
}
