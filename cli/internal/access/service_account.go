package cli

import (
	"context"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

var accountListing = listing[v1.ServiceAccount]{
	noun: "service accounts", name: func(s v1.ServiceAccount) string { return s.Name },
	columns: []column[v1.ServiceAccount]{
		{head: "NAME", keep: true, cell: func(_ *app, s v1.ServiceAccount) string { return s.Name }},
		{head: "SUBJECT", keep: true, cell: func(_ *app, s v1.ServiceAccount) string { return s.Subject }},
		{head: "SCOPE", cell: func(_ *app, s v1.ServiceAccount) string { return string(s.Scope) }},
		{head: "KEYS", right: true, cell: func(_ *app, s v1.ServiceAccount) string { return strconv.Itoa(len(s.Keys)) }},
		{head: "AGE", cell: func(a *app, s v1.ServiceAccount) string { return a.when(s.CreatedAt) }},
	},
}

var accessKeyListing = listing[v1.AccessKey]{
	noun: "access keys", name: func(k v1.AccessKey) string { return k.ID },
	columns: []column[v1.AccessKey]{
		{head: "ID", keep: true, cell: func(_ *app, k v1.AccessKey) string { return k.ID }},
		{head: "ACCESS KEY", keep: true, cell: func(_ *app, k v1.AccessKey) string { return orDash(k.AccessKey) }},
	},
}

func (a *app) accountNames(ctx context.Context, _ string) ([]string, error) {
	return opsWords(ctx, a, (*client.Ops).ListServiceAccounts, accountListing)
}

func (a *app) accountCommands() *cobra.Command {
	account := reads[v1.ServiceAccount]{a, "service-account", accountListing, ofOps(a, (*client.Ops).ListServiceAccounts), oneOfOps(a, (*client.Ops).GetServiceAccount)}
	list := a.listCommand("List service accounts", account, nil, example{"List all service accounts", "service-account list"}, example{"Include the IDs of their access keys", "service-account list -o yaml"})
	return a.group("service-account", "Manage service accounts and access keys (operators)", list,
		a.getCommand("service-account", "Show service accounts", account, nil, example{"Look up by name", "service-account get nightly"},
			example{"List the IDs of its access keys", "service-account get nightly --jq '.keys[].id'"}),
		a.accountCreate(),
		a.deleteCommand("service-account", "Delete service accounts with their keys and role bindings", "Clients that use it lose access within seconds.", a.accountNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteServiceAccount(ctx, name, key)
			},
			example{"Delete after a confirmation prompt", "service-account delete nightly"}, example{"Skip the confirmation prompt", "service-account delete nightly --yes"}),
		a.keyCreate(), a.keyGet(), a.keyDelete())
}

func (a *app) accountCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a service account", Args: a.wantArgs(1, 1, "service account name"),
		Long: "Create a service account. It has no permissions until you grant a role to its subject, sa:NAME.",
		Example: examples(example{"Create a tenant service account", "service-account create nightly"},
			example{"Create an operator service account", "service-account create backup --scope ops"}),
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
		s, err := o.CreateServiceAccount(cmd.Context(), v1.CreateServiceAccount{Name: args[0], Scope: hcp.Scope(*scope)}, client.WithKey(key))
		return changed(a, "service-account", args[0], "create", key, accountListing, s, err)
	}
	return cmd
}

func (a *app) keyCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create-key ACCOUNT", Short: "Create an access key (shown only once)", Args: a.wantArgs(1, 1, "service account"),
		Long: "Create an access key. The key is shown only once, because HCP stores only its hash. Clients exchange it for a short-lived token with POST /v1/token " +
			"or hcpctl login --access-key-stdin.",
		Example: examples(example{"Create a key that is valid for 90 days", "service-account create-key nightly --days 90"},
			example{"Save the key to a file", "service-account create-key nightly -o json > key.json"}),
		ValidArgsFunction: a.completeOne(a.accountNames),
	}
	days := cmd.Flags().Int("days", 0, "days until the key expires (default: never)")
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		k, err := o.CreateKey(cmd.Context(), args[0], v1.CreateKey{Days: *days}, client.WithKey(key))
		if err == nil && k.AccessKey == "" {
			a.warn("this request was already processed, and a key is shown only once; delete this key and create a new one")
		}
		return changed(a, "access key of "+args[0], "", "create", key, accessKeyListing, k, err)
	}
	return cmd
}

func (a *app) keyDelete() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete-key ACCOUNT KEY", Short: "Revoke an access key and all tokens issued for it", Args: a.wantArgs(2, 2, "service account and the key ID"),
		Example: examples(example{"Delete after a confirmation prompt", "service-account delete-key nightly key_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Skip the confirmation prompt", "service-account delete-key nightly key_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --yes"}),
		ValidArgsFunction: a.completeOne(a.accountNames),
	}
	flag, yes := keyFlag(cmd), confirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.ops()
		if err != nil {
			return err
		}
		if err := a.confirm(*yes, "service-account delete-key", args, "access key", "Clients that use it lose access within seconds."); err != nil {
			return err
		}
		key := a.key(flag)
		err = o.DeleteKey(cmd.Context(), args[0], args[1], client.WithKey(key))
		return changed(a, "access key", args[1], "delete", key, removedListing, a.gone(args[1]), err)
	}
	return cmd
}

var glassListing = listing[hcp.BreakGlass]{
	noun: "emergencies", name: func(g hcp.BreakGlass) string { return rfc3339(g.Until) },
	columns: []column[hcp.BreakGlass]{
		{head: "UNTIL", keep: true, cell: func(_ *app, g hcp.BreakGlass) string { return rfc3339(g.Until) }},
		{head: "REASON", cell: func(_ *app, g hcp.BreakGlass) string { return g.Reason }},
	},
}

func (a *app) glassCommands() *cobra.Command {
	open := &cobra.Command{
		Use: "open", Short: "Activate your break-glass role for a limited time", Args: a.wantArgs(0, 0, ""),
		Long: "Activate your break-glass role for a limited time. All operators can see the event, and the reason is recorded with each request in the audit log.",
		Example: examples(example{"Activate emergency access for one hour", "break-glass open --reason 'storage is full and on-call is unreachable'"},
			example{"Activate emergency access for ten minutes", "break-glass open --for 10m --reason 'a stuck cluster'"}),
	}
	lasts := open.Flags().Duration("for", time.Hour, "duration of emergency access, at most 4h")
	reason, openKey := reasonFlag(open), keyFlag(open)
	open.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := wantReason(*reason); err != nil {
			return err
		}
		if *lasts < time.Minute || *lasts%time.Minute != 0 {
			return usage("invalid_flag", "--for must be a whole number of minutes, for example 30m")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(openKey)
		g, err := o.BreakGlass(cmd.Context(), v1.OpenGlass{Reason: *reason, Minutes: int(*lasts / time.Minute)}, client.WithKey(key))
		return changed(a, "emergency", "", "create", key, glassListing, g, err)
	}
	end := &cobra.Command{
		Use: "close", Short: "Deactivate your break-glass role", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"End emergency access", "break-glass close"}, example{"Print the result as JSON", "break-glass close -o json"}),
	}
	endKey := keyFlag(end)
	end.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(endKey)
		err = o.CloseGlass(cmd.Context(), client.WithKey(key))
		return changed(a, "emergency", "", "cancel", key, removedListing, a.gone("emergency"), err)
	}
	return a.group("break-glass", "Manage emergency access (operators)", open, end)
}
