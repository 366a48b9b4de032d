package access

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var orgListing = command.Listing[v1.Org]{
	Noun: "organizations", Name: func(o v1.Org) string { return o.Name },
	Columns: []command.Column[v1.Org]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, o v1.Org) string { return o.Name }},
		{Head: "ID", Keep: true, Cell: func(_ *command.App, o v1.Org) string { return string(o.ID) }},
		{Head: "AGE", Keep: true, Cell: func(a *command.App, o v1.Org) string { return a.When(o.CreatedAt) }},
	},
}

func OrgCommands(a *command.App) *cobra.Command {
	org := command.Reads[v1.Org]{
		App:     a,
		Noun:    "org",
		Listing: orgListing,
		List:    command.OfOps(a, (*client.Ops).ListOrgs),
		Get:     command.OneOfOps(a, (*client.Ops).GetOrg),
	}
	create := &cobra.Command{
		Use: "create NAME", Short: "Create an organization", Args: a.WantArgs(1, 1, "organization name"),
		Example: command.Examples(command.Example("Create an organization", "org create acme"),
			command.Example("Print the new organization as JSON", "org create acme -o json")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	flag := command.KeyFlag(create)
	create.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		v, err := o.CreateOrg(cmd.Context(), v1.CreateOrg{Name: args[0]}, client.WithKey(key))
		return command.Changed(a, "org", args[0], "create", key, orgListing, v, err)
	}
	return a.Group("org", "Manage organizations (operators)",
		a.ListCommand("List organizations", org, nil, command.Example("List all organizations", "org list"),
			command.Example("Print the result as JSON", "org list -o json")),
		a.GetCommand("org", "Show organizations", org, nil, command.Example("Look up by name", "org get acme"),
			command.Example("Print the result as JSON", "org get acme -o json")),
		create,
		a.DeleteCommand("org", "Delete organizations that have no projects", "Its role bindings and policies are deleted too.", a.OrgNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteOrg(ctx, name, key)
			},
			command.Example("Delete after a confirmation prompt", "org delete acme"),
			command.Example("Skip the confirmation prompt", "org delete acme --yes")))
}

var projectListing = command.Listing[v1.Project]{
	Noun: "projects", Name: func(p v1.Project) string { return p.Name },
	Columns: []command.Column[v1.Project]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, p v1.Project) string { return p.Name }},
		{Head: "ID", Keep: true, Cell: func(_ *command.App, p v1.Project) string { return string(p.ID) }},
		{Head: "ORG", Cell: func(a *command.App, p v1.Project) string { return a.NameOf(string(p.Org)) }},
		{Head: "BIN HOURS", IsWide: true, Right: true, Cell: func(_ *command.App, p v1.Project) string { return strconv.Itoa(p.BinHours) }},
		{Head: "AGE", Keep: true, Cell: func(a *command.App, p v1.Project) string { return a.When(p.CreatedAt) }},
	},
}

func ProjectCommands(a *command.App) *cobra.Command {
	org := new(string)
	tenant := command.Reads[v1.ProjectAccess]{App: a, Noun: "project", Listing: accessListing,
		List: func(ctx context.Context) (v1.Page[v1.ProjectAccess], error) {
			me, err := a.Me(ctx)
			return v1.Page[v1.ProjectAccess]{Items: me.Projects}, err
		}, Get: nil}
	ops := command.Reads[v1.Project]{App: a, Noun: "project", Listing: projectListing,
		List: command.OfOps(a, func(o *client.Ops, ctx context.Context) (v1.Page[v1.Project], error) {
			return o.ListProjects(ctx, *org)
		}), Get: command.OneOfOps(a, (*client.Ops).GetProject)}
	list := a.ListCommand("List projects", tenant, ops, command.Example("List all projects", "project list"),
		command.Example("List the projects of one organization", "project list --org acme"))
	list.Long = "List the projects that your token can access. An operator token lists all projects."
	list.Flags().StringVar(org, "org", "", "filter by organization (operators)")
	a.CompleteFlag(list, "org", a.OrgNames)
	return a.Group("project", "Manage projects (operators)", list,
		a.GetCommand("project", "Show projects", tenant, ops,
			command.Example("Look up by name", "project get demo"), command.Example("Print the result as JSON", "project get demo -o json")),
		projectCreate(a), projectUpdate(a), projectDelete(a))
}

