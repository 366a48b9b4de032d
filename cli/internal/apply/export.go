package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/cli/manifest"
)

func (a *app) exportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "export [KIND[/NAME]...]", Short: "Export resources as manifests", Args: a.wantArgs(0, -1, "kind"),
		Long: "Export resources as manifests for hcpctl apply. By default the current project is exported; --all exports every project that you belong to, and an operator token exports " +
			"the operator resources. Applying a fresh export changes nothing. Resources that another resource owns are not exported. A VM's user data, SSH keys and placement constraints are write-only and are not exported.\n\n" +
			"Backups that a schedule made are not exported. The document of any other backup or volume snapshot has its ID, " +
			"so that applying it never takes a new one.\n\n" +
			"Kinds: " + a.kindsText() + ".",
		Example: examples(example{"Export the current project", "export > project.yaml"}, example{"Export one VM", "export vm/web-1"},
			example{"Export every project that you belong to", "export --all"}),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return wordsBelow(a.manifests().Kinds()), cobra.ShellCompDirectiveNoFileComp
		},
	}
	f := &fileFlags{}
	a.addOperatorFlag(cmd, f)
	all := cmd.Flags().Bool("all", false, "export every project that you belong to")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := a.checkKinds(args); err != nil {
			return err
		}
		docs, err := a.export(cmd.Context(), f, *all)
		if err != nil {
			return err
		}
		if docs = chosen(docs, args); len(args) > 0 && len(docs) == 0 {
			return a.about("", "", "").failed(notThere(args))
		}
		for _, d := range docs {
			if d.Warning != "" {
				a.warn(d.Warning)
			}
		}
		if a.global.output == formatJSON || a.global.output == formatJSONLines {
			return showMany(a, listing[manifest.Document]{noun: "documents", name: manifest.Document.String}, docs)
		}
		text, err := manifest.Write(docs)
		if err != nil {
			return err
		}
		return a.write(text)
	}
	return cmd
}

func (a *app) export(ctx context.Context, f *fileFlags, all bool) (docs []manifest.Document, err error) {
	clients, err := a.clientsFor(f)
	if err != nil {
		return nil, err
	}
	if clients.Ops != nil {
		if docs, err = manifest.ExportOps(ctx, clients.Ops); err != nil {
			return nil, a.about("", "", "").failed(err)
		}
	}
	if clients.Project == nil {
		return docs, nil
	}
	projects, err := a.projectsOf(ctx, all)
	if err != nil {
		return nil, err
	}
	for _, project := range projects {
		found, forbidden, err := a.manifests().ExportProject(ctx, clients.Project(project))
		if err != nil {
			return nil, a.about("project", project, "").failed(err)
		}
		for _, kind := range forbidden {
			a.warn("the kind " + kind + " is not exported from project " + project + ", because you do not have permission to read it")
		}
		docs = append(docs, found...)
	}
	return docs, nil
}

// projectsOf is the chosen project, or all that the caller is in.
func (a *app) projectsOf(ctx context.Context, all bool) (names []string, err error) {
	if !all {
		t, err := a.inProject()
		return []string{t.project}, err
	}
	t, err := a.signedIn()
	if err != nil {
		return nil, err
	}
	c, err := a.connect(t)
	if err != nil {
		return nil, err
	}
	me, err := c.WhoAmI(ctx)
	if err != nil {
		return nil, a.about("", "", "").failed(err)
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

func (a *app) checkKinds(args []string) error {
	words := wordsBelow(a.manifests().Kinds())
	for _, arg := range args {
		kind, _, _ := strings.Cut(arg, "/")
		if !slices.Contains(words, kindWord(kind)) {
			f := usage("invalid_argument", "unknown kind %q; valid kinds are %s", kind, a.kindsText())
			if near := suggestWord(kindWord(kind), words); near != "" {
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
