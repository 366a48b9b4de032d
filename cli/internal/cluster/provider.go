package cluster

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

const providerCredentialsHelp = "Credentials are a JSON object of strings that is read from a file or standard input: ca, cert and key for ovn, and api_key " +
	"and ca for powerdns. --tls-ca, --tls-cert and --tls-key read the first three from PEM files. The server encrypts credentials and never shows them again."

var providerListing = command.Listing[v1.Provider]{
	Noun: "providers", Name: func(p v1.Provider) string { return p.Name },
	Columns: []command.Column[v1.Provider]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, p v1.Provider) string { return p.Name }},
		{Head: "SERVICE", Cell: func(_ *command.App, p v1.Provider) string { return p.Service }},
		{Head: "DRIVER", Cell: func(_ *command.App, p v1.Provider) string { return p.Driver }},
		{Head: "STATE", State: true, Cell: func(_ *command.App, p v1.Provider) string { return p.Health.State }},
		{Head: "SINCE", Keep: true, Cell: func(a *command.App, p v1.Provider) string { return a.When(p.Health.Since) }},
		{Head: "CAUSE", Cell: func(_ *command.App, p v1.Provider) string {
			return p.Health.Cause + strings.Join(p.Health.Warnings, "; ")
		}},
		{Head: "ENDPOINT", IsWide: true, Cell: func(_ *command.App, p v1.Provider) string { return p.Endpoint }},
		{Head: "VERSION", IsWide: true, Cell: func(_ *command.App, p v1.Provider) string { return p.Health.Version }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, p v1.Provider) string { return p.ID }},
	},
}

func ProviderCommands(a *command.App) *cobra.Command {
	provider := command.Reads[v1.Provider]{
		App:     a,
		Noun:    "provider",
		Listing: providerListing,
		List:    command.OfOps(a, (*client.Ops).ListProviders),
		Get:     command.OneOfOps(a, (*client.Ops).GetProvider),
	}
	remove := a.DeleteCommand("provider", "Unregister providers that no resource needs",
		"HCP removes its record and its credentials. Nothing is deleted at the provider. "+
			"A simulated provider can be removed at any time.",
		provider.Words, func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
			return o.DeleteProvider(ctx, name, key)
		},
		command.Example("Delete after a confirmation prompt", "provider delete ovn"),
		command.Example("Remove a simulated provider to add a real one", "provider delete sim-network --yes"))
	remove.Aliases = append(remove.Aliases, "remove")
	return a.Group("provider", "Manage network, DNS, object storage and backup providers (operators)",
		a.ListCommand("List providers with their health", provider, nil, command.Example("List all providers", "provider list"),
			command.Example("Include endpoints and versions", "provider list -o wide")),
		a.GetCommand("provider", "Show providers", provider, nil, command.Example("Look up by name", "provider get ovn"),
			command.Example("Include the options", "provider get ovn -o yaml")),
		providerAdd(a), providerUpdate(a, provider.Words), providerCredentials(a, provider.Words),
		command.ChangeCommand(a, "provider", "check", "Check providers now", providerListing, provider.Words,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) (v1.Provider, error) {
				p, err := o.CheckProvider(ctx, name, key)
				warnAboutProvider(a, p)
				return p, err
			},
			command.Example("Check whether a provider works again", "provider check ovn"),
			command.Example("Show the full result", "provider check ovn -o yaml")),
		providerRepair(a, provider.Words), remove)
}

// warnAboutProvider prints in full what a table may cut short.
func warnAboutProvider(a *command.App, p v1.Provider) {
	switch h := p.Health; h.State {
	case "failing":
		a.Warn("provider " + p.Name + " is failing: " + h.Cause + "; " + h.Hint)
	case "degraded":
		a.Warn("provider " + p.Name + " is degraded: " + strings.Join(h.Warnings, "; "))
	}
}

// providerFlags adds the flags of the commands that save a provider. read returns nil if no credentials are given.
func providerFlags(a *command.App, cmd *cobra.Command, unchecked *bool) (read func() (map[string]string, error)) {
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
		raw, err := credentialsFrom(a, keys, *file, *stdin)
		if err == nil && raw != nil && json.Unmarshal(raw, &credentials) != nil {
			err = failure.Usage("invalid_credentials", "the credentials are not a JSON object of strings")
		}
		return credentials, err
	}
}

