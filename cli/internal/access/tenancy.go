package cli

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

var orgListing = listing[v1.Org]{
	noun: "organizations", name: func(o v1.Org) string { return o.Name },
	columns: []column[v1.Org]{
		{head: "NAME", keep: true, cell: func(_ *app, o v1.Org) string { return o.Name }},
		{head: "ID", keep: true, cell: func(_ *app, o v1.Org) string { return string(o.ID) }},
		{head: "AGE", keep: true, cell: func(a *app, o v1.Org) string { return a.when(o.CreatedAt) }},
	},
}

func (a *app) orgCommands() *cobra.Command {
	org := reads[v1.Org]{a, "org", orgListing, ofOps(a, (*client.Ops).ListOrgs), oneOfOps(a, (*client.Ops).GetOrg)}
	create := &cobra.Command{
		Use: "create NAME", Short: "Create an organization", Args: a.wantArgs(1, 1, "organization name"),
		Example:           examples(example{"Create an organization", "org create acme"}, example{"Print the new organization as JSON", "org create acme -o json"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	flag := keyFlag(create)
	create.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		v, err := o.CreateOrg(cmd.Context(), v1.CreateOrg{Name: args[0]}, client.WithKey(key))
		return changed(a, "org", args[0], "create", key, orgListing, v, err)
	}
	return a.group("org", "Manage organizations (operators)",
		a.listCommand("List organizations", org, nil, example{"List all organizations", "org list"}, example{"Print the result as JSON", "org list -o json"}),
		a.getCommand("org", "Show organizations", org, nil, example{"Look up by name", "org get acme"}, example{"Print the result as JSON", "org get acme -o json"}),
		create,
		a.deleteCommand("org", "Delete organizations that have no projects", "Its role bindings and policies are deleted too.", a.orgNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteOrg(ctx, name, key)
			},
			example{"Delete after a confirmation prompt", "org delete acme"}, example{"Skip the confirmation prompt", "org delete acme --yes"}))
}

var projectListing = listing[v1.Project]{
	noun: "projects", name: func(p v1.Project) string { return p.Name },
	columns: []column[v1.Project]{
		{head: "NAME", keep: true, cell: func(_ *app, p v1.Project) string { return p.Name }},
		{head: "ID", keep: true, cell: func(_ *app, p v1.Project) string { return string(p.ID) }},
		{head: "ORG", cell: func(a *app, p v1.Project) string { return a.nameOf(string(p.Org)) }},
		{head: "BIN HOURS", isWide: true, right: true, cell: func(_ *app, p v1.Project) string { return strconv.Itoa(p.BinHours) }},
		{head: "AGE", keep: true, cell: func(a *app, p v1.Project) string { return a.when(p.CreatedAt) }},
	},
}

func (a *app) projectCommands() *cobra.Command {
	org := new(string)
	tenant := reads[v1.ProjectAccess]{a, "project", accessListing, func(ctx context.Context) (v1.Page[v1.ProjectAccess], error) {
		me, err := a.me(ctx)
		return v1.Page[v1.ProjectAccess]{Items: me.Projects}, err
	}, nil}
	ops := reads[v1.Project]{a, "project", projectListing, ofOps(a, func(o *client.Ops, ctx context.Context) (v1.Page[v1.Project], error) {
		return o.ListProjects(ctx, *org)
	}), oneOfOps(a, (*client.Ops).GetProject)}
	list := a.listCommand("List projects", tenant, ops, example{"List all projects", "project list"}, example{"List the projects of one organization", "project list --org acme"})
	list.Long = "List the projects that your token can access. An operator token lists all projects."
	list.Flags().StringVar(org, "org", "", "filter by organization (operators)")
	a.completeFlag(list, "org", a.orgNames)
	return a.group("project", "Manage projects (operators)", list,
		a.getCommand("project", "Show projects", tenant, ops,
			example{"Look up by name", "project get demo"}, example{"Print the result as JSON", "project get demo -o json"}),
		a.projectCreate(), a.projectUpdate(),
		a.deleteCommand("project", "Delete projects that have no VMs",
			"Its SSH keys, reservations, placement groups, role bindings, policies and freezes are deleted too.", a.projectNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteProject(ctx, name, key)
			},
			example{"Delete after a confirmation prompt", "project delete demo"}, example{"Skip the confirmation prompt", "project delete demo --yes"}))
}

// accessListing shows the projects a tenant's token reaches.
var accessListing = listing[v1.ProjectAccess]{
	noun: "projects", name: func(p v1.ProjectAccess) string { return p.Name },
	columns: []column[v1.ProjectAccess]{
		{head: "NAME", keep: true, cell: func(_ *app, p v1.ProjectAccess) string { return p.Name }},
		{head: "ID", keep: true, cell: func(_ *app, p v1.ProjectAccess) string { return string(p.ID) }},
		{head: "ROLES", cell: func(_ *app, p v1.ProjectAccess) string { return joinWords(p.Roles) }},
		{head: "ORG", isWide: true, cell: func(a *app, p v1.ProjectAccess) string { return a.nameOf(string(p.Org)) }},
		{head: "ACTIONS", isWide: true, cell: func(_ *app, p v1.ProjectAccess) string { return joinWords(p.Actions) }},
	},
}

func (a *app) projectCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a project", Args: a.wantArgs(1, 1, "project name"),
		Example: examples(example{"Create a project in an organization", "project create shop --org acme"}, example{"Print the result as JSON", "project create shop --org acme -o json"}),

		ValidArgsFunction: cobra.NoFileCompletions,
	}
	org := cmd.Flags().String("org", "", "organization name, ID or LRN (required)")
	a.completeFlag(cmd, "org", a.orgNames)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *org == "" {
			return usage("missing_flag", "hcpctl project create requires --org").withTry(a.commandLine("org", "list"))
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		v, err := o.CreateProject(cmd.Context(), v1.CreateProject{Name: args[0], Org: *org}, client.WithKey(key))
		return changed(a, "project", args[0], "create", key, projectListing, v, err)
	}
	return cmd
}
