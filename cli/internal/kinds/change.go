package kinds

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// verbCommand returns the command for a verb that changes resources.
func verbCommand(k command.Kind, verb v1.KindVerb) *cobra.Command {
	cmd := &cobra.Command{Use: verb.Name + " " + display.Upper(k.Name), Short: verb.Summary, Args: k.App.WantArgs(1, 1, k.Noun),
		ValidArgsFunction: k.App.CompleteOne(k.Names)}
	runner := withoutJob
	if verb.Async {
		runner = withJob
	}
	run := runner(k, cmd)
	if wrap := k.Additions().Wrap[verb.Name]; wrap != nil {
		run = wrap(k, cmd, run)
	}
	if verb.Name == "delete" && k.ForcesParts {
		run = command.WithForce(cmd, run, "also delete the data that it holds")
	}
	if verb.Name == "create" || verb.Name == "update" {
		run = withSecretsShown(k, cmd, run)
	}
	example := k.AddArgFlags(cmd, verb)
	switch verb.Name {
	case "create":
		defineCreate(k, cmd, run)
	case "update":
		defineUpdate(k, cmd, run)
	default:
		defineVerb(k, cmd, run, example)
	}
	if verb.Async {
		flags := append(example, "--no-wait -o name")
		switch verb.Name {
		case "create":
			flags = append(k.ExampleFlags(true), flags...)
		case "update":
			flags = append(flags, "-l team=web")
		}
		cmd.Example += "\n\n" + command.Examples(k.ExampleFor("Print the job ID and return without waiting", verb.Name, flags...))
	}
	return cmd
}

func defineCreate(k command.Kind, cmd *cobra.Command, run command.RunChange) {
	cmd.Use, cmd.Args, cmd.ValidArgsFunction = "create NAME", k.App.WantArgs(1, 1, k.Noun+" name"), cobra.NoFileCompletions
	cmd.Example = command.Examples(k.ExampleFor(cmd.Short, "create", k.ExampleFlags(true)...),
		k.ExampleFor("Validate the request without creating anything", "create", append(k.ExampleFlags(false), "--dry-run")...))
	cmd.Flags().String("description", "", "description of the "+k.Noun)
	cmd.Flags().StringArrayP("label", "l", nil, "label to set, as key=value (repeatable)")
	k.AddFieldFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body, err := k.Body(cmd)
		if err != nil {
			return err
		}
		body["name"] = args[0]
		return run(cmd.Context(), args,
			func(ctx context.Context, r client.UntypedResources, _ string, opts ...client.CallOption) (command.ResourceResult, error) {
				return r.Create(ctx, body, opts...)
			})
	}
}

func defineUpdate(k command.Kind, cmd *cobra.Command, run command.RunChange) {
	cmd.Long = cmd.Short + ". Only the given fields and labels change, so concurrent changes to others are kept."
	cmd.Example = command.Examples(k.ExampleFor("Add one label and remove another", "update", "--label team=web --remove-label old"),
		k.ExampleFor("Rename it only if it is still at generation 7", "update", "--name new-name --if-match 7"))
	cmd.Flags().String("name", "", "new name")
	cmd.Flags().String("description", "", "new description; an empty value removes it")
	cmd.Flags().StringArrayP("label", "l", nil, "set a label, as key=value (repeatable)")
	dropLabels := cmd.Flags().StringArray("remove-label", nil, "remove the label with this key (repeatable)")
	ifMatch := cmd.Flags().String("if-match", "", "update only if the "+k.Noun+" is at this generation")
	k.AddFieldFlags(cmd)
	var unset []string
	hasEntries := func(f v1.KindField) bool { return f.Type == v1.FieldMap || f.Type == v1.FieldObject }
	if len(k.Optional()) > 0 || slices.ContainsFunc(k.Settable("update"), hasEntries) {
		cmd.Flags().StringArrayVar(&unset, "unset", nil, "clear an optional field, or remove FIELD.KEY from a map (repeatable)")
		k.App.CompleteFlag(cmd, "unset", func(context.Context, string) ([]string, error) { return k.Optional(), nil })
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		patch, err := k.Body(cmd)
		for _, key := range slices.DeleteFunc(*dropLabels, command.IsBlank) {
			command.RemoveKey(patch, "labels", key)
		}
		for _, path := range unset {
			err = cmp.Or(err, k.Unset(patch, path))
		}
		condition, conditionErr := command.ParseGeneration(k.Name, cmp.Or(*ifMatch, "*"))
		if err = cmp.Or(err, conditionErr); err != nil {
			return err
		}
		if len(patch) == 0 {
			return failure.Usage("nothing_to_change", "nothing to change: specify a field, such as --name, --description or --label")
		}
		return run(cmd.Context(), args,
			func(ctx context.Context, r client.UntypedResources, ref string, opts ...client.CallOption) (command.ResourceResult, error) {
				return r.Patch(ctx, ref, patch, append(opts, condition)...)
			})
	}
}

