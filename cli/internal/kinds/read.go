package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

func (k kindCLI) listCommand() *cobra.Command {
	a := k.a
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List " + k.PluralNoun() + ", newest first", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"List all " + k.PluralNoun() + " in the project", k.Name + " list"},
			example{"List those with a label, by name", k.Name + " list -l team=web --sort name"},
			example{"List those without a team label", k.Name + " list --filter 'NOT labels:team'"}),
	}
	search, isWatched := a.addSearchFlags(cmd, "name", "created_at"), watchFlag(cmd)
	cmd.Flag("filter").Usage = "filter by an expression, such as 'labels.team = web AND created_at > 2026-01-01'"
	labels := cmd.Flags().StringArrayP("label", "l", nil, "filter by label, as key=value (repeatable)")
	fields := cmd.Flags().StringArray("field", nil, "filter by a field of -o json, as name=value (repeatable)")
	limit := cmd.Flags().Int("limit", 0, "maximum number of results (0 for no limit)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if *limit < 0 {
			return usage("invalid_flag", "--limit must be 0 (no limit) or greater")
		}
		l := client.ListResources{Filter: search.filter}
		if l.Labels, err = parseSelector("label", *labels); err != nil {
			return err
		}
		if l.Fields, err = parsePairs("field", *fields); err != nil {
			return err
		}
		if l.OrderBy, err = search.order(a, *limit); err != nil {
			return err
		}
		read := func(ctx context.Context) (v1.Page[v1.Resource], error) {
			items, err := k.list(ctx, l, *limit)
			return v1.Page[v1.Resource]{Items: items}, err
		}
		if *isWatched {
			return watchList(cmd.Context(), a, k.Name, k.listing(), read)
		}
		page, err := read(cmd.Context())
		return listPage(a, k.Name, k.listing(), page, err)
	}
	return cmd
}

func (k kindCLI) getCommand() *cobra.Command {
	return &cobra.Command{
		Use: "get " + upper(k.Name) + "...", Short: "Show " + k.PluralNoun(), Args: k.a.wantArgs(1, -1, k.Noun),
		Example:           examples(k.example("Look up by name", "get"), k.example("Print the full record", "get", "-o json")),
		ValidArgsFunction: k.a.completeMany(k.names),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := k.resources(args[0]); err != nil {
				return err
			}
			return getAll(cmd.Context(), k.a, k.Name, k.listing(), args, k.get)
		},
	}
}

func (k kindCLI) explainCommand() *cobra.Command {
	return &cobra.Command{
		Use: "explain " + upper(k.Name), Short: "Explain the state of " + k.Indefinite() + " and suggest next steps", Args: k.a.wantArgs(1, 1, k.Noun),
		Example:           examples(k.example("Explain its state", "explain"), k.example("Print the result as JSON", "explain", "-o json")),
		ValidArgsFunction: k.a.completeOne(k.names),
		RunE: func(cmd *cobra.Command, args []string) error {
			resources, err := k.resources(args[0])
			if err != nil {
				return err
			}
			e, err := resources.Explain(cmd.Context(), args[0])
			if err != nil {
				return k.a.explainFailed(k.Name, args[0], err)
			}
			return showExplanation(k.a, e)
		},
	}
}

func (k kindCLI) historyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "history " + upper(k.Name), Short: "List the events of " + k.Indefinite() + ", newest first", Args: k.a.wantArgs(1, 1, k.Noun),
		Example:           examples(k.example("List the last 50 events", "history"), k.example("List all events as JSON Lines", "history", "--limit 0 -o jsonl")),
		ValidArgsFunction: k.a.completeOne(k.names),
	}
	limit := cmd.Flags().Int("limit", 50, "maximum number of results (0 for no limit)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *limit < 0 {
			return usage("invalid_flag", "--limit must be 0 (no limit) or greater")
		}
		resources, err := k.resources(args[0])
		if err != nil {
			return err
		}
		events, err := collect(client.All(func(token string) (v1.Page[v1.Event], error) {
			return resources.History(cmd.Context(), args[0], pageSize(*limit), token)
		}), *limit)
		if err != nil {
			return k.a.about(k.Name, args[0], "").failed(err)
		}
		return showMany(k.a, eventListing, events)
	}
	return cmd
}
