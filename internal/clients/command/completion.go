package command

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// completionPatience bounds what a press of Tab may take.
const completionPatience = 2 * time.Second

// completionMost is how many names are offered.
const completionMost = 200

// WordsFunc lists words for completion, each perhaps with a tab and a remark.
type WordsFunc func(ctx context.Context, prefix string) ([]string, error)

func (a *App) CompletionCommand(root *cobra.Command) *cobra.Command {
	shells := map[string]func(*bytes.Buffer) error{
		"bash":       func(b *bytes.Buffer) error { return root.GenBashCompletionV2(b, true) },
		"zsh":        func(b *bytes.Buffer) error { return root.GenZshCompletion(b) },
		"fish":       func(b *bytes.Buffer) error { return root.GenFishCompletion(b, true) },
		"powershell": func(b *bytes.Buffer) error { return root.GenPowerShellCompletionWithDesc(b) },
	}
	return &cobra.Command{
		Use: "completion bash|zsh|fish|powershell", Short: "Generate a shell completion script", Args: a.WantArgs(1, 1, "shell"),
		Long: "Generate a shell completion script. It completes commands, flags and resource names from the server.",
		Example: Examples(
			ExampleLine{"Enable completion in the current bash session", "completion bash > /tmp/hcpctl.bash && . /tmp/hcpctl.bash"},
			ExampleLine{"Install completion permanently for fish", "completion fish > ~/.config/fish/completions/hcpctl.fish"}),
		ValidArgs: []string{"bash", "zsh", "fish", "powershell"},
		RunE: func(_ *cobra.Command, args []string) error {
			generate, ok := shells[args[0]]
			if !ok {
				return failure.Usage("unknown_shell", "unsupported shell %q; supported shells are bash, zsh, fish and powershell", args[0])
			}
			var b bytes.Buffer
			if err := generate(&b); err != nil {
				return err
			}
			return a.Write(b.Bytes())
		},
	}
}

// Complete asks for words; trouble of any kind offers nothing and says nothing.
func (a *App) Complete(cmd *cobra.Command, words WordsFunc, taken []string, prefix string) ([]string, cobra.ShellCompDirective) {
	ctx := cmd.Context()
	if ctx == nil {
		ctx = context.Background()
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := a.Clock.AfterFunc(completionPatience, cancel)
	defer stop()
	if words == nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	a.cacheCompletion()
	found, err := words(ctx, prefix)
	a.Warnings = nil
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var out []string
	for _, w := range found {
		name, _, _ := strings.Cut(w, "\t")
		if !strings.HasPrefix(name, prefix) || name == "" || contains(taken, name) {
			continue
		}
		if out = append(out, printableTab(w)); len(out) >= completionMost {
			break
		}
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}

// printableTab keeps the one tab that divides word and remark.
func printableTab(w string) string {
	name, remark, ok := strings.Cut(w, "\t")
	if !ok {
		return display.Printable(name)
	}
	return display.Printable(name) + "\t" + display.Printable(remark)
}

func contains(words []string, word string) bool {
	for _, w := range words {
		if w == word {
			return true
		}
	}
	return false
}

// CompleteOne completes a command's first argument.
func (a *App) CompleteOne(words WordsFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return a.Complete(cmd, words, nil, prefix)
	}
}

// CompleteMany completes every argument, and leaves out the words that were already given.
func (a *App) CompleteMany(words WordsFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		return a.Complete(cmd, words, args, prefix)
	}
}

// CompleteFlag registers completion of a flag's value. It fails only for a flag
// that does not exist, which every test of the tree would show.
func (a *App) CompleteFlag(cmd *cobra.Command, flag string, words WordsFunc) {
	a.OnCompleteFlag(cmd, flag, func(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		return a.Complete(cmd, words, nil, prefix)
	})
}

// OnCompleteFlag registers fn only when a shell asks for completions. Cobra keeps it in a global map, which would keep
// the whole command tree of every run in a program that embeds hcpctl.
func (a *App) OnCompleteFlag(cmd *cobra.Command, flag string, fn cobra.CompletionFunc) {
	if cmd.Flag(flag) == nil {
		panic("no flag " + flag + " to complete")
	}
	if slices.Contains(a.Args, cobra.ShellCompRequestCmd) || slices.Contains(a.Args, cobra.ShellCompNoDescRequestCmd) {
		if err := cmd.RegisterFlagCompletionFunc(flag, fn); err != nil {
			panic(err)
		}
	}
}

// CompleteFlagOrFile is CompleteFlag for a flag that also takes a file, which the shell offers if no word matches.
func (a *App) CompleteFlagOrFile(cmd *cobra.Command, flag string, words WordsFunc) {
	a.OnCompleteFlag(cmd, flag, func(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		found, _ := a.Complete(cmd, words, nil, prefix)
		return found, cobra.ShellCompDirectiveDefault
	})
}

