package access

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var memberListing = command.Listing[v1.Member]{
	Noun: "members", Name: func(m v1.Member) string { return m.ID },
	Columns: []command.Column[v1.Member]{
		{Head: "ID", Keep: true, Cell: func(_ *command.App, m v1.Member) string { return m.ID }},
		{Head: "SUBJECT", Keep: true, Cell: func(_ *command.App, m v1.Member) string { return m.Subject }},
		{Head: "ROLE", Keep: true, Cell: func(_ *command.App, m v1.Member) string { return m.Role }},
		{Head: "APPLIES TO", Keep: true, Cell: func(_ *command.App, m v1.Member) string { return appliesTo(m) }},
		{Head: "EXPIRES", Cell: func(_ *command.App, m v1.Member) string {
			if m.ExpiresAt == nil {
				return "never"
			}
			return display.RFC3339(*m.ExpiresAt)
		}},
		{Head: "AGE", Cell: func(a *command.App, m v1.Member) string { return a.When(m.CreatedAt) }},
	},
}

func appliesTo(m v1.Member) string {
	switch {
	case m.ResourceRemote:
		return m.Resource
	case m.Resource != "":
		return m.ResourceKind + "/" + cmp.Or(m.ResourceName, "(deleted)")
	case m.Inherited:
		return "organization"
	}
	return "project"
}

var projectRoleListing = command.Listing[v1.ProjectRole]{
	Noun: "roles", Name: func(r v1.ProjectRole) string { return r.Name },
	Columns: []command.Column[v1.ProjectRole]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, r v1.ProjectRole) string { return r.Name }},
		{Head: "ACTIONS", Right: true, Cell: func(_ *command.App, r v1.ProjectRole) string { return strconv.Itoa(len(r.Actions)) }},
		{Head: "ALLOWS", IsWide: true, Cell: func(_ *command.App, r v1.ProjectRole) string { return strings.Join(r.Actions, ",") }},
	},
}

const exampleMember = "rb_0193a5b2c4d87e0f9a1b2c3d4e5f6071"

// MemberCommands returns hcpctl member.
func MemberCommands(a *command.App) *cobra.Command {
	members := command.Reads[v1.Member]{
		App:     a,
		Noun:    "member",
		Listing: memberListing,
		List:    command.OfProject(a, (*client.Project).ListMembers),
		Get:     command.OneOfProject(a, (*client.Project).GetMember),
	}
	roles := command.Reads[v1.ProjectRole]{
		App:     a,
		Noun:    "role",
		Listing: projectRoleListing,
		List:    command.OfProject(a, (*client.Project).ListRoles),
	}
	listRoles := a.ListCommand("List the roles that you can grant", roles, nil, command.Example("List their names", "member roles"),
		command.Example("Include every action", "member roles -o yaml"))
	listRoles.Use, listRoles.Aliases = "roles", nil
	return a.Group("member", "Manage the members of a project",
		a.ListCommand("List members", members, nil, command.Example("List all members", "member list"),
			command.Example("List the members of another project", "member list --project shop")),
		a.GetCommand("member", "Show members", members, nil, command.Example("Look up by ID", "member get "+exampleMember),
			command.Example("Print the result as JSON", "member get "+exampleMember+" -o json")),
		memberAdd(a, roles.Words), memberUpdate(a, members.Words, roles.Words), memberRemove(a, members.Words), listRoles)
}

func memberAdd(a *command.App, roles command.WordsFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use: "add SUBJECT ROLE", Short: "Grant a role in the project or on one resource", Args: a.WantArgs(2, 2, "subject and the role"),
		Long: "Grant a role to a user, a group or one of the project's service accounts. HCP does not check that a user exists, " +
			"so copy the subject from the output of their 'hcpctl whoami'.",
		Example: command.Examples(command.Example("Add a colleague", "member add corp:bob project-viewer"),
			command.Example("Let a service account operate one VM", "member add sa:deploy project-operator --resource vm/web-1")),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
			if len(args) != 1 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return a.Complete(cmd, roles, nil, prefix)
		},
	}
	resource := cmd.Flags().String("resource", "", "limit the role to one resource, given as KIND/NAME, ID or LRN")
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.Project()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		m, err := p.AddMember(cmd.Context(), v1.AddMember{Subject: args[0], Role: args[1], Resource: *resource}, client.WithKey(key))
		return command.Changed(a, "member", args[0], "add", key, memberListing, m, err)
	}
	return cmd
}

func memberUpdate(a *command.App, members, roles command.WordsFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update ID --role ROLE", Short: "Change a member's role", Args: a.WantArgs(1, 1, "member ID"),
		Example: command.Examples(command.Example("Promote a member", "member update "+exampleMember+" --role project-owner"),
			command.Example("Validate the change without applying it", "member update "+exampleMember+" --role project-viewer --dry-run")),
		ValidArgsFunction: a.CompleteOne(members),
	}
	role := cmd.Flags().String("role", "", "the new role (required)")
	a.CompleteFlag(cmd, "role", roles)
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *role == "" {
			return failure.Usage("missing_flag", "--role is required")
		}
		p, err := a.Project()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		m, err := p.UpdateMember(cmd.Context(), args[0], v1.UpdateMember{Role: *role}, client.WithKey(key))
		return command.Changed(a, "member", args[0], "update", key, memberListing, m, err)
	}
	return cmd
}

func memberRemove(a *command.App, members command.WordsFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove ID...", Aliases: []string{"rm", "delete"}, Short: "Remove members", Args: a.WantArgs(1, -1, "member ID"),
		Example: command.Examples(command.Example("Remove after a confirmation prompt", "member remove "+exampleMember),
			command.Example("Skip the confirmation prompt", "member remove "+exampleMember+" --yes")),
		ValidArgsFunction: a.CompleteMany(members),
	}
	flag, yes := command.KeyFlag(cmd), command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.Project()
		if err != nil {
			return err
		}
		if err := a.Confirm(*yes, "member remove", args, "member", "The subject loses the role within two seconds."); err != nil {
			return err
		}
		return removeEach(cmd.Context(), a, "member", args, a.Key(flag), p.RemoveMember)
	}
	return cmd
}

// removeEach deletes each of the named items and prints the result.
func removeEach(ctx context.Context, a *command.App, noun string, names []string, key string,
	remove func(context.Context, string, ...client.CallOption) error,
) error {
	items, err := command.ForEach(ctx, a, command.Unique(names), func(ctx context.Context, name string) (command.Removed, error) {
		if err := remove(ctx, name, client.WithKey(key)); err != nil {
			return command.Removed{}, a.About(noun, name, "delete").WithKey(key).Failed(err)
		}
		return a.Gone(name), nil
	})
	return command.ShowPartial(a, command.RemovedListing, items, len(names), err)
}