func providerAdd(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "add NAME", Short: "Register a network, DNS, object storage or backup provider", Args: a.WantArgs(1, 1, "provider name"),
		ValidArgsFunction: cobra.NoFileCompletions,
		Long:              "Register a provider. Only backup targets can be more than one. HCP checks it first, and saves nothing if the check fails.\n\n" + providerCredentialsHelp,
		Example: command.Examples(
			command.Example("Register OVN",
				"provider add ovn --driver ovn --endpoint ssl:ovn1.example.com:6641 --option southbound=ssl:ovn1.example.com:6642 --tls-ca ca.pem "+
					"--tls-cert hcp.pem --tls-key hcp.key"),
			command.Example("Register PowerDNS",
				"provider add pdns --driver powerdns --endpoint https://dns.example.com:8081 --option nameservers=ns1.example.com "+
					"--credentials-file pdns.json"),
			command.Example("Register a backup target", "provider add nas --driver backup-folder --endpoint /mnt/backups/hcp")),
	}
	var in v1.AddProvider
	var drivers []string
	for _, s := range a.Services {
		drivers = append(drivers, s.Drivers...)
	}
	slices.Sort(drivers)
	cmd.Flags().StringVar(&in.Driver, "driver", "", "provider driver: "+strings.Join(drivers, ", ")+" (required)")
	cmd.Flags().StringVar(&in.Endpoint, "endpoint", "", "address of the provider, without credentials")
	options := cmd.Flags().StringArray("option", nil, "driver option, as key=value (repeatable)")
	a.CompleteFlag(cmd, "driver", func(context.Context, string) ([]string, error) { return drivers, nil })
	readCredentials, flag := providerFlags(a, cmd, &in.Unchecked), command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if in.Name = args[0]; in.Driver == "" {
			return failure.Usage("missing_flag", "hcpctl provider add requires --driver")
		}
		if in.Options, err = command.ParsePairs("option", *options); err != nil {
			return err
		}
		if in.Credentials, err = readCredentials(); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		p, err := o.AddProvider(cmd.Context(), in, client.WithKey(key))
		warnAboutProvider(a, p)
		return command.Changed(a, "provider", in.Name, "add", key, providerListing, p, err)
	}
	return cmd
}

func providerUpdate(a *command.App, names command.WordsFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update PROVIDER", Short: "Update a provider's endpoint, options or credentials", Args: a.WantArgs(1, 1, "provider"),
		ValidArgsFunction: a.CompleteOne(names),
		Long: "Update a provider, and keep the options and credentials that are not named. A credential with an empty value is removed. " +
			"HCP checks the new settings first, and saves nothing if the check fails.\n\n" + providerCredentialsHelp,
		Example: command.Examples(command.Example("Set one option", "provider update ovn --option public_network=public"),
			command.Example("Renew the client certificate and keep the CA", "provider update ovn --tls-cert hcp.pem --tls-key hcp.key")),
	}
	var in v1.UpdateProvider
	endpoint := cmd.Flags().String("endpoint", "", "new endpoint")
	options := cmd.Flags().StringArray("option", nil, "set an option, as key=value (repeatable)")
	drop := cmd.Flags().StringArray("remove-option", nil, "remove the option with this key (repeatable)")
	readCredentials, flag := providerFlags(a, cmd, &in.Unchecked), command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		set, err := command.ParsePairs("option", *options)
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
		if a.Given("endpoint") {
			in.Endpoint = endpoint
		}
		if in.Endpoint == nil && len(set)+len(*drop)+len(credentials) == 0 {
			return failure.Usage("nothing_to_change", "nothing to change: specify --endpoint, --option, --remove-option or credentials")
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		if len(set)+len(*drop) > 0 {
			now, err := o.GetProvider(cmd.Context(), args[0])
			if err != nil {
				return a.About("provider", args[0], "update").Failed(err)
			}
			merged := map[string]string{}
			maps.Copy(merged, now.Options)
			maps.Copy(merged, set)
			for _, name := range *drop {
				delete(merged, name)
			}
			in.Options = &merged
		}
		key := a.Key(flag)
		p, err := o.UpdateProvider(cmd.Context(), args[0], in, client.WithKey(key))
		warnAboutProvider(a, p)
		return command.Changed(a, "provider", args[0], "update", key, providerListing, p, err)
	}
	return cmd
}

func providerCredentials(a *command.App, names command.WordsFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use: "credentials PROVIDER", Short: "Replace the credentials of a provider", Args: a.WantArgs(1, 1, "provider"),
		ValidArgsFunction: a.CompleteOne(names),
		Long:              "Replace all credentials of a provider. HCP checks the new ones first, and keeps the old ones if the check fails.\n\n" + providerCredentialsHelp,
		Example: command.Examples(
			command.Example("Read the credentials from standard input", "provider credentials pdns --credentials-stdin < pdns.json"),
			command.Example("Read the credentials from PEM files", "provider credentials ovn --tls-ca ca.pem --tls-cert hcp.pem --tls-key hcp.key")),
	}
	var in v1.SetProviderCredentials
	readCredentials, flag := providerFlags(a, cmd, &in.Unchecked), command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if in.Credentials, err = readCredentials(); err != nil {
			return err
		}
		if in.Credentials == nil {
			return failure.Usage("missing_flag", "hcpctl provider credentials requires --credentials-file or --credentials-stdin, or key files")
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		p, err := o.SetProviderCredentials(cmd.Context(), args[0], in, client.WithKey(key))
		warnAboutProvider(a, p)
		return command.Changed(a, "provider", args[0], "credentials", key, providerListing, p, err)
	}
	return cmd
}