func (a *App) CompleteGlobalFlags(root *cobra.Command) {
	a.CompleteFlag(root, "output", func(context.Context, string) ([]string, error) { return Formats, nil })
	a.CompleteFlag(root, "color", func(context.Context, string) ([]string, error) { return []string{"auto", "always", "never"}, nil })
	a.CompleteFlag(root, "context", a.ContextNames)
	a.CompleteFlag(root, "in-region", a.RegionNames)
	a.CompleteFlag(root, "project", a.ProjectNames)
}

func (a *App) CompleteContexts(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return a.CompleteOne(a.ContextNames)(cmd, args, prefix)
}

func (a *App) ContextNames(context.Context, string) ([]string, error) {
	c, err := a.LoadConfig()
	if err != nil {
		return nil, err
	}
	return c.Names(), nil
}

func (a *App) VMNames(ctx context.Context, _ string) ([]string, error) {
	p, err := a.Project()
	if err != nil {
		return nil, err
	}
	page, err := p.ListVMs(ctx, client.ListVMs{PageSize: completionMost})
	return WordsOf(page.Items, err, func(v hcp.VMView) (string, string) { return vmName(v), StateText(v) })
}

func (a *App) JobIDs(ctx context.Context, _ string) ([]string, error) {
	p, err := a.Project()
	if err != nil {
		return nil, err
	}
	l := client.ListJobs{PageSize: 50}
	if slices.ContainsFunc(a.Kinds, v1.Kind.HasJobs) {
		l.TargetKind = "all"
	}
	page, err := p.ListJobs(ctx, l)
	return WordsOf(page.Items, err, func(j hcp.JobView) (string, string) {
		return string(j.ID), string(j.Kind) + " " + subject(j) + " " + string(j.State)
	})
}

func (a *App) ImageNames(ctx context.Context, _ string) ([]string, error) {
	if isOps, err := a.IsOps(); err != nil || isOps {
		return opsNameWords(ctx, a, (*client.Ops).ListImages, func(v v1.OpsImage) string { return ImageRef(v.Image) })
	}
	page, err := OfProject(a, (*client.Project).ListImages)(ctx)
	return nameWords(page.Items, err, ImageRef)
}

func (a *App) FlavorNames(ctx context.Context, _ string) ([]string, error) {
	if isOps, err := a.IsOps(); err != nil || isOps {
		return opsNameWords(ctx, a, (*client.Ops).ListFlavors, func(v v1.Flavor) string { return v.Name })
	}
	page, err := OfProject(a, (*client.Project).ListFlavors)(ctx)
	return nameWords(page.Items, err, func(v v1.Flavor) string { return v.Name })
}

func (a *App) ZoneNames(ctx context.Context, _ string) ([]string, error) {
	if isOps, err := a.IsOps(); err != nil || isOps {
		return opsNameWords(ctx, a, (*client.Ops).ListZones, func(v v1.OpsZone) string { return v.Name })
	}
	page, err := OfProject(a, (*client.Project).ListZones)(ctx)
	return nameWords(page.Items, err, func(v v1.Zone) string { return v.Name })
}

func (a *App) ClusterNames(ctx context.Context, _ string) ([]string, error) {
	return opsNameWords(ctx, a, (*client.Ops).ListClusters, func(v hcp.ClusterView) string { return v.Name })
}

func (a *App) OrgNames(ctx context.Context, _ string) ([]string, error) {
	return opsNameWords(ctx, a, (*client.Ops).ListOrgs, func(v v1.Org) string { return v.Name })
}

// ProjectNames are those the token reaches.
func (a *App) ProjectNames(ctx context.Context, _ string) ([]string, error) {
	if isOps, err := a.IsOps(); err != nil || isOps {
		o, err := a.Ops()
		if err != nil {
			return nil, err
		}
		page, err := o.ListProjects(ctx, "")
		return nameWords(page.Items, err, func(v v1.Project) string { return v.Name })
	}
	me, err := a.Me(ctx)
	return nameWords(me.Projects, err, func(v v1.ProjectAccess) string { return v.Name })
}

func StateWords(context.Context, string) ([]string, error) {
	return strings.Split(display.JoinWords(hcp.States()), ", "), nil
}
func JobStateWords(context.Context, string) ([]string, error) {
	return strings.Split(display.JoinWords(hcp.JobStates()), ", "), nil
}
func (a *App) JobKindWords(context.Context, string) ([]string, error) {
	return strings.Split(display.JoinWords(a.JobKinds()), ", "), nil
}

func WaitWords(context.Context, string) ([]string, error) {
	return []string{"state=running", "state=stopped", "state=running,stopped", "address", "deleted"}, nil
}

func DriftPolicyWords(context.Context, string) ([]string, error) {
	return strings.Split(display.JoinWords(hcp.DriftPolicies()), ", "), nil
}

func (a *App) ProviderNames(ctx context.Context, _ string) ([]string, error) {
	return opsNameWords(ctx, a, (*client.Ops).ListProviders, func(p v1.Provider) string { return p.Name })
}

// ImageRef addresses exactly this version of an image.
func ImageRef(i v1.Image) string { return cmp.Or(i.VersionRef, i.Name) }
