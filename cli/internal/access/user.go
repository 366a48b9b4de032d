package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

var userListing = listing[v1.User]{
	noun: "user records", name: func(u v1.User) string { return u.Subject },
	columns: []column[v1.User]{
		{head: "SUBJECT", keep: true, cell: func(_ *app, u v1.User) string { return u.Subject }},
		{head: "KIND", cell: func(_ *app, u v1.User) string { return string(u.Kind) }},
		{head: "DISABLED", cell: func(_ *app, u v1.User) string { return yesNo(u.Disabled) }},
		{head: "REASON", cell: func(_ *app, u v1.User) string { return u.Reason }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, u v1.User) string { return u.ID }},
	},
}

func (a *app) userCommands() *cobra.Command {
	user := reads[v1.User]{a, "user", userListing, ofOps(a, func(o *client.Ops, ctx context.Context) (v1.Page[v1.User], error) {
		all, err := collect(client.All(func(token string) (v1.Page[v1.User], error) { return o.ListUsers(ctx, 0, token) }), 0)
		return v1.Page[v1.User]{Items: all}, err
	}), oneOfOps(a, (*client.Ops).GetUser)}
	list := a.listCommand("List users that HCP has a record of", user, nil, example{"See which users are disabled", "user list"}, example{"Print the result as JSON", "user list -o json"})
	list.Long = "List users that were disabled or logged out, users that activated break-glass access, and service accounts. Other users appear only in role bindings."
	return a.group("user", "Disable or enable users (operators)", list,
		a.getCommand("user", "Show user records", user, nil, example{"Look up by subject", "user get corp:alice"}, example{"Print the result as JSON", "user get corp:alice -o json"}),
		a.userUpdate())
}

func (a *app) userUpdate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "update SUBJECT", Short: "Disable or enable a user, or revoke all their tokens", Args: a.wantArgs(1, 1, "subject"),
		Long: "Disable or enable a user, or revoke all their tokens. The change takes effect on every node within seconds, including on open event streams. " +
			"After --sign-out, tokens issued in the next 30 seconds are also rejected, to allow for clock skew.",
		Example: examples(example{"Disable a user who has left", "user update corp:alice --disabled --reason 'left the company'"},
			example{"Revoke a user's tokens after a lost laptop", "user update corp:alice --sign-out --reason 'lost a laptop'"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	disabled := cmd.Flags().Bool("disabled", false, "reject all of the user's tokens; --disabled=false restores access")
	signOut := cmd.Flags().Bool("sign-out", false, "revoke all tokens issued to the user so far")
	reason, flag := reasonFlag(cmd), keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in := v1.UpdateUser{Subject: args[0], SignOut: *signOut, Reason: *reason}
		if a.given("disabled") {
			in.Disabled = disabled
		}
		if in.Disabled == nil && !in.SignOut {
			return usage("nothing_to_change", "nothing to change: specify --disabled, --disabled=false or --sign-out")
		}
		if err := wantReason(*reason); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		u, err := o.UpdateUser(cmd.Context(), in, client.WithKey(key))
		return changed(a, "user", args[0], "update", key, userListing, u, err)
	}
	return cmd
}

var groupListing = listing[hcp.Group]{
	noun: "groups", name: func(g hcp.Group) string { return g.Name },
	columns: []column[hcp.Group]{
		{head: "NAME", keep: true, cell: func(_ *app, g hcp.Group) string { return g.Name }},
		{head: "MEMBERS", cell: func(_ *app, g hcp.Group) string { return strings.Join(g.Members, ", ") }},
	},
}

func (a *app) groupNames(ctx context.Context, _ string) ([]string, error) {
	return opsWords(ctx, a, (*client.Ops).ListGroups, groupListing)
}

func (a *app) groupCommands() *cobra.Command {
	group := reads[hcp.Group]{a, "group", groupListing, ofOps(a, (*client.Ops).ListGroups), oneOfOps(a, (*client.Ops).GetGroup)}
	list := a.listCommand("List groups with their members", group, nil, example{"List all groups", "group list"}, example{"Print only the names", "group list -o name"})
	set := &cobra.Command{
		Use: "set GROUP [SUBJECT...]", Short: "Create a group or replace its members", Args: a.wantArgs(1, -1, "group"),
		Long: "Create a group or replace its members. To grant it a role, use the subject group:NAME. Identity provider groups do not need to be created here: " +
			"use group:PROVIDER:NAME in a role binding.",
		Example: examples(example{"Create a group with two members", "group set staff corp:alice corp:bob"}, example{"Create a group for a service account and print it as JSON", "group set night sa:nightly -o json"}),
	}
	set.ValidArgsFunction = a.completeOne(a.groupNames)
	flag := keyFlag(set)
	set.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		g, err := o.PutGroup(cmd.Context(), args[0], v1.PutGroup{Members: append([]string{}, args[1:]...)}, client.WithKey(key))
		return changed(a, "group", args[0], "set", key, groupListing, g, err)
	}
	return a.group("group", "Manage groups (operators)", list,
		a.getCommand("group", "Show groups", group, nil, example{"Look up by name", "group get staff"}, example{"List its members", "group get staff --jq '.members[]'"}),
		set,
		a.deleteCommand("group", "Delete groups and their role bindings", "Its members lose the roles granted through the group.", a.groupNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteGroup(ctx, name, key)
			},
			example{"Delete after a confirmation prompt", "group delete staff"}, example{"Skip the confirmation prompt", "group delete staff --yes"}))
}
