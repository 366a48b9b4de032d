package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// kindCLI derives the commands of a registered kind from its descriptor.
type kindCLI struct {
	v1.Kind
	a *app
}

// kind finds a registered kind by name.
func (a *app) kind(name string) (kindCLI, bool) {
	i := slices.IndexFunc(a.kinds, func(k v1.Kind) bool { return k.Name == name })
	if i < 0 {
		return kindCLI{}, false
	}
	return kindCLI{a.kinds[i], a}, true
}

// kindOfRef finds the registered kind of an ID or LRN.
func (a *app) kindOfRef(ref string) (kindCLI, bool) {
	for _, k := range a.kinds {
		if hcp.IsID(hcp.IDKindOf(k.Name), canonicalRef(ref)) {
			return kindCLI{k, a}, true
		}
	}
	return kindCLI{}, false
}

// isProjectNoun reports whether the commands of a noun act in a project.
func (a *app) isProjectNoun(noun string) bool {
	_, isKind := a.kind(noun)
	return isKind || slices.Contains(projectNouns, noun)
}

// opsJobKinds are the jobs that have no project.
var opsJobKinds = []hcp.JobKind{v1.JobDrain, v1.JobVerifyCluster}

// jobKinds lists the kinds of jobs of VMs and of the registered kinds.
func (a *app) jobKinds() []hcp.JobKind {
	all := append(hcp.JobKinds(), opsJobKinds...)
	for _, k := range a.kinds {
		all = append(all, k.JobKinds()...)
	}
	return all
}

func (a *app) targetKindWords(context.Context, string) ([]string, error) {
	words := []string{"all", "vm", v1.JobDrain.TargetKind(), v1.JobVerifyCluster.TargetKind()}
	for _, k := range a.kinds {
		if k.HasJobs() {
			words = append(words, k.Name)
		}
	}
	return words, nil
}

// quotaResources lists everything that a quota can limit.
func (a *app) quotaResources() []hcp.Resource {
	all := slices.Clone(hcp.QuotaResources())
	for _, k := range a.kinds {
		for _, r := range k.Quota {
			if !slices.Contains(all, r) {
				all = append(all, r)
			}
		}
	}
	return all
}

// kindCommands returns one command group for each registered kind.
func (a *app) kindCommands() (groups []*cobra.Command) {
	for _, descriptor := range a.kinds {
		k := kindCLI{descriptor, a}
		verbs := []*cobra.Command{k.listCommand(), k.getCommand(), k.explainCommand(), k.historyCommand()}
		for _, verb := range k.Verbs {
			verbs = append(verbs, k.verbCommand(verb))
		}
		group := a.group(k.Name, "Manage "+k.PluralNoun(), append(verbs, k.ownCommands()...)...)
		group.Long = group.Short + ". " + k.Summary + "."
		groups = append(groups, group)
	}
	return groups
}

func (a *app) kindsCommand() *cobra.Command {
	return &cobra.Command{
		Use: "kinds", Short: "List the kinds of resources that the server has registered", Args: a.wantArgs(0, 0, ""),
		Long:    "List the registered kinds of resources. Each has a command of the same name. Built-in resources, such as VMs and images, are not listed.",
		Example: examples(example{"List the kinds", "kinds"}, example{"Print their fields and operations", "kinds -o yaml"}),
		RunE: func(cmd *cobra.Command, _ []string) error {
			t, err := a.signedIn()
			if err != nil {
				return err
			}
			c, err := a.connect(t)
			if err != nil {
				return err
			}
			kinds, err := c.Kinds(cmd.Context())
			return listPage(a, "kinds", kindListing, v1.Page[v1.Kind]{Items: kinds}, err)
		},
	}
}

// example returns a command line for a verb and one resource.
func (k kindCLI) example(what, verb string, flags ...string) example {
	return example{what, strings.Join(append([]string{k.Name, verb, "my-" + k.Name}, flags...), " ")}
}

// resources returns the client for the project of ref, which may be empty.
func (k kindCLI) resources(ref string) (client.UntypedResources, error) {
	p, err := k.a.projectFor(ref)
	if err != nil {
		return client.UntypedResources{}, err
	}
	return p.Resources(k.Kind), nil
}

// get returns the client's own errors.
func (k kindCLI) get(ctx context.Context, ref string) (v1.Resource, error) {
	resources, err := k.resources(ref)
	if err != nil {
		return v1.Resource{}, err
	}
	r, _, err := resources.Get(ctx, ref)
	return r, err
}

// list returns the client's own errors. A limit of 0 is no limit.
func (k kindCLI) list(ctx context.Context, l client.ListResources, limit int) ([]v1.Resource, error) {
	resources, err := k.resources("")
	if err != nil {
		return nil, err
	}
	l.PageSize = pageSize(limit)
	return collect(resources.All(ctx, l), limit)
}

func (k kindCLI) names(ctx context.Context, _ string) ([]string, error) {
	items, err := k.list(ctx, client.ListResources{}, completionMost)
	return wordsOf(items, err, func(r v1.Resource) (string, string) { return resourceRef(r), r.Description })
}