// defineVerb completes the command for a delete or one of the kind's own verbs. They take several names or a selector.
func defineVerb(k command.Kind, cmd *cobra.Command, run command.RunChange, example []string) {
	a, verb := k.App, cmd.Name()
	cmd.Use, cmd.Args, cmd.ValidArgsFunction = cmd.Use+"...", a.WantArgs(1, -1, k.Noun), a.CompleteMany(k.Names)
	cmd.Example = command.Examples(k.ExampleFor(cmd.Short, verb, example...),
		command.Example("Select "+k.PluralNoun()+" by label, unless more than 5 match",
			strings.Join(append([]string{k.Name, verb, "-l team=web --max 5"}, example...), " ")))
	descriptor, _ := k.Verb(verb)
	if descriptor.In != nil {
		cmd.Long = cmd.Short + ". It is allowed in these states and phases: " + strings.Join(*descriptor.In, ", ") + "."
	}
	selector := a.AddSelectorFlags(cmd, k.PluralNoun())
	var yes *bool
	if verb == "delete" {
		cmd.Aliases, yes = []string{"rm"}, command.ConfirmFlag(cmd)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body, err := k.Args(cmd, descriptor)
		if err != nil {
			return err
		}
		refs, ids, err := targets(cmd.Context(), k, selector, args)
		if err != nil {
			return err
		}
		if len(refs) == 0 {
			return command.ShowMany(a, listing(k), nil)
		}
		if yes != nil {
			if err := a.Confirm(*yes, k.Name+" delete", refs, k.Noun, deleteConsequence(k)); err != nil {
				return err
			}
		}
		return run(cmd.Context(), refs,
			func(ctx context.Context, r client.UntypedResources, ref string, opts ...client.CallOption) (command.ResourceResult, error) {
				if ref = cmp.Or(ids[ref], ref); verb == "delete" {
					return r.Delete(ctx, ref, opts...)
				}
				return r.DoWith(ctx, ref, verb, body, opts...)
			})
	}
}

// targets returns what a command acts on. For a selector it also returns their IDs, because a name may pass to
// another resource while the user confirms.
func targets(
	ctx context.Context, k command.Kind, selector *command.PickFlags, args []string,
) (refs []string, ids map[string]string, err error) {
	if !selector.IsGiven() {
		_, err := k.Resources(args[0])
		return command.Distinct(command.Unique(args), hcp.IDKindOf(k.Name), func(ref string) (string, error) {
			r, err := k.Get(ctx, ref)
			return r.ID, err
		}), nil, err
	}
	pick, err := selector.Pick()
	if err != nil {
		return nil, nil, err
	}
	limit := cmp.Or(pick.Max, command.MostInBulk)
	selected, err := k.List(ctx, client.ListResources{Labels: pick.Labels, Filter: pick.Filter, OrderBy: "name"}, limit+1)
	if err != nil {
		return nil, nil, k.App.About(k.Name, "", "list").Failed(err)
	}
	if len(selected) > limit {
		return nil, nil, failure.Usage("too_many_selected", "more than %d %s match, so nothing was done; narrow the selection", limit,
			k.PluralNoun())
	}
	ids = map[string]string{}
	refOf := k.Refs(ctx, selected)
	for _, r := range selected {
		refs, ids[refOf(r)] = append(refs, refOf(r)), r.ID
	}
	return refs, ids, nil
}
