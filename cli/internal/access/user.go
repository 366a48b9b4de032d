package access

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var userListing = command.Listing[v1.User]{
	Noun: "user records", Name: func(u v1.User) string { return u.Subject },
	Columns: []command.Column[v1.User]{
		{Head: "SUBJECT", Keep: true, Cell: func(_ *command.App, u v1.User) string { return u.Subject }},
		{Head: "KIND", Cell: func(_ *command.App, u v1.User) string { return string(u.Kind) }},
		{Head: "DISABLED", Cell: func(_ *command.App, u v1.User) string { return whereDisabled(u) }},
		{Head: "REASON", Cell: func(_ *command.App, u v1.User) string { return u.Reason }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, u v1.User) string { return u.ID }},
	},
}

func whereDisabled(u v1.User) string {
	if u.DisabledLocally && !u.Disabled {
		return "in this region"
	}
	return display.YesNo(u.Disabled)
}

func UserCommands(a *command.App) *cobra.Command {
	user := command.Reads[v1.User]{App: a, Noun: "user", Listing: userListing,
		List: command.OfOps(a, func(o *client.Ops, ctx context.Context) (v1.Page[v1.User], error) {
			all, err := command.Collect(client.All(func(token string) (v1.Page[v1.User], error) { return o.ListUsers(ctx, 0, token) }), 0)
			return v1.Page[v1.User]{Items: all}, err
		}), Get: command.OneOfOps(a, (*client.Ops).GetUser)}
	list := a.ListCommand("List users that HCP has a record of", user, nil, command.Example("See which users are disabled", "user list"),
		command.Example("Print the result as JSON", "user list -o json"))
	list.Long = "List users that were disabled or logged out, users that activated break-glass access, and service accounts. Other users appear only in role bindings."
	return a.Group("user", "Disable or enable users (operators)", list,
		a.GetCommand("user", "Show user records", user, nil, command.Example("Look up by subject", "user get corp:alice"),
			command.Example("Print the result as JSON", "user get corp:alice -o json")),
		userUpdate(a))
}

func userUpdate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update SUBJECT", Short: "Disable or enable a user, or revoke all their tokens", Args: a.WantArgs(1, 1, "subject"),
		Long: "Disable or enable a user, or revoke all their tokens. The change takes effect on every node within seconds, including on open event streams. " +
			"After --sign-out, tokens issued in the next 30 seconds are also rejected, to allow for clock skew.",
		Example: command.Examples(command.Example("Disable a user who has left", "user update corp:alice --disabled --reason 'left the company'"),
			command.Example("Revoke a user's tokens after a lost laptop", "user update corp:alice --sign-out --reason 'lost a laptop'")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	disabled := cmd.Flags().Bool("disabled", false, "reject all of the user's tokens; --disabled=false restores access")
	signOut := cmd.Flags().Bool("sign-out", false, "revoke all tokens issued to the user so far")
	isLocal := cmd.Flags().Bool("local", false, "apply the change only in this region, which works without the home region")
	reason, flag := command.ReasonFlag(cmd), command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in := v1.UpdateUser{Subject: args[0], SignOut: *signOut, Reason: *reason, Local: *isLocal}
		if a.Given("disabled") {
			in.Disabled = disabled
		}
		if in.Disabled == nil && !in.SignOut {
			return failure.Usage("nothing_to_change", "nothing to change: specify --disabled, --disabled=false or --sign-out")
		}
		if err := command.WantReason(*reason); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		u, err := o.UpdateUser(cmd.Context(), in, client.WithKey(key))
		return command.Changed(a, "user", args[0], "update", key, userListing, u, err)
	}
	return cmd
}

var groupListing = command.Listing[hcp.Group]{
	Noun: "groups", Name: func(g hcp.Group) string { return g.Name },
	Columns: []command.Column[hcp.Group]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, g hcp.Group) string { return g.Name }},
		{Head: "MEMBERS", Cell: func(_ *command.App, g hcp.Group) string { return strings.Join(g.Members, ", ") }},
	},
}

func groupNames(a *command.App) command.WordsFunc {
	return func(ctx context.Context, _ string) ([]string, error) {
		return command.OpsWords(ctx, a, (*client.Ops).ListGroups, groupListing)
	}
}

func GroupCommands(a *command.App) *cobra.Command {
	group := command.Reads[hcp.Group]{
		App:     a,
		Noun:    "group",
		Listing: groupListing,
		List:    command.OfOps(a, (*client.Ops).ListGroups),
		Get:     command.OneOfOps(a, (*client.Ops).GetGroup),
	}
	list := a.ListCommand("List groups with their members", group, nil, command.Example("List all groups", "group list"),
		command.Example("Print only the names", "group list -o name"))
	set := &cobra.Command{
		Use: "set GROUP [SUBJECT...]", Short: "Create a group or replace its members", Args: a.WantArgs(1, -1, "group"),
		Long: "Create a group or replace its members. To grant it a role, use the subject group:NAME. Identity provider groups do not need to be created here: " +
			"use group:PROVIDER:NAME in a role binding.",
		Example: command.Examples(command.Example("Create a group with two members", "group set staff corp:alice corp:bob"),
			command.Example("Create a group for a service account and print it as JSON", "group set night sa:nightly -o json")),
	}
	set.ValidArgsFunction = a.CompleteOne(groupNames(a))
	flag := command.KeyFlag(set)
	set.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		g, err := o.PutGroup(cmd.Context(), args[0], v1.PutGroup{Members: append([]string{}, args[1:]...)}, client.WithKey(key))
		return command.Changed(a, "group", args[0], "set", key, groupListing, g, err)
	}
	return a.Group("group", "Manage groups (operators)", list,
		a.GetCommand("group", "Show groups", group, nil, command.Example("Look up by name", "group get staff"),
			command.Example("List its members", "group get staff --jq '.members[]'")),
		set,
		a.DeleteCommand("group", "Delete groups and their role bindings", "Its members lose the roles granted through the group.", groupNames(a),
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteGroup(ctx, name, key)
			},
			command.Example("Delete after a confirmation prompt", "group delete staff"),
			command.Example("Skip the confirmation prompt", "group delete staff --yes")))
}
