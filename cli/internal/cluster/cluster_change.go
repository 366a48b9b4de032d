package cli

import (
	"maps"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (a *app) clusterUpdate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "update CLUSTER", Short: "Update a cluster's name, endpoint or options", Args: a.wantArgs(1, 1, "cluster"),
		Long: "Update a cluster's name, endpoint or options. The --ssh-key, --known-hosts and --tls-* flags replace all credentials of a libvirt cluster. " +
			"HCP saves them first, so they must also work for the current endpoint.",
		Example: examples(example{"Change the endpoint", "cluster update lab --endpoint qemu+ssh://root@host/system"},
			example{"Add an SSH host", "cluster update kvm-a --endpoint qemu+ssh://root@kvm1/system,qemu+ssh://root@kvm2/system --ssh-key id_ed25519 --known-hosts known_hosts"},
			example{"Set one option and keep the others", "cluster update lab --option pool=fast"}),
		ValidArgsFunction: a.completeOne(a.clusterNames),
	}
	name := cmd.Flags().String("name", "", "new name")
	endpoint := cmd.Flags().String("endpoint", "", "new endpoint")
	options := cmd.Flags().StringArray("option", nil, "set an option, as key=value (repeatable)")
	drop := cmd.Flags().StringArray("remove-option", nil, "remove the option with this key (repeatable)")
	keys := keyFileFlags(cmd)
	var in v1.UpdateCluster
	uncheckedFlag(cmd, &in.Unchecked)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if a.given("name") {
			in.Name = name
		}
		if a.given("endpoint") {
			in.Endpoint = endpoint
		}
		set, err := parsePairs("option", *options)
		if err != nil {
			return err
		}
		changesOptions := len(set)+len(*drop) > 0
		credentials, err := a.credentialsFrom(keys, "", false)
		if err != nil {
			return err
		}
		changesSettings := in.Name != nil || in.Endpoint != nil || changesOptions
		if !changesSettings && credentials == nil {
			return usage("nothing_to_change", "nothing to change: specify --name, --endpoint, --option or --remove-option, or key files")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		if changesOptions {
			now, err := o.GetCluster(cmd.Context(), args[0])
			if err != nil {
				return a.about("cluster", args[0], "update").failed(err)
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
		key := a.key(flag)
		if credentials != nil {
			v, err := o.SetCredentials(cmd.Context(), args[0], v1.SetCredentials{Credentials: credentials, Unchecked: in.Unchecked}, client.WithKey(key+"-credentials"))
			if err != nil || !changesSettings {
				return changed(a, "cluster", args[0], "update", key, clusterListing, v, err)
			}
		}
		v, err := o.UpdateCluster(cmd.Context(), args[0], in, client.WithKey(key))
		if err != nil && credentials != nil && !a.isDryRun {
			a.warn("the credentials were replaced, but the other changes failed")
		}
		return changed(a, "cluster", args[0], "update", key, clusterListing, v, err)
	}
	return cmd
}

func (a *app) clusterCredentials() *cobra.Command {
	cmd := &cobra.Command{
		Use: "credentials CLUSTER", Short: "Replace the credentials of a cluster", Args: a.wantArgs(1, 1, "cluster"),
		Long: "Replace the credentials of a cluster.\n\n" + credentialFieldsHelp,
		Example: examples(example{"Read the credentials from standard input", "cluster credentials pve-a --credentials-stdin < pve-a.json"},
			example{"Read the credentials from a file", "cluster credentials pve-a --credentials-file pve-a.json"}),
		ValidArgsFunction: a.completeOne(a.clusterNames),
	}
	file := cmd.Flags().String("credentials-file", "", "read the credentials from this JSON file")
	stdin := cmd.Flags().Bool("credentials-stdin", false, "read the credentials from standard input")
	keys := keyFileFlags(cmd)
	in := v1.SetCredentials{}
	uncheckedFlag(cmd, &in.Unchecked)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		credentials, err := a.credentialsFrom(keys, *file, *stdin)
		switch {
		case err != nil:
			return err
		case credentials == nil:
			return usage("missing_flag", "hcpctl cluster credentials requires --credentials-file or --credentials-stdin, or key files")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		in.Credentials = credentials
		v, err := o.SetCredentials(cmd.Context(), args[0], in, client.WithKey(key))
		return changed(a, "cluster", args[0], "update", key, clusterListing, v, err)
	}
	return cmd
}

func (a *app) zoneUpdate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "update ZONE", Short: "Update a zone's name, region, members or overcommit (operators)", Args: a.wantArgs(1, 1, "zone"),
		Long: "Update a zone's name, region, members or overcommit ratios. --cluster replaces the whole member list; members that remain keep their ratios and labels. " +
			"To set labels, or different ratios for each member, use hcpctl apply.",
		Example: examples(example{"Replace the members", "zone update prod --cluster pve-a --cluster pve-c=2"},
			example{"Rename a zone", "zone update prod --name production"}),
		ValidArgsFunction: a.completeOne(a.zoneNames),
	}
	name := cmd.Flags().String("name", "", "new name")
	region := cmd.Flags().String("region", "", "new region")
	clusters := cmd.Flags().StringArray("cluster", nil, "member cluster, as name[:pool][=weight] (repeatable)")
	a.completeFlag(cmd, "cluster", a.clusterNames)
	ratios := ratioFlags(cmd)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *name == "" && *region == "" && len(*clusters) == 0 && !ratios.isSet() {
			return usage("nothing_to_change", "nothing to change: specify --name, --region, --cluster, --cpu-ratio or --memory-ratio")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		now, err := o.GetZone(cmd.Context(), args[0])
		if err != nil {
			return a.about("zone", args[0], "update").failed(err)
		}
		in := v1.PutZone{Name: now.Name, Region: now.Region}
		for _, m := range now.Members {
			in.Members = append(in.Members, v1.ZoneMember{Cluster: string(m.Cluster), Pool: m.Pool, Weight: m.Weight, CPURatio: m.CPURatio, MemoryRatio: m.MemoryRatio, Labels: m.Labels})
		}
		if *name != "" {
			in.Name = *name
		}
		if *region != "" {
			in.Region = *region
		}
		if len(*clusters) > 0 {
			if in.Members, err = parseMembers(*clusters); err != nil {
				return err
			}
			for i := range in.Members {
				m := &in.Members[i]
				cl, err := o.GetCluster(cmd.Context(), m.Cluster)
				if err != nil {
					return a.about("cluster", m.Cluster, "get").failed(err)
				}
				for _, old := range now.Members {
					if old.Cluster == cl.ID && old.Pool == m.Pool {
						m.CPURatio, m.MemoryRatio, m.Labels = old.CPURatio, old.MemoryRatio, old.Labels
					}
				}
			}
		}
		if err := ratios.applyTo(in.Members); err != nil {
			return err
		}
		key := a.key(flag)
		v, err := o.PutZone(cmd.Context(), string(now.ID), in, client.WithKey(key))
		return changed(a, "zone", args[0], "update", key, opsZoneListing, v, err)
	}
	return cmd
}

