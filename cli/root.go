package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/command"
)

const rootLong = `hcpctl is the command-line client for HCP, the LotusCloud compute control plane.

Commands have the form NOUN VERB, for example hcpctl vm create. Resources can be
given by name, ID or LRN. Results go to stdout and all other output to stderr.

Set the server, project and token with --server, --project and --token-file, with
HCP_SERVER, HCP_PROJECT and HCP_TOKEN, or with a context (hcpctl context add).
Flags override environment variables, which override the context.`

// newRoot is the whole command tree.
func newRoot(a *command.App) *cobra.Command {
	root := &cobra.Command{
		Use: "hcpctl", Short: "Manage VMs on any hypervisor", Long: rootLong,
		Example: command.Examples(
			command.Example("Create a VM and wait until it is running",
				"vm create web-1 --image tiny --flavor small --ssh-key ~/.ssh/id_ed25519.pub"),
			command.Example("List VMs", "vm list -o wide")),
		SilenceUsage: true, SilenceErrors: true, Version: Version(),
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error { return a.Prepare(cmd) },
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return a.UnknownCommand(cmd, args)
			}
			return cmd.Help()
		},
		Args: cobra.ArbitraryArgs,
	}
	a.Tree, a.Version, a.Services, a.AllCommands = root, Version(), services(), Commands
	root.CompletionOptions.DisableDefaultCmd = true
	root.SetFlagErrorFunc(a.FlagError)
	root.SetUsageTemplate(usageTemplate)
	root.SetVersionTemplate("{{.Version}}\n")
	a.AddGlobalFlags(root.PersistentFlags())
	a.CompleteGlobalFlags(root)
	addCommands(a, root)
	root.SetHelpCommand(helpCommand(a, root))
	a.AddDryRun(root)
	a.AddAllRegions(root)
	a.AddEmptyCheck(root)
	command.AddSpellings(root)
	return root
}

// helpCommand is cobra's, but a topic that does not exist is an error.
func helpCommand(a *command.App, root *cobra.Command) *cobra.Command {
	return &cobra.Command{
		Use: "help [COMMAND]", Short: "Show help for a command or topic", Hidden: true,
		Example: command.Examples(command.Example("Show help for a command", "help vm create"),
			command.Example("List the exit codes", "help exit-codes")),
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			at, _, err := root.Find(args)
			if err != nil {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			var names []string
			for _, c := range at.Commands() {
				names = append(names, c.Name()+"\t"+c.Short)
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			at, rest, err := root.Find(args)
			if err != nil || len(rest) > 0 && at.HasSubCommands() || at == nil {
				word := args[len(args)-1]
				if len(rest) > 0 {
					word = rest[0]
				}
				if at == nil {
					at = root
				}
				return a.UnknownCommand(at, []string{word})
			}
			at.InitDefaultHelpFlag()
			return at.Help()
		},
	}
}

// Commands lists every command that does something, as it is typed: "vm create".
// An alias is listed beside its command.
func Commands() []string {
	var paths []string
	var walk func(cmd *cobra.Command, path string)
	walk = func(cmd *cobra.Command, path string) {
		for _, c := range cmd.Commands() {
			for _, name := range append([]string{c.Name()}, c.Aliases...) {
				at := strings.TrimSpace(path + " " + name)
				if c.HasSubCommands() {
					walk(c, at)
				}
				if c.Runnable() && !command.IsGroup(c) {
					paths = append(paths, at)
				}
			}
		}
	}
	walk(docRoot(), "")
	slices.Sort(paths)
	return paths
}

// usageTemplate leaves out what a noun cannot do: run by itself.
const usageTemplate = `Usage:
{{- if .HasAvailableSubCommands}}
  {{.CommandPath}} COMMAND [flags]
{{- else}}
  {{.UseLine}}
{{- end}}
{{- if gt (len .Aliases) 0}}

Aliases:
  {{.NameAndAliases}}
{{- end}}
{{- if .HasExample}}

Examples:
{{.Example}}
{{- end}}
{{- if .HasAvailableSubCommands}}
{{- $cmds := .Commands}}
{{- if eq (len .Groups) 0}}

Commands:
{{- range $cmds}}{{if .IsAvailableCommand}}
  {{rpad .Name .NamePadding}} {{.Short}}
{{- end}}{{end}}
{{- else}}
{{- range $group := .Groups}}

{{.Title}}
{{- range $cmds}}{{if (and (eq .GroupID $group.ID) .IsAvailableCommand)}}
  {{rpad .Name .NamePadding}} {{.Short}}
{{- end}}{{end}}
{{- end}}
{{- end}}
{{- end}}
{{- if .HasAvailableLocalFlags}}

Flags:
{{.LocalFlags.FlagUsages | trimTrailingWhitespaces}}
{{- end}}
{{- if .HasAvailableInheritedFlags}}

Global flags:
{{.InheritedFlags.FlagUsages | trimTrailingWhitespaces}}
{{- end}}
{{- if .HasHelpSubCommands}}

Help topics:
{{- range .Commands}}{{if .IsAdditionalHelpTopicCommand}}
  {{rpad .CommandPath .CommandPathPadding}} {{.Short}}
{{- end}}{{end}}
{{- end}}
`
