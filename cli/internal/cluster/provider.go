package cli

import (
	"context"
	"encoding/json"
	"maps"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

const providerCredentialsHelp = "Credentials are a JSON object of strings that is read from a file or standard input: ca, cert and key for ovn, and api_key " +
	"and ca for powerdns. --tls-ca, --tls-cert and --tls-key read the first three from PEM files. The server encrypts credentials and never shows them again."

var providerListing = listing[v1.Provider]{
	noun: "providers", name: func(p v1.Provider) string { return p.Name },
	columns: []column[v1.Provider]{
		{head: "NAME", keep: true, cell: func(_ *app, p v1.Provider) string { return p.Name }},
		{head: "SERVICE", cell: func(_ *app, p v1.Provider) string { return p.Service }},
		{head: "DRIVER", cell: func(_ *app, p v1.Provider) string { return p.Driver }},
		{head: "STATE", state: true, cell: func(_ *app, p v1.Provider) string { return p.Health.State }},
		{head: "SINCE", keep: true, cell: func(a *app, p v1.Provider) string { return a.when(p.Health.Since) }},
		{head: "CAUSE", cell: func(_ *app, p v1.Provider) string { return p.Health.Cause + strings.Join(p.Health.Warnings, "; ") }},
		{head: "ENDPOINT", isWide: true, cell: func(_ *app, p v1.Provider) string { return p.Endpoint }},
		{head: "VERSION", isWide: true, cell: func(_ *app, p v1.Provider) string { return p.Health.Version }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, p v1.Provider) string { return p.ID }},
	},
}

func (a *app) providerCommands() *cobra.Command {
	provider := reads[v1.Provider]{a, "provider", providerListing, ofOps(a, (*client.Ops).ListProviders), oneOfOps(a, (*client.Ops).GetProvider)}
	remove := a.deleteCommand("provider", "Unregister providers that no resource needs", "HCP removes its record and its credentials. Nothing is deleted at the provider. "+
		"A simulated provider can be removed at any time.",
		provider.words, func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
			return o.DeleteProvider(ctx, name, key)
		},
		example{"Delete after a confirmation prompt", "provider delete ovn"}, example{"Remove a simulated provider to add a real one", "provider delete sim-network --yes"})
	remove.Aliases = append(remove.Aliases, "remove")
	return a.group("provider", "Manage network, DNS, object storage and backup providers (operators)",
		a.listCommand("List providers with their health", provider, nil, example{"List all providers", "provider list"}, example{"Include endpoints and versions", "provider list -o wide"}),
		a.getCommand("provider", "Show providers", provider, nil, example{"Look up by name", "provider get ovn"}, example{"Include the options", "provider get ovn -o yaml"}),
		a.providerAdd(), a.providerUpdate(provider.words), a.providerCredentials(provider.words),
		changeCommand(a, "provider", "check", "Check providers now", providerListing, provider.words,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) (v1.Provider, error) {
				p, err := o.CheckProvider(ctx, name, key)
				a.warnAboutProvider(p)
				return p, err
			},
			example{"Check whether a provider works again", "provider check ovn"}, example{"Show the full result", "provider check ovn -o yaml"}),
		remove)
}

// warnAboutProvider prints in full what a table may cut short.
func (a *app) warnAboutProvider(p v1.Provider) {
	switch h := p.Health; h.State {
	case "failing":
		a.warn("provider " + p.Name + " is failing: " + h.Cause + "; " + h.Hint)
	case "degraded":
		a.warn("provider " + p.Name + " is degraded: " + strings.Join(h.Warnings, "; "))
	}
}

// providerFlags adds the flags of the commands that save a provider. read returns nil if no credentials are given.
func (a *app) providerFlags(cmd *cobra.Command, unchecked *bool) (read func() (map[string]string, error)) {
	file := cmd.Flags().String("credentials-file", "", "read the credentials from this JSON file")
	stdin := cmd.Flags().Bool("credentials-stdin", false, "read the credentials from standard input")
	cmd.Flags().BoolVar(unchecked, "unchecked", false, "save even if the provider fails its check")
	keys := keyFiles{{{flag: "tls-ca", field: "ca", help: "CA certificate `file` that verifies the provider"}},
		{{flag: "tls-cert", field: "cert", help: "client certificate `file`"}, {flag: "tls-key", field: "key", help: "client private key `file`"}}}
	for _, group := range keys {
		for _, f := range group {
			cmd.Flags().StringVar(&f.path, f.flag, "", f.help)
		}
	}
	return func() (credentials map[string]string, err error) {
		raw, err := a.credentialsFrom(keys, *file, *stdin)
		if err == nil && raw != nil && json.Unmarshal(raw, &credentials) != nil {
			err = usage("invalid_credentials", "the credentials are not a JSON object of strings")
		}
		return credentials, err
	}
}