func (a *app) imageUpdate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "update IMAGE", Short: "Update an image's OS type, minimum sizes or visibility (operators)", Args: a.wantArgs(1, 1, "image"),
		Example:           examples(example{"Raise the minimum disk size", "image update tiny --min-disk-gib 2"}, example{"Restrict the image to one organization", "image update tiny --org acme"}, example{"Mark the image as Windows", "image update server-2025 --os windows"}),
		ValidArgsFunction: a.completeOne(a.imageNames),
	}
	disk := cmd.Flags().Int("min-disk-gib", 0, "minimum disk size in GiB")
	memory := cmd.Flags().Int("min-memory-mib", 0, "minimum memory in MiB")
	var os hcp.OSKind
	osFlag(cmd, &os)
	orgs := cmd.Flags().StringArray("org", nil, "organization that can see and use the image (repeatable; replaces the current list)")
	all := cmd.Flags().Bool("all-orgs", false, "make the image available to all organizations")
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var in v1.UpdateImage
		switch {
		case *all && len(*orgs) > 0:
			return usage("invalid_flag", "--org and --all-orgs are mutually exclusive")
		case *all:
			in.Orgs = &[]string{}
		case len(*orgs) > 0:
			in.Orgs = orgs
		}
		if a.given("min-disk-gib") {
			in.MinDiskGiB = disk
		}
		if a.given("min-memory-mib") {
			in.MinMemoryMiB = memory
		}
		if a.given("os") {
			in.OS = &os
		}
		if in == (v1.UpdateImage{}) {
			return usage("nothing_to_change", "nothing to change: specify --os, --min-disk-gib, --min-memory-mib, --org or --all-orgs")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		v, err := o.UpdateImage(cmd.Context(), args[0], in, client.WithKey(key))
		return changed(a, "image", args[0], "update", key, opsImageListing, v, err)
	}
	return cmd
}
