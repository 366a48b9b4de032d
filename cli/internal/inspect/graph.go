package inspect

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func summaryListing() command.Listing[v1.ResourceSummary] {
	return command.Listing[v1.ResourceSummary]{Noun: "resources", Name: func(r v1.ResourceSummary) string { return r.ID },
		Columns: []command.Column[v1.ResourceSummary]{
			{Head: "KIND", Keep: true, Cell: func(_ *command.App, r v1.ResourceSummary) string { return r.Kind }},
			{Head: "NAME", Keep: true, Cell: func(_ *command.App, r v1.ResourceSummary) string { return r.Name }},
			{Head: "STATE", State: true, Cell: func(_ *command.App, r v1.ResourceSummary) string { return r.State }},
			{Head: "AGE", Cell: func(a *command.App, r v1.ResourceSummary) string { return a.When(r.CreatedAt) }},
			{Head: "ID", Keep: true, Cell: func(_ *command.App, r v1.ResourceSummary) string { return r.ID }},
			{Head: "OWNER", IsWide: true, Cell: func(_ *command.App, r v1.ResourceSummary) string { return r.Owner }},
		}}
}

// projectReader reads across the kinds of one project, through the routes of tenants or of operators.
type projectReader struct {
	graph  func(context.Context, client.GraphQuery) (v1.Graph, error)
	search func(context.Context, client.SearchResources) (v1.Page[v1.ResourceSummary], error)
}

// readerFor returns the reader of the project that ref lies in.
func readerFor(a *command.App, ref string) (projectReader, error) {
	t, err := a.SignedIn()
	if err != nil {
		return projectReader{}, err
	}
	project := a.ProjectOf(t, ref)
	if l, err := hcp.ParseLRN(ref); err == nil && l.Type == "project" && a.Global.Project == "" {
		project = l.ID
	}
	if project == "" {
		_, err := a.InProject()
		return projectReader{}, err
	}
	c, err := a.Connect(t)
	if err != nil {
		return projectReader{}, err
	}
	if !t.IsOps() {
		return projectReader{c.Project(project).Graph, c.Project(project).SearchResources}, nil
	}
	return projectReader{
		func(ctx context.Context, q client.GraphQuery) (v1.Graph, error) {
			return c.Ops().Graph(ctx, project, q)
		},
		func(ctx context.Context, s client.SearchResources) (v1.Page[v1.ResourceSummary], error) {
			return c.Ops().SearchResources(ctx, project, s)
		}}, nil
}

func GraphCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "graph [LRN | KIND/NAME]", Short: "Show how resources are related", Args: a.WantArgs(0, 1, "starting resource"),
		Long: "Show the resources that are related to one resource, or to the project. Name a user as user/SUBJECT and a group of users as group/NAME. " +
			"Besides the usual formats, -o takes tree, which is the default, and dot for Graphviz.",
		Example: command.Examples(command.Example("Show the VMs of the project", "graph --kind vm"),
			command.Example("Show the disks of a VM", "graph vm/db-1 --kind volume"),
			command.Example("Draw the VMs on a network with their disks", "graph network/front --depth 2 --kind vm,volume -o dot"),
			command.Example("Show everything in a VPC", "graph vpc/prod --direction in --depth 10"),
			command.Example("Show the roles of a user", "graph user/alice")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	var q client.GraphQuery
	cmd.Flags().IntVar(&q.Depth, "depth", 1, "how many edges to follow in a row, from 1 to 10")
	cmd.Flags().StringSliceVar(&q.Kinds, "kind", nil, "visit only resources of these kinds, such as vm,volume")
	types := cmd.Flags().StringSlice("type", nil, "follow only these edges: belongs_to, connected_to, attached_to, member_of, has_permission")
	cmd.Flags().StringVar(&q.Direction, "direction", "", "follow only edges to a resource (in), which finds what uses it, or only edges from it (out)")
	a.CompleteFlag(cmd, "direction", func(context.Context, string) ([]string, error) { return []string{"in", "out"}, nil })
	all := cmd.Flags().Bool("all", false, "fetch the whole result, even if it has more than 500 resources")
	a.CompleteFlag(cmd, "type", func(context.Context, string) (words []string, _ error) {
		for _, typ := range hcp.EdgeTypes() {
			words = append(words, string(typ))
		}
		return words, nil
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if q.Depth < 1 {
			return failure.Usage("invalid_flag", "--depth must be from 1 to 10")
		}
		if len(args) > 0 {
			q.From = args[0]
		}
		for _, typ := range *types {
			q.Types = append(q.Types, hcp.EdgeType(typ))
		}
		reader, err := readerFor(a, q.From)
		if err != nil {
			return err
		}
		var g v1.Graph
		if *all {
			g, err = client.WholeGraph(cmd.Context(), reader.graph, q)
		} else {
			g, err = reader.graph(cmd.Context(), q)
		}
		if err != nil {
			return a.About("", "", "").Failed(err)
		}
		if g.Truncated {
			a.Warn(fmt.Sprintf("the graph was truncated at %d resources; use --all, or narrow it with --kind, --type or --depth", len(g.Nodes)))
		}
		return showGraph(a, g)
	}
	return cmd
}

func showGraph(a *command.App, g v1.Graph) error {
	switch {
	case a.IsDocument():
		return a.PrintDocument(g)
	case a.Global.Output == command.FormatDOT:
		return a.Write([]byte(graphAsDOT(g)))
	case a.Global.Output == command.FormatTree || a.Global.Output == command.FormatTable && len(a.Global.Columns) == 0:
		return a.Write([]byte(graphAsTree(g)))
	}
	return command.ShowMany(a, command.MapListing(summaryListing(), func(n v1.GraphNode) v1.ResourceSummary { return n.ResourceSummary }),
		g.Nodes)
}

func SearchCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "search [NAME]", Short: "Search the project's resources of all kinds", Args: a.WantArgs(0, 1, "name"),
		Long: "List the resources of all kinds that you may read. NAME must match exactly; for a part of a name, use --filter name:TEXT.",
		Example: command.Examples(command.Example("List everything in the project", "search"),
			command.Example("Find resources with a label", "search -l app=shop"),
			command.Example("Find VMs and volumes by a part of their name", "search --kind vm,volume --filter name:db")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	var s client.SearchResources
	cmd.Flags().StringSliceVar(&s.Kinds, "kind", nil, "list only resources of these kinds, such as vm,volume")
	cmd.Flags().StringVar(&s.Filter, "filter", "", "filter by an expression over id, name, state, labels, owner and created_at")
	labels := cmd.Flags().StringArrayP("label", "l", nil, "filter by label, as key=value (repeatable)")
	limit := cmd.Flags().Int("limit", 0, "maximum number of results (0 for no limit)")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if len(args) > 0 {
			s.Name = args[0]
		}
		if s.Labels, err = command.ParseSelector("label", *labels); err != nil {
			return err
		}
		reader, err := readerFor(a, "")
		if err != nil {
			return err
		}
		items, err := command.Collect(client.All(func(token string) (v1.Page[v1.ResourceSummary], error) {
			s.PageSize, s.PageToken = command.PageSize(*limit), token
			return reader.search(cmd.Context(), s)
		}), *limit)
		if err != nil {
			return a.About("", "", "").Failed(err)
		}
		return command.ShowMany(a, summaryListing(), items)
	}
	return cmd
}
