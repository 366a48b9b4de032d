package cluster

import (
	"maps"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func clusterUpdate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update CLUSTER", Short: "Update a cluster's name, endpoint or options", Args: a.WantArgs(1, 1, "cluster"),
		Long: "Update a cluster's name, endpoint or options. The --ssh-key, --known-hosts and --tls-* flags replace all credentials of a libvirt cluster. " +
			"HCP saves them first, so they must also work for the current endpoint.",
		Example: command.Examples(command.Example("Change the endpoint", "cluster update lab --endpoint qemu+ssh://root@host/system"),
			command.Example("Add an SSH host",
				"cluster update kvm-a --endpoint qemu+ssh://root@kvm1/system,qemu+ssh://root@kvm2/system --ssh-key id_ed25519 "+
					"--known-hosts known_hosts"),
			command.Example("Set one option and keep the others", "cluster update lab --option pool=fast")),
		ValidArgsFunction: a.CompleteOne(a.ClusterNames),
	}
	name := cmd.Flags().String("name", "", "new name")
	endpoint := cmd.Flags().String("endpoint", "", "new endpoint")
	options := cmd.Flags().StringArray("option", nil, "set an option, as key=value (repeatable)")
	drop := cmd.Flags().StringArray("remove-option", nil, "remove the option with this key (repeatable)")
	keys := keyFileFlags(cmd)
	var in v1.UpdateCluster
	uncheckedFlag(cmd, &in.Unchecked)
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if a.Given("name") {
			in.Name = name
		}
		if a.Given("endpoint") {
			in.Endpoint = endpoint
		}
		set, err := command.ParsePairs("option", *options)
		if err != nil {
			return err
		}
		changesOptions := len(set)+len(*drop) > 0
		credentials, err := credentialsFrom(a, keys, "", false)
		if err != nil {
			return err
		}
		changesSettings := in.Name != nil || in.Endpoint != nil || changesOptions
		if !changesSettings && credentials == nil {
			return failure.Usage("nothing_to_change", "nothing to change: specify --name, --endpoint, --option or --remove-option, or key files")
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		if changesOptions {
			now, err := o.GetCluster(cmd.Context(), args[0])
			if err != nil {
				return a.About("cluster", args[0], "update").Failed(err)
			}
			merged := maps.Clone(now.Options)
			if merged == nil {
				merged = map[string]string{}
			}
			maps.Copy(merged, set)
			for _, k := range *drop {
				delete(merged, k)
			}
			in.Options = &merged
		}
		key := a.Key(flag)
		if credentials != nil {
			v, err := o.SetCredentials(cmd.Context(), args[0], v1.SetCredentials{Credentials: credentials, Unchecked: in.Unchecked}, client.WithKey(key+"-credentials"))
			if err != nil || !changesSettings {
				return command.Changed(a, "cluster", args[0], "update", key, clusterListing, v, err)
			}
		}
		v, err := o.UpdateCluster(cmd.Context(), args[0], in, client.WithKey(key))
		if err != nil && credentials != nil && !a.IsDryRun {
			a.Warn("the credentials were replaced, but the other changes failed")
		}
		return command.Changed(a, "cluster", args[0], "update", key, clusterListing, v, err)
	}
	return cmd
}

func clusterCredentials(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "credentials CLUSTER", Short: "Replace the credentials of a cluster", Args: a.WantArgs(1, 1, "cluster"),
		Long: "Replace the credentials of a cluster.\n\n" + credentialFieldsHelp,
		Example: command.Examples(
			command.Example("Read the credentials from standard input", "cluster credentials pve-a --credentials-stdin < pve-a.json"),
			command.Example("Read the credentials from a file", "cluster credentials pve-a --credentials-file pve-a.json")),
		ValidArgsFunction: a.CompleteOne(a.ClusterNames),
	}
	file := cmd.Flags().String("credentials-file", "", "read the credentials from this JSON file")
	stdin := cmd.Flags().Bool("credentials-stdin", false, "read the credentials from standard input")
	keys := keyFileFlags(cmd)
	in := v1.SetCredentials{}
	uncheckedFlag(cmd, &in.Unchecked)
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		credentials, err := credentialsFrom(a, keys, *file, *stdin)
		switch {
		case err != nil:
			return err
		case credentials == nil:
			return failure.Usage("missing_flag", "hcpctl cluster credentials requires --credentials-file or --credentials-stdin, or key files")
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		in.Credentials = credentials
		v, err := o.SetCredentials(cmd.Context(), args[0], in, client.WithKey(key))
		return command.Changed(a, "cluster", args[0], "update", key, clusterListing, v, err)
	}
	return cmd
}