func (a *app) providerAdd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "add NAME", Short: "Register a network, DNS, object storage or backup provider", Args: a.wantArgs(1, 1, "provider name"), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Register a provider. Only backup targets can be more than one. HCP checks it first, and saves nothing if the check fails.\n\n" + providerCredentialsHelp,
		Example: examples(
			example{"Register OVN", "provider add ovn --driver ovn --endpoint ssl:ovn1.example.com:6641 --option southbound=ssl:ovn1.example.com:6642 --tls-ca ca.pem --tls-cert hcp.pem --tls-key hcp.key"},
			example{"Register PowerDNS", "provider add pdns --driver powerdns --endpoint https://dns.example.com:8081 --option nameservers=ns1.example.com --credentials-file pdns.json"},
			example{"Register a backup target", "provider add nas --driver backup-folder --endpoint /mnt/backups/hcp"}),
	}
	var in v1.AddProvider
	cmd.Flags().StringVar(&in.Driver, "driver", "", "provider driver: ovn, powerdns, rgw, backup-folder, backup-s3, sim-network, sim-dns, sim-object-storage or sim-backup (required)")
	cmd.Flags().StringVar(&in.Endpoint, "endpoint", "", "address of the provider, without credentials")
	options := cmd.Flags().StringArray("option", nil, "driver option, as key=value (repeatable)")
	a.completeFlag(cmd, "driver", func(context.Context, string) ([]string, error) {
		return []string{"ovn", "powerdns", "rgw", "backup-folder", "backup-s3", "sim-network", "sim-dns", "sim-object-storage", "sim-backup"}, nil
	})
	readCredentials, flag := a.providerFlags(cmd, &in.Unchecked), keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if in.Name = args[0]; in.Driver == "" {
			return usage("missing_flag", "hcpctl provider add requires --driver")
		}
		if in.Options, err = parsePairs("option", *options); err != nil {
			return err
		}
		if in.Credentials, err = readCredentials(); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		p, err := o.AddProvider(cmd.Context(), in, client.WithKey(key))
		a.warnAboutProvider(p)
		return changed(a, "provider", in.Name, "add", key, providerListing, p, err)
	}
	return cmd
}

func (a *app) providerUpdate(names wordsFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update PROVIDER", Short: "Update a provider's endpoint, options or credentials", Args: a.wantArgs(1, 1, "provider"), ValidArgsFunction: a.completeOne(names),
		Long: "Update a provider, and keep the options and credentials that are not named. A credential with an empty value is removed. " +
			"HCP checks the new settings first, and saves nothing if the check fails.\n\n" + providerCredentialsHelp,
		Example: examples(example{"Set one option", "provider update ovn --option public_network=public"},
			example{"Renew the client certificate and keep the CA", "provider update ovn --tls-cert hcp.pem --tls-key hcp.key"}),
	}
	var in v1.UpdateProvider
	endpoint := cmd.Flags().String("endpoint", "", "new endpoint")
	options := cmd.Flags().StringArray("option", nil, "set an option, as key=value (repeatable)")
	drop := cmd.Flags().StringArray("remove-option", nil, "remove the option with this key (repeatable)")
	readCredentials, flag := a.providerFlags(cmd, &in.Unchecked), keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		set, err := parsePairs("option", *options)
		if err != nil {
			return err
		}
		credentials, err := readCredentials()
		if err != nil {
			return err
		}
		if len(credentials) > 0 {
			in.Credentials = &credentials
		}
		if a.given("endpoint") {
			in.Endpoint = endpoint
		}
		if in.Endpoint == nil && len(set)+len(*drop)+len(credentials) == 0 {
			return usage("nothing_to_change", "nothing to change: specify --endpoint, --option, --remove-option or credentials")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		if len(set)+len(*drop) > 0 {
			now, err := o.GetProvider(cmd.Context(), args[0])
			if err != nil {
				return a.about("provider", args[0], "update").failed(err)
			}
			merged := map[string]string{}
			maps.Copy(merged, now.Options)
			maps.Copy(merged, set)
			for _, name := range *drop {
				delete(merged, name)
			}
			in.Options = &merged
		}
		key := a.key(flag)
		p, err := o.UpdateProvider(cmd.Context(), args[0], in, client.WithKey(key))
		a.warnAboutProvider(p)
		return changed(a, "provider", args[0], "update", key, providerListing, p, err)
	}
	return cmd
}

func (a *app) providerCredentials(names wordsFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use: "credentials PROVIDER", Short: "Replace the credentials of a provider", Args: a.wantArgs(1, 1, "provider"), ValidArgsFunction: a.completeOne(names),
		Long: "Replace all credentials of a provider. HCP checks the new ones first, and keeps the old ones if the check fails.\n\n" + providerCredentialsHelp,
		Example: examples(example{"Read the credentials from standard input", "provider credentials pdns --credentials-stdin < pdns.json"},
			example{"Read the credentials from PEM files", "provider credentials ovn --tls-ca ca.pem --tls-cert hcp.pem --tls-key hcp.key"}),
	}
	var in v1.SetProviderCredentials
	readCredentials, flag := a.providerFlags(cmd, &in.Unchecked), keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if in.Credentials, err = readCredentials(); err != nil {
			return err
		}
		if in.Credentials == nil {
			return usage("missing_flag", "hcpctl provider credentials requires --credentials-file or --credentials-stdin, or key files")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		p, err := o.SetProviderCredentials(cmd.Context(), args[0], in, client.WithKey(key))
		a.warnAboutProvider(p)
		return changed(a, "provider", args[0], "credentials", key, providerListing, p, err)
	}
	return cmd
}
