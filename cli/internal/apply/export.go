package apply

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func ExportCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "export [KIND[/NAME]...]", Short: "Export resources as manifests", Args: a.WantArgs(0, -1, "kind"),
		Long: "Export resources as manifests for hcpctl apply. By default the current project is exported; --all exports every project that you belong to, and an operator token exports " +
			"the operator resources. Applying a fresh export changes nothing. Resources that another resource owns are not exported. A VM's user data, SSH keys and placement constraints are write-only and are not exported.\n\n" +
			"Backups that a schedule made are not exported. The document of any other backup or volume snapshot has its ID, " +
			"so that applying it never takes a new one.\n\n" +
			"Each document records its origin. It can be applied anywhere, but hcpctl delete refuses it " +
			"on another server or in another project.\n\n" +
			"Kinds: " + kindsText(a) + ".",
		Example: command.Examples(command.Example("Export the current project", "export > project.yaml"),
			command.Example("Export one VM", "export vm/web-1"),
			command.Example("Export every project that you belong to", "export --all")),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return wordsBelow(manifests(a).Kinds()), cobra.ShellCompDirectiveNoFileComp
		},
	}
	f := &fileFlags{}
	addOperatorFlag(a, cmd, f)
	all := cmd.Flags().Bool("all", false, "export every project that you belong to")
	pin := cmd.Flags().Bool("pin-addresses", false, "include the addresses that HCP chose for load balancers and floating IPs")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkKinds(a, args); err != nil {
			return err
		}
		docs, err := export(cmd.Context(), a, f, *all, *pin)
		if err != nil {
			return err
		}
		if docs = chosen(docs, args); len(args) > 0 && len(docs) == 0 {
			return a.About("", "", "").Failed(notThere(args))
		}
		here, err := locate(cmd.Context(), a)
		if err != nil {
			return err
		}
		for i, d := range docs {
			docs[i].Meta.Origin = here.originOf(d, d.ID)
			if d.Warning != "" {
				a.Warn(d.Warning)
			}
		}
		if a.Global.Output == command.FormatJSON || a.Global.Output == command.FormatJSONLines {
			return command.ShowMany(a, command.Listing[manifest.Document]{Noun: "documents", Name: manifest.Document.String}, docs)
		}
		text, err := manifest.Write(docs)
		if err != nil {
			return err
		}
		return a.Write(text)
	}
	return cmd
}

func export(ctx context.Context, a *command.App, f *fileFlags, all, pin bool) (docs []manifest.Document, err error) {
	clients, err := clientsFor(a, f)
	if err != nil {
		return nil, err
	}
	if clients.Ops != nil {
		if docs, err = manifest.ExportOps(ctx, clients.Ops); err != nil {
			return nil, a.About("", "", "").Failed(err)
		}
		found, forbidden, err := manifests(a).ExportOpsScope(ctx, clients.Ops)
		if err != nil {
			return nil, a.About("", "", "").Failed(err)
		}
		for _, kind := range forbidden {
			a.Warn("the kind " + kind + " is not exported, because you do not have permission to read it")
		}
		docs = append(docs, found...)
	}
	if clients.Project == nil {
		return docs, nil
	}
	projects, err := projectsOf(ctx, a, all)
	if err != nil {
		return nil, err
	}
	exportProject := manifests(a).ExportProject
	if pin {
		exportProject = manifests(a).ExportPinned
	}
	for _, project := range projects {
		found, forbidden, err := exportProject(ctx, clients.Project(project))
		if err != nil {
			return nil, a.About("project", project, "").Failed(err)
		}
		for _, kind := range forbidden {
			a.Warn("the kind " + kind + " is not exported from project " + project + ", because you do not have permission to read it")
		}
		docs = append(docs, found...)
	}
	return docs, nil
}

// projectsOf is the chosen project, or all that the caller is in.
func projectsOf(ctx context.Context, a *command.App, all bool) (names []string, err error) {
	if !all {
		t, err := a.InProject()
		return []string{t.Project}, err
	}
	t, err := a.SignedIn()
	if err != nil {
		return nil, err
	}
	c, err := a.Connect(t)
	if err != nil {
		return nil, err
	}
	me, err := c.WhoAmI(ctx)
	if err != nil {
		return nil, a.About("", "", "").Failed(err)
	}
	for _, p := range me.Projects {
		names = append(names, p.Name)
	}
	return names, nil
}

// kindWord is a kind as a command line has it: placement-group and PlacementGroup are one.
func kindWord(kind string) string { return strings.ToLower(strings.ReplaceAll(kind, "-", "")) }

func wordsBelow(kinds []string) []string {
	words := make([]string, len(kinds))
	for i, k := range kinds {
		words[i] = strings.ToLower(k)
	}
	return words
}

func checkKinds(a *command.App, args []string) error {
	words := wordsBelow(manifests(a).Kinds())
	for _, arg := range args {
		kind, _, _ := strings.Cut(arg, "/")
		if !slices.Contains(words, kindWord(kind)) {
			f := failure.Usage("invalid_argument", "unknown kind %q; valid kinds are %s", kind, kindsText(a))
			if near := command.SuggestWord(kindWord(kind), words); near != "" {
				f.Message += "; did you mean " + near + "?"
			}
			return f
		}
	}
	return nil
}

// chosen keeps the documents that were asked for; without any that is all.
func chosen(docs []manifest.Document, args []string) []manifest.Document {
	if len(args) == 0 {
		return docs
	}
	return slices.DeleteFunc(docs, func(d manifest.Document) bool {
		return !slices.ContainsFunc(args, func(arg string) bool {
			kind, name, one := strings.Cut(arg, "/")
			return kindWord(kind) == kindWord(d.Kind) && (!one || d.Is(name))
		})
	})
}