func projectDelete(a *command.App) *cobra.Command {
	var isForced bool
	cmd := a.DeleteCommand("project", "Delete projects that have no VMs",
		"Its SSH keys, reservations, placement groups, role bindings, policies and freezes are deleted too.", a.ProjectNames,
		func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
			if isForced {
				return o.DeleteProject(ctx, name, key, client.ForceDelete())
			}
			return o.DeleteProject(ctx, name, key)
		},
		command.Example("Delete after a confirmation prompt", "project delete demo"),
		command.Example("Skip the confirmation prompt", "project delete demo --yes"))
	cmd.Flags().BoolVar(&isForced, "force", false, "also give up its deleted keys and secrets, which could still be undeleted")
	return cmd
}

// accessListing shows the projects a tenant's token reaches.
var accessListing = command.Listing[v1.ProjectAccess]{
	Noun: "projects", Name: func(p v1.ProjectAccess) string { return p.Name },
	Columns: []command.Column[v1.ProjectAccess]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, p v1.ProjectAccess) string { return p.Name }},
		{Head: "ID", Keep: true, Cell: func(_ *command.App, p v1.ProjectAccess) string { return string(p.ID) }},
		{Head: "ROLES", Cell: func(_ *command.App, p v1.ProjectAccess) string { return display.JoinWords(p.Roles) }},
		{Head: "ORG", IsWide: true, Cell: func(a *command.App, p v1.ProjectAccess) string { return a.NameOf(string(p.Org)) }},
		{Head: "ACTIONS", IsWide: true, Cell: func(_ *command.App, p v1.ProjectAccess) string { return display.JoinWords(p.Actions) }},
	},
}

func projectCreate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a project", Args: a.WantArgs(1, 1, "project name"),
		Example: command.Examples(command.Example("Create a project in an organization", "project create shop --org acme"),
			command.Example("Print the result as JSON", "project create shop --org acme -o json")),

		ValidArgsFunction: cobra.NoFileCompletions,
	}
	org := cmd.Flags().String("org", "", "organization name, ID or LRN (required)")
	a.CompleteFlag(cmd, "org", a.OrgNames)
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *org == "" {
			return failure.Usage("missing_flag", "hcpctl project create requires --org").WithTry(a.CommandLine("org", "list"))
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		v, err := o.CreateProject(cmd.Context(), v1.CreateProject{Name: args[0], Org: *org}, client.WithKey(key))
		return command.Changed(a, "project", args[0], "create", key, projectListing, v, err)
	}
	return cmd
}

func projectUpdate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update PROJECT", Short: "Set a project's recycle bin retention period", Args: a.WantArgs(1, 1, "project"),
		Example: command.Examples(command.Example("Keep deleted VMs for three days", "project update demo --bin-hours 72"),
			command.Example("Disable the recycle bin", "project update demo --bin-hours 0")),
		ValidArgsFunction: a.CompleteOne(a.ProjectNames),
	}
	hours := cmd.Flags().Int("bin-hours", 0, "hours that a deleted VM can be restored; 0 disables the recycle bin (required)")
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !a.Given("bin-hours") {
			return failure.Usage("nothing_to_change", "nothing to change: specify --bin-hours")
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		v, err := o.UpdateProject(cmd.Context(), args[0], v1.UpdateProject{BinHours: hours}, client.WithKey(key))
		return command.Changed(a, "project", args[0], "update", key, projectListing, v, err)
	}
	return cmd
}
