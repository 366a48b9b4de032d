package kinds

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func listCommand(k command.Kind) *cobra.Command {
	a, all := k.App, "List all "+k.PluralNoun()
	if !k.OpsScope {
		all += " in the project"
	}
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List " + k.PluralNoun() + ", newest first", Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example(all, k.Name+" list"),
			command.Example("List those with a label, by name", k.Name+" list -l team=web --sort name"),
			command.Example("List those without a team label", k.Name+" list --filter 'NOT labels:team'")),
	}
	search, isWatched := a.AddSearchFlags(cmd, "name", "created_at"), command.WatchFlag(cmd)
	cmd.Flag("filter").Usage = "filter by an expression, such as 'labels.team = web AND created_at > 2026-01-01'"
	labels := cmd.Flags().StringArrayP("label", "l", nil, "filter by label, as key=value (repeatable)")
	fields := cmd.Flags().StringArray("field", nil, "filter by a field of -o json, as name=value (repeatable)")
	limit := cmd.Flags().Int("limit", 0, "maximum number of results (0 for no limit)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if *limit < 0 {
			return failure.Usage("invalid_flag", "--limit must be 0 (no limit) or greater")
		}
		l := client.ListResources{Filter: search.Filter}
		if l.Labels, err = command.ParseSelector("label", *labels); err != nil {
			return err
		}
		if l.Fields, err = command.ParsePairs("field", *fields); err != nil {
			return err
		}
		if l.OrderBy, err = search.Order(a, *limit); err != nil {
			return err
		}
		read := func(ctx context.Context) (v1.Page[v1.Resource], error) {
			items, err := k.List(ctx, l, *limit)
			return v1.Page[v1.Resource]{Items: items}, err
		}
		if *isWatched {
			return command.WatchList(cmd.Context(), a, k.Name, listing(k), read)
		}
		page, err := read(cmd.Context())
		shown := listing(k)
		shown.Name = k.Refs(cmd.Context(), page.Items)
		return command.ListPage(a, k.Name, shown, page, err)
	}
	return cmd
}

func getCommand(k command.Kind) *cobra.Command {
	return &cobra.Command{
		Use: "get " + display.Upper(k.Name) + "...", Short: "Show " + k.PluralNoun(), Args: k.App.WantArgs(1, -1, k.Noun),
		Example:           command.Examples(k.ExampleFor("Look up by name", "get"), k.ExampleFor("Print the full record", "get", "-o json")),
		ValidArgsFunction: k.App.CompleteMany(k.Names),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := k.Resources(args[0]); err != nil {
				return err
			}
			l := listing(k)
			l.Describe = describer{cmd.Context(), k, referenceNames{}}.describe
			return command.GetAll(cmd.Context(), k.App, k.Name, l, args, k.Get)
		},
	}
}

// readCommand returns the command for one of the kind's reads.
func readCommand(k command.Kind, read v1.KindRead) *cobra.Command {
	cmd := &cobra.Command{
		Use: read.Name + " " + display.Upper(k.Name), Short: read.Summary, Args: k.App.WantArgs(1, 1, k.Noun),
		Example:           command.Examples(k.ExampleFor(read.Summary, read.Name), k.ExampleFor("Print it as JSON", read.Name, "-o json")),
		ValidArgsFunction: k.App.CompleteOne(k.Names),
	}
	if read.Sensitive {
		readers := "project owners"
		if k.OpsScope {
			readers = "cloud operators"
		}
		cmd.Long = read.Summary + ". The result has secrets. Only " + readers + " can read it, and each read is audited."
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		resources, err := k.Resources(args[0])
		if err != nil {
			return err
		}
		var result json.RawMessage
		if err := resources.Read(cmd.Context(), args[0], read.Name, &result); err != nil {
			return k.App.About(k.Name, args[0], "").Failed(err)
		}
		list := slices.IndexFunc(read.Fields, func(f v1.KindField) bool { return f.Type == v1.FieldObjects && f.Name == read.Name })
		if list >= 0 && !k.App.IsDocument() {
			return showReadList(k.App, read.Fields[list], result)
		}
		if k.App.IsForPeople() {
			return command.DescribeLabelled(k.App, result, read.Fields)
		}
		if k.App.IsDocument() {
			return k.App.PrintDocument(result)
		}
		var object map[string]any
		if err := decodeExactly(result, &object); err != nil {
			return err
		}
		return command.ShowOne(k.App, objectListing(args[0], read.Fields), object)
	}
	return cmd
}

// decodeExactly keeps the digits of numbers, which a float64 would round.
func decodeExactly(raw json.RawMessage, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.UseNumber()
	return decoder.Decode(into)
}

// showReadList prints the list that a read is named after as a table, and the result's summary as a note.
func showReadList(a *command.App, list v1.KindField, result json.RawMessage) error {
	var fields map[string]json.RawMessage
	var items []map[string]any
	var summary struct{ Summary string }
	if err := cmp.Or(json.Unmarshal(result, &fields), json.Unmarshal(result, &summary)); err != nil {
		return err
	}
	if err := decodeExactly(fields[list.Name], &items); err != nil && fields[list.Name] != nil {
		return err
	}
	l := objectListing(list.Name, list.Fields)
	l.Name = func(item map[string]any) string { return fmt.Sprint(item["name"]) }
	for i, f := range list.Fields {
		l.Columns[i].IsWide = f.Name == "id"
	}
	if err := command.ShowMany(a, l, items); err != nil || summary.Summary == "" {
		return err
	}
	a.Note("Summary: %s.", summary.Summary)
	return nil
}

func explainCommand(k command.Kind) *cobra.Command {
	return &cobra.Command{
		Use: "explain " + display.Upper(k.Name), Short: "Explain the state of " + k.Indefinite() + " and suggest next steps",
		Args: k.App.WantArgs(1, 1, k.Noun),
		Example: command.Examples(k.ExampleFor("Explain its state", "explain"),
			k.ExampleFor("Print the result as JSON", "explain", "-o json")),
		ValidArgsFunction: k.App.CompleteOne(k.Names),
		RunE: func(cmd *cobra.Command, args []string) error {
			resources, err := k.Resources(args[0])
			if err != nil {
				return err
			}
			e, err := resources.Explain(cmd.Context(), args[0])
			if err != nil {
				return k.App.ExplainFailed(k.Name, args[0], err)
			}
			return command.ShowExplanation(k.App, e)
		},
	}
}

func historyCommand(k command.Kind) *cobra.Command {
	cmd := &cobra.Command{
		Use: "history " + display.Upper(k.Name), Short: "List the events of " + k.Indefinite() + ", newest first",
		Args: k.App.WantArgs(1, 1, k.Noun),
		Example: command.Examples(k.ExampleFor("List the last 50 events", "history"),
			k.ExampleFor("List all events as JSON Lines", "history", "--limit 0 -o jsonl")),
		ValidArgsFunction: k.App.CompleteOne(k.Names),
	}
	limit := cmd.Flags().Int("limit", 50, "maximum number of results (0 for no limit)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *limit < 0 {
			return failure.Usage("invalid_flag", "--limit must be 0 (no limit) or greater")
		}
		resources, err := k.Resources(args[0])
		if err != nil {
			return err
		}
		events, err := command.Collect(client.All(func(token string) (v1.Page[v1.Event], error) {
			return resources.History(cmd.Context(), args[0], command.PageSize(*limit), token)
		}), *limit)
		if err != nil {
			return k.App.About(k.Name, args[0], "").Failed(err)
		}
		return command.ShowMany(k.App, command.EventListing, events)
	}
	return cmd
}
