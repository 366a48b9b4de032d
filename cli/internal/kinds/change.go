package cli

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

type (
	resourceResult = client.Result[v1.Resource]
	// sendChange sends the request for one resource.
	sendChange func(ctx context.Context, r client.UntypedResources, ref string, opts ...client.CallOption) (resourceResult, error)
	// runChange sends a change for each resource, waits for the jobs if there are any, and shows the results.
	runChange func(ctx context.Context, refs []string, send sendChange) error
)

// verbCommand returns the command for a verb that changes resources.
func (k kindCLI) verbCommand(verb v1.KindVerb) *cobra.Command {
	cmd := &cobra.Command{Use: verb.Name + " " + upper(k.Name), Short: verb.Summary, Args: k.a.wantArgs(1, 1, k.Noun),
		ValidArgsFunction: k.a.completeOne(k.names)}
	runner := k.withoutJob
	if verb.Async {
		runner = k.withJob
	}
	switch run := k.withStorageRules(cmd, runner(cmd)); verb.Name {
	case "create":
		k.defineCreate(cmd, run)
	case "update":
		k.defineUpdate(cmd, run)
	default:
		k.defineVerb(cmd, run)
	}
	if verb.Async {
		flags := []string{"--no-wait -o name"}
		switch verb.Name {
		case "create":
			flags = append(k.exampleFlags(true), flags...)
		case "update":
			flags = append(flags, "-l team=web")
		}
		cmd.Example += "\n\n" + examples(k.example("Print the job ID and return without waiting", verb.Name, flags...))
	}
	return cmd
}

func (k kindCLI) defineCreate(cmd *cobra.Command, run runChange) {
	cmd.Use, cmd.Args, cmd.ValidArgsFunction = "create NAME", k.a.wantArgs(1, 1, k.Noun+" name"), cobra.NoFileCompletions
	cmd.Example = examples(k.example(cmd.Short, "create", k.exampleFlags(true)...),
		k.example("Validate the request without creating anything", "create", append(k.exampleFlags(false), "--dry-run")...))
	cmd.Flags().String("description", "", "description of the "+k.Noun)
	cmd.Flags().StringArrayP("label", "l", nil, "label to set, as key=value (repeatable)")
	k.addFieldFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body, err := k.body(cmd)
		if err != nil {
			return err
		}
		body["name"] = args[0]
		return run(cmd.Context(), args, func(ctx context.Context, r client.UntypedResources, _ string, opts ...client.CallOption) (resourceResult, error) {
			return r.Create(ctx, body, opts...)
		})
	}
}

func (k kindCLI) defineUpdate(cmd *cobra.Command, run runChange) {
	cmd.Long = cmd.Short + ". Only the given fields and labels change, so concurrent changes to others are kept."
	cmd.Example = examples(k.example("Add one label and remove another", "update", "--label team=web --remove-label old"),
		k.example("Rename it only if it is still at generation 7", "update", "--name new-name --if-match 7"))
	cmd.Flags().String("name", "", "new name")
	cmd.Flags().String("description", "", "new description; an empty value removes it")
	cmd.Flags().StringArrayP("label", "l", nil, "set a label, as key=value (repeatable)")
	dropLabels := cmd.Flags().StringArray("remove-label", nil, "remove the label with this key (repeatable)")
	ifMatch := cmd.Flags().String("if-match", "", "update only if the "+k.Noun+" is at this generation")
	k.addFieldFlags(cmd)
	var unset []string
	if slices.ContainsFunc(k.settable("update"), func(f v1.KindField) bool { return !f.Required || f.Type == v1.FieldMap }) {
		cmd.Flags().StringArrayVar(&unset, "unset", nil, "clear an optional field, or remove FIELD.KEY from a map (repeatable)")
		k.a.completeFlag(cmd, "unset", func(context.Context, string) ([]string, error) { return k.optional(), nil })
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		patch, err := k.body(cmd)
		for _, key := range slices.DeleteFunc(*dropLabels, isBlank) {
			removeKey(patch, "labels", key)
		}
		for _, path := range unset {
			err = cmp.Or(err, k.unset(patch, path))
		}
		condition, conditionErr := parseGeneration(k.Name, cmp.Or(*ifMatch, "*"))
		if err = cmp.Or(err, conditionErr); err != nil {
			return err
		}
		if len(patch) == 0 {
			return usage("nothing_to_change", "nothing to change: specify a field, such as --name, --description or --label")
		}
		return run(cmd.Context(), args, func(ctx context.Context, r client.UntypedResources, ref string, opts ...client.CallOption) (resourceResult, error) {
			return r.Patch(ctx, ref, patch, append(opts, condition)...)
		})
	}
}

// defineVerb completes the command for a delete or one of the kind's own verbs. They take several names or a selector.
func (k kindCLI) defineVerb(cmd *cobra.Command, run runChange) {
	a, verb := k.a, cmd.Name()
	cmd.Use, cmd.Args, cmd.ValidArgsFunction = cmd.Use+"...", a.wantArgs(1, -1, k.Noun), a.completeMany(k.names)
	cmd.Example = examples(k.example(cmd.Short, verb),
		example{"Select " + k.PluralNoun() + " by label, unless more than 5 match", k.Name + " " + verb + " -l team=web --max 5"})
	selector := a.addSelectorFlags(cmd, k.PluralNoun())
	var yes *bool
	if verb == "delete" {
		cmd.Aliases, yes = []string{"rm"}, confirmFlag(cmd)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		refs, ids, err := k.targets(cmd.Context(), selector, args)
		if err != nil {
			return err
		}
		if len(refs) == 0 {
			return showMany(a, k.listing(), nil)
		}
		if yes != nil {
			if err := a.confirm(*yes, k.Name+" delete", refs, k.Noun, "This cannot be undone."); err != nil {
				return err
			}
		}
		return run(cmd.Context(), refs, func(ctx context.Context, r client.UntypedResources, ref string, opts ...client.CallOption) (resourceResult, error) {
			if ref = cmp.Or(ids[ref], ref); verb == "delete" {
				return r.Delete(ctx, ref, opts...)
			}
			return r.Do(ctx, ref, verb, opts...)
		})
	}
}

// targets returns what a command acts on. For a selector it also returns their IDs, because a name may pass to
// another resource while the user confirms.
func (k kindCLI) targets(ctx context.Context, selector *pickFlags, args []string) (refs []string, ids map[string]string, err error) {
	if !selector.isGiven() {
		_, err := k.resources(args[0])
		return distinct(unique(args), hcp.IDKindOf(k.Name), func(ref string) (string, error) {
			r, err := k.get(ctx, ref)
			return r.ID, err
		}), nil, err
	}
	pick, err := selector.pick()
	if err != nil {
		return nil, nil, err
	}
	limit := cmp.Or(pick.Max, mostInBulk)
	selected, err := k.list(ctx, client.ListResources{Labels: pick.Labels, Filter: pick.Filter, OrderBy: "name"}, limit+1)
	if err != nil {
		return nil, nil, k.a.about(k.Name, "", "list").failed(err)
	}
	if len(selected) > limit {
		return nil, nil, usage("too_many_selected", "more than %d %s match, so nothing was done; narrow the selection", limit, k.PluralNoun())
	}
	ids = map[string]string{}
	for _, r := range selected {
		refs, ids[resourceRef(r)] = append(refs, resourceRef(r)), r.ID
	}
	return refs, ids, nil
}
