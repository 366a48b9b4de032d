package access

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var bindingListing = command.Listing[hcp.RoleBinding]{
	Noun: "role bindings", Name: func(b hcp.RoleBinding) string { return b.ID },
	Columns: []command.Column[hcp.RoleBinding]{
		{Head: "ID", Keep: true, Cell: func(_ *command.App, b hcp.RoleBinding) string { return b.ID }},
		{Head: "SUBJECT", Keep: true, Cell: func(_ *command.App, b hcp.RoleBinding) string { return b.Subject }},
		{Head: "ROLE", Keep: true, Cell: func(_ *command.App, b hcp.RoleBinding) string { return b.Role }},
		{Head: "SCOPE", Cell: func(_ *command.App, b hcp.RoleBinding) string { return string(b.Scope) }},
		{Head: "PROJECT", Cell: func(a *command.App, b hcp.RoleBinding) string { return a.NameOf(string(b.Project)) }},
		{Head: "ORG", Cell: func(a *command.App, b hcp.RoleBinding) string { return a.NameOf(string(b.Org)) }},
		{Head: "RESOURCE", IsWide: true, Cell: func(_ *command.App, b hcp.RoleBinding) string { return b.ResourceID() }},
	},
}

func BindingCommands(a *command.App) *cobra.Command {
	subject := new(string)
	binding := command.Reads[hcp.RoleBinding]{App: a, Noun: "role-binding", Listing: bindingListing,
		List: command.OfOps(a, func(o *client.Ops, ctx context.Context) (v1.Page[hcp.RoleBinding], error) {
			return o.ListBindings(ctx, *subject)
		}), Get: command.OneOfOps(a, (*client.Ops).GetBinding)}
	list := a.ListCommand("List role bindings", binding, nil, command.Example("List all role bindings", "role-binding list"),
		command.Example("List the bindings of one subject", "role-binding list --subject demo-user"))
	list.Flags().StringVar(subject, "subject", "", "filter by subject")
	return a.Group("role-binding", "Manage role bindings (operators)", list,
		a.GetCommand("role-binding", "Show role bindings", binding, nil, command.Example("Look up by ID", "role-binding get rb_1"),
			command.Example("Print the result as JSON", "role-binding get rb_1 -o json")),
		bindingCreate(a),
		a.DeleteCommand("role-binding", "Delete role bindings", "The subject loses the role within two seconds.", binding.Words,
			func(ctx context.Context, o *client.Ops, id string, key client.CallOption) error {
				return o.DeleteBinding(ctx, id, key)
			},
			command.Example("Delete after a confirmation prompt", "role-binding delete rb_1"),
			command.Example("Skip the confirmation prompt", "role-binding delete rb_1 --yes")))
}

func bindingCreate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create SUBJECT ROLE", Short: "Grant a project, organization or operator role to a subject",
		Args: a.WantArgs(2, 2, "subject and the role"),
		Example: command.Examples(
			command.Example("Grant a role in one project", "role-binding create corp:alice project-operator --in-project demo"),
			command.Example("Grant a role in every project of an organization",
				"role-binding create corp:alice project-viewer --in-org acme"),
			command.Example("Grant a role to an identity provider group for one day",
				"role-binding create group:corp:staff project-viewer --in-project demo --hours 24"),
			command.Example("Grant an operator role", "role-binding create corp:bob cloud-operator")),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
			if len(args) != 1 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return a.Complete(cmd, roleNames(a), nil, prefix)
		},
	}
	var in v1.CreateBinding
	// --project is where a tenant's command goes; the target of a binding has a name of its own.
	cmd.Flags().StringVar(&in.Project, "in-project", "", "project to grant the role in, by name, ID or LRN")
	cmd.Flags().StringVar(&in.Org, "in-org", "", "organization to grant the role in, by name, ID or LRN")
	cmd.Flags().StringVar(&in.Resource, "resource", "", "limit the role to one resource of the project, given as KIND/NAME, ID or LRN")
	cmd.Flags().IntVar(&in.Hours, "hours", 0, "hours until the binding expires (default: never)")
	a.CompleteFlag(cmd, "in-project", a.ProjectNames)
	a.CompleteFlag(cmd, "in-org", a.OrgNames)
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Subject, in.Role = args[0], args[1]
		if in.Project != "" && in.Org != "" {
			return failure.Usage("invalid_flag", "--in-project and --in-org are mutually exclusive")
		}
		a.WarnIfProjectIsNoScope(in.Project, in.Org)
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		b, err := o.CreateBinding(cmd.Context(), in, client.WithKey(key))
		return command.Changed(a, "role-binding", in.Subject, "create", key, bindingListing, b, err)
	}
	return cmd
}

var roleListing = command.Listing[v1.Role]{
	Noun: "roles", Name: func(r v1.Role) string { return r.Name },
	Columns: []command.Column[v1.Role]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, r v1.Role) string { return r.Name }},
		{Head: "SCOPE", Cell: func(_ *command.App, r v1.Role) string { return string(r.Scope) }},
		{Head: "ACTIONS", Right: true, Cell: func(_ *command.App, r v1.Role) string { return strconv.Itoa(len(r.Actions)) }},
		{Head: "ALLOWS", IsWide: true, Cell: func(_ *command.App, r v1.Role) string { return strings.Join(r.Actions, ",") }},
	},
}

func roleNames(a *command.App) command.WordsFunc {
	return func(ctx context.Context, _ string) ([]string, error) {
		return command.OpsWords(ctx, a, (*client.Ops).ListRoles, roleListing)
	}
}

func RoleCommands(a *command.App) *cobra.Command {
	role := command.Reads[v1.Role]{
		App:     a,
		Noun:    "role",
		Listing: roleListing,
		List:    command.OfOps(a, (*client.Ops).ListRoles),
		Get:     command.OneOfOps(a, (*client.Ops).GetRole),
	}
	list := a.ListCommand("List roles", role, nil, command.Example("List all roles", "role list"),
		command.Example("Include every action", "role list -o yaml"))
	return a.Group("role", "Manage roles (operators)", list,
		a.GetCommand("role", "Show roles", role, nil, command.Example("Look up by name", "role get project-owner"),
			command.Example("List the actions that a role allows", "role get project-owner --jq '.actions[]'")),
		roleSet(a),
		a.DeleteCommand("role", "Delete roles that have no bindings", "", roleNames(a),
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteRole(ctx, name, key)
			},
			command.Example("Delete after a confirmation prompt", "role delete starter"),
			command.Example("Skip the confirmation prompt", "role delete starter --yes")))
}

func roleSet(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "set ROLE ACTION...", Short: "Create a role or replace its actions", Args: a.WantArgs(2, -1, "role and at least one action"),
		Long: "Create a role or replace its actions. The change applies to everyone who has the role within seconds. Built-in roles cannot be changed.",
		Example: command.Examples(command.Example("Create a role that can view and start VMs", "role set starter vm.list vm.get vm.start"),
			command.Example("Create an operator role", "role set librarian --scope ops ops.image.read ops.image.write")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	scope := cmd.Flags().String("scope", string(hcp.ScopeTenant), "scope: tenant or ops")
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		r, err := o.PutRole(cmd.Context(), args[0], v1.PutRole{Scope: hcp.Scope(*scope), Actions: args[1:]}, client.WithKey(key))
		return command.Changed(a, "role", args[0], "set", key, roleListing, r, err)
	}
	return cmd
}
