package cli

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

var bindingListing = listing[hcp.RoleBinding]{
	noun: "role bindings", name: func(b hcp.RoleBinding) string { return b.ID },
	columns: []column[hcp.RoleBinding]{
		{head: "ID", keep: true, cell: func(_ *app, b hcp.RoleBinding) string { return b.ID }},
		{head: "SUBJECT", keep: true, cell: func(_ *app, b hcp.RoleBinding) string { return b.Subject }},
		{head: "ROLE", keep: true, cell: func(_ *app, b hcp.RoleBinding) string { return b.Role }},
		{head: "SCOPE", cell: func(_ *app, b hcp.RoleBinding) string { return string(b.Scope) }},
		{head: "PROJECT", cell: func(a *app, b hcp.RoleBinding) string { return a.nameOf(string(b.Project)) }},
		{head: "ORG", cell: func(a *app, b hcp.RoleBinding) string { return a.nameOf(string(b.Org)) }},
	},
}

func (a *app) bindingCommands() *cobra.Command {
	subject := new(string)
	binding := reads[hcp.RoleBinding]{a, "role-binding", bindingListing, ofOps(a, func(o *client.Ops, ctx context.Context) (v1.Page[hcp.RoleBinding], error) {
		return o.ListBindings(ctx, *subject)
	}), oneOfOps(a, (*client.Ops).GetBinding)}
	list := a.listCommand("List role bindings", binding, nil, example{"List all role bindings", "role-binding list"}, example{"List the bindings of one subject", "role-binding list --subject demo-user"})
	list.Flags().StringVar(subject, "subject", "", "filter by subject")
	return a.group("role-binding", "Manage role bindings (operators)", list,
		a.getCommand("role-binding", "Show role bindings", binding, nil, example{"Look up by ID", "role-binding get rb_1"}, example{"Print the result as JSON", "role-binding get rb_1 -o json"}),
		a.bindingCreate(),
		a.deleteCommand("role-binding", "Delete role bindings", "The subject loses the role within two seconds.", binding.words,
			func(ctx context.Context, o *client.Ops, id string, key client.CallOption) error {
				return o.DeleteBinding(ctx, id, key)
			},
			example{"Delete after a confirmation prompt", "role-binding delete rb_1"}, example{"Skip the confirmation prompt", "role-binding delete rb_1 --yes"}))
}

func (a *app) bindingCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create SUBJECT ROLE", Short: "Grant a project, organization or operator role to a subject", Args: a.wantArgs(2, 2, "subject and the role"),
		Example: examples(example{"Grant a role in one project", "role-binding create alice project-operator --in-project demo"},
			example{"Grant a role in every project of an organization", "role-binding create alice project-viewer --in-org acme"},
			example{"Grant a role to an identity provider group for one day", "role-binding create group:corp:staff project-viewer --in-project demo --hours 24"},
			example{"Grant an operator role", "role-binding create bob cloud-operator"}),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
			if len(args) != 1 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return a.complete(cmd, a.roleNames, nil, prefix)
		},
	}
	var in v1.CreateBinding
	// --project is where a tenant's command goes; the target of a binding has a name of its own.
	cmd.Flags().StringVar(&in.Project, "in-project", "", "project to grant the role in, by name, ID or LRN")
	cmd.Flags().StringVar(&in.Org, "in-org", "", "organization to grant the role in, by name, ID or LRN")
	cmd.Flags().IntVar(&in.Hours, "hours", 0, "hours until the binding expires (default: never)")
	a.completeFlag(cmd, "in-project", a.projectNames)
	a.completeFlag(cmd, "in-org", a.orgNames)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Subject, in.Role = args[0], args[1]
		if in.Project != "" && in.Org != "" {
			return usage("invalid_flag", "--in-project and --in-org are mutually exclusive")
		}
		a.warnIfProjectIsNoScope(in.Project, in.Org)
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		b, err := o.CreateBinding(cmd.Context(), in, client.WithKey(key))
		return changed(a, "role-binding", in.Subject, "create", key, bindingListing, b, err)
	}
	return cmd
}

var roleListing = listing[v1.Role]{
	noun: "roles", name: func(r v1.Role) string { return r.Name },
	columns: []column[v1.Role]{
		{head: "NAME", keep: true, cell: func(_ *app, r v1.Role) string { return r.Name }},
		{head: "SCOPE", cell: func(_ *app, r v1.Role) string { return string(r.Scope) }},
		{head: "ACTIONS", right: true, cell: func(_ *app, r v1.Role) string { return strconv.Itoa(len(r.Actions)) }},
		{head: "ALLOWS", isWide: true, cell: func(_ *app, r v1.Role) string { return strings.Join(r.Actions, ",") }},
	},
}

func (a *app) roleNames(ctx context.Context, _ string) ([]string, error) {
	return opsWords(ctx, a, (*client.Ops).ListRoles, roleListing)
}

func (a *app) roleCommands() *cobra.Command {
	role := reads[v1.Role]{a, "role", roleListing, ofOps(a, (*client.Ops).ListRoles), oneOfOps(a, (*client.Ops).GetRole)}
	list := a.listCommand("List roles", role, nil, example{"List all roles", "role list"}, example{"Include every action", "role list -o yaml"})
	return a.group("role", "Manage roles (operators)", list,
		a.getCommand("role", "Show roles", role, nil, example{"Look up by name", "role get project-owner"}, example{"List the actions that a role allows", "role get project-owner --jq '.actions[]'"}),
		a.roleSet(),
		a.deleteCommand("role", "Delete roles that have no bindings", "", a.roleNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteRole(ctx, name, key)
			},
			example{"Delete after a confirmation prompt", "role delete starter"}, example{"Skip the confirmation prompt", "role delete starter --yes"}))
}

func (a *app) roleSet() *cobra.Command {
	cmd := &cobra.Command{
		Use: "set ROLE ACTION...", Short: "Create a role or replace its actions", Args: a.wantArgs(2, -1, "role and at least one action"),
		Long: "Create a role or replace its actions. The change applies to everyone who has the role within seconds. Built-in roles cannot be changed.",
		Example: examples(example{"Create a role that can view and start VMs", "role set starter vm.list vm.get vm.start"},
			example{"Create an operator role", "role set librarian --scope ops ops.image.read ops.image.write"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	scope := cmd.Flags().String("scope", string(hcp.ScopeTenant), "scope: tenant or ops")
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		r, err := o.PutRole(cmd.Context(), args[0], v1.PutRole{Scope: hcp.Scope(*scope), Actions: args[1:]}, client.WithKey(key))
		return changed(a, "role", args[0], "set", key, roleListing, r, err)
	}
	return cmd
}
