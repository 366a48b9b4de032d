package cli

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

func (a *app) clusterCommands() *cobra.Command {
	cluster := reads[hcp.ClusterView]{a, "cluster", clusterListing, ofOps(a, (*client.Ops).ListClusters), a.getCluster}
	return a.group("cluster", "Manage provider clusters (operators)",
		a.listCommand("List clusters with their health and usage", cluster, nil, example{"List all clusters", "cluster list"}, example{"Include endpoints and versions", "cluster list -o wide"}),
		a.getCommand("cluster", "Show clusters", cluster, nil, example{"Look up by name", "cluster get lab"}, example{"Show hosts, capacity and capabilities", "cluster get lab -o json"}),
		a.clusterDescribe(), a.clusterGPUs(), a.clusterRegister(), a.clusterUpdate(), a.clusterCredentials(),
		changeCommand(a, "cluster", "probe", "Probe clusters now", clusterListing, a.clusterNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) (hcp.ClusterView, error) {
				return o.ProbeCluster(ctx, name, key)
			},
			example{"Check whether a cluster is reachable again", "cluster probe lab"}, example{"Show the full probe result", "cluster probe lab -o yaml"}),
		a.clusterVerify(), a.clusterVerifyStatus(),
		a.clusterMaintenance(), a.clusterOrphans(), a.clusterAdopt(), a.clusterAdoptVolume(), a.clusterPruneImages(),
		a.deleteCommand("cluster", "Unregister clusters that have no VMs", "HCP removes its record of the cluster, the stored credentials, its freeze and its entries in zones and networks. Nothing is deleted on the hypervisor.", a.clusterNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteCluster(ctx, name, key)
			},
			example{"Delete after a confirmation prompt", "cluster delete lab"}, example{"Skip the confirmation prompt", "cluster delete lab --yes"}))
}

var clusterListing = listing[hcp.ClusterView]{
	noun: "clusters", name: func(c hcp.ClusterView) string { return c.Name },
	columns: []column[hcp.ClusterView]{
		{head: "NAME", keep: true, cell: func(_ *app, c hcp.ClusterView) string { return c.Name }},
		{head: "DRIVER", cell: func(_ *app, c hcp.ClusterView) string { return c.Driver }},
		{head: "STATE", state: true, cell: func(_ *app, c hcp.ClusterView) string { return clusterState(c) }},
		{head: "HOSTS", right: true, cell: func(_ *app, c hcp.ClusterView) string { return hostCount(c) }},
		{head: "VCPUS", right: true, cell: func(_ *app, c hcp.ClusterView) string {
			return useText(c, func(s hcp.Sizes) int64 { return s.VCPUs })
		}},
		{head: "MEMORY MIB", right: true, cell: func(_ *app, c hcp.ClusterView) string {
			return useText(c, func(s hcp.Sizes) int64 { return s.MemoryMiB })
		}},
		{head: "LAST GOOD", cell: func(a *app, c hcp.ClusterView) string { return lastGood(a, c.Reachability) }},
		{head: "ENDPOINT", isWide: true, cell: func(_ *app, c hcp.ClusterView) string { return c.Endpoint }},
		{head: "VERSION", isWide: true, cell: func(_ *app, c hcp.ClusterView) string {
			if c.Info == nil {
				return ""
			}
			return c.Info.Version
		}},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, c hcp.ClusterView) string { return string(c.ID) }},
	},
}

func clusterState(c hcp.ClusterView) string {
	switch {
	case c.Maintenance:
		return "maintenance"
	case c.Reachability == nil:
		return "unknown"
	}
	return reachText(*c.Reachability)
}

// reachText says why only where the reason adds something.
func reachText(r hcp.Reachability) string {
	switch {
	case r.Reachable && len(r.Unreached) > 0:
		return "reachable, except " + strings.Join(r.Unreached, ", ")
	case r.Reachable:
		return "reachable"
	case r.Reason == "" || r.Reason == "unreachable":
		return "unreachable"
	}
	return "unreachable (" + r.Reason + ")"
}

func hostCount(c hcp.ClusterView) string {
	if c.Info == nil {
		return ""
	}
	return strconv.Itoa(len(c.Info.Hosts))
}

// useText is "claimed/limit".
func useText(c hcp.ClusterView, of func(hcp.Sizes) int64) string {
	if c.Limit == nil || c.Claimed == nil {
		return ""
	}
	return strconv.FormatInt(of(*c.Claimed), 10) + "/" + strconv.FormatInt(of(*c.Limit), 10)
}

func (a *app) getCluster(ctx context.Context, name string) (hcp.ClusterView, error) {
	o, err := a.ops()
	if err != nil {
		return hcp.ClusterView{}, err
	}
	return o.GetCluster(ctx, name)
}

// maxCredentials is far above what any driver needs.
const maxCredentials = 1 << 20

func (a *app) clusterRegister() *cobra.Command {
	cmd := &cobra.Command{
		Use: "register NAME", Short: "Register a hypervisor cluster", Args: a.wantArgs(1, 1, "cluster name"),
		Long: "Register a hypervisor cluster. Credentials are a JSON object read from a file or standard input, never from the command line. The server " +
			"encrypts them and never shows them again. HCP probes the hypervisor first. If it is unreachable or " +
			"a prerequisite is missing, HCP reports the problem and saves nothing.\n\n" + credentialFieldsHelp,
		Example: examples(
			example{"Register the local libvirt daemon", "cluster register lab --driver libvirt --endpoint qemu:///system"},
			example{"Register a libvirt host over SSH", "cluster register kvm-a --driver libvirt --endpoint qemu+ssh://root@kvm1/system --ssh-key id_ed25519 --known-hosts known_hosts"},
			example{"Register two Hyper-V hosts", "cluster register hv-a --driver hyperv --endpoint https://hv1.example.com,https://hv2.example.com --credentials-file hv-a.json"},
			example{"Read credentials from standard input", "cluster register pve-a --driver proxmox --endpoint https://pve-a.example.com:8006 --credentials-stdin < pve-a.json"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	in := v1.RegisterCluster{}
	cmd.Flags().StringVar(&in.Driver, "driver", "", "provider driver: sim, libvirt, proxmox, vsphere or hyperv (required)")
	cmd.Flags().StringVar(&in.Endpoint, "endpoint", "", "endpoint URL without credentials; separate multiple hosts with commas (required)")
	options := cmd.Flags().StringArray("option", nil, "driver option, as key=value (repeatable)")
	file := cmd.Flags().String("credentials-file", "", "read the credentials from this JSON file")
	stdin := cmd.Flags().Bool("credentials-stdin", false, "read the credentials from standard input")
	keys := keyFileFlags(cmd)
	uncheckedFlag(cmd, &in.Unchecked)
	a.completeFlag(cmd, "driver", func(context.Context, string) ([]string, error) {
		return []string{"sim", "libvirt", "proxmox", "vsphere", "hyperv"}, nil
	})
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Name = args[0]
		for _, need := range []struct{ flag, value string }{{"driver", in.Driver}, {"endpoint", in.Endpoint}} {
			if need.value == "" {
				return usage("missing_flag", "hcpctl cluster register requires --%s", need.flag)
			}
		}
		var err error
		if in.Options, err = parsePairs("option", *options); err != nil {
			return err
		}
		if in.Credentials, err = a.credentialsFrom(keys, *file, *stdin); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		v, err := o.RegisterCluster(cmd.Context(), in, client.WithKey(key))
		if err == nil {
			a.warnAboutCluster(cmd.Context(), v.ID)
		}
		return changed(a, "cluster", in.Name, "register", key, clusterListing, v, err)
	}
	return cmd
}

func uncheckedFlag(cmd *cobra.Command, to *bool) {
	cmd.Flags().BoolVar(to, "unchecked", false, "save even if the hypervisor is currently unreachable")
}

// readCredentials never shows what it read, not even when it is not JSON.
func (a *app) readCredentials(file string, stdin bool) (json.RawMessage, error) {
	switch {
	case file != "" && stdin:
		return nil, usage("invalid_flag", "--credentials-file and --credentials-stdin are mutually exclusive")
	case stdin:
		file = "-"
	case file == "":
		return nil, nil
	}
	b, err := a.readFile(a.expandHome(file))
	if err != nil {
		return nil, usage("unreadable", "cannot read the credentials: %v", err)
	}
	switch b, err = textfile.JSON(b); {
	case err != nil:
		return nil, usage("invalid_credentials", "the credentials are not a JSON object: %s, %v", file, err)
	case len(b) > maxCredentials:
		return nil, usage("too_large", "the credentials are larger than %d bytes", maxCredentials)
	case b[0] != '{':
		return nil, usage("invalid_credentials", "the credentials are not a JSON object")
	}
	return b, nil
}

func (a *app) clusterMaintenance() *cobra.Command {
	cmd := &cobra.Command{
		Use: "maintenance CLUSTER on|off", Short: "Enter or leave maintenance mode", Args: a.wantArgs(2, 2, "cluster and either on or off"),
		Long: "Enter or leave maintenance mode. In maintenance mode, HCP places no new VMs on the cluster and changes no power states there. " +
			"Jobs that are already running finish.",
		Example: examples(example{"Enter maintenance mode before working on the hosts", "cluster maintenance lab on"}, example{"Leave maintenance mode", "cluster maintenance lab off"}),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
			if len(args) == 1 {
				return []string{"on", "off"}, cobra.ShellCompDirectiveNoFileComp
			}
			return a.completeOne(a.clusterNames)(cmd, args, prefix)
		},
	}
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		name, word := args[0], strings.ToLower(args[1])
		if name == "on" || name == "off" { // the other order reads as well
			name, word = args[1], args[0]
		}
		if word != "on" && word != "off" {
			return usage("invalid_argument", "maintenance mode must be on or off, not %q", args[1])
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		v, err := o.SetMaintenance(cmd.Context(), name, word == "on", client.WithKey(key))
		return changed(a, "cluster", name, "maintenance", key, clusterListing, v, err)
	}
	return cmd
}

var orphanListing = listing[hcp.Orphan]{
	noun: "unmanaged VMs", name: func(o hcp.Orphan) string { return o.Ref.ID },
	columns: []column[hcp.Orphan]{
		{head: "PROVIDER ID", keep: true, cell: func(_ *app, o hcp.Orphan) string { return o.Ref.ID }},
		{head: "NAME", cell: func(_ *app, o hcp.Orphan) string { return o.Name }},
		{head: "HOST", cell: func(_ *app, o hcp.Orphan) string { return o.Ref.Host }},
		{head: "POWER", state: true, cell: func(_ *app, o hcp.Orphan) string { return string(o.Power) }},
		{head: "MARKER", keep: true, cell: func(_ *app, o hcp.Orphan) string { return string(o.Marker) }},
		{head: "SEEN", keep: true, cell: func(a *app, o hcp.Orphan) string { return a.when(o.SeenAt) }},
		{head: "INSTALLATION", keep: true, cell: func(_ *app, o hcp.Orphan) string { return installationText(o) }},
	},
}

func (a *app) clusterOrphans() *cobra.Command {
	cmd := &cobra.Command{
		Use: "orphans CLUSTER", Short: "List the unmanaged VMs or volumes on a cluster", Args: a.wantArgs(1, 1, "cluster"),
		Example: examples(
			example{"List VMs that HCP has no record of and never modifies", "cluster orphans lab"},
			example{"List such volumes", "cluster orphans lab --volumes"},
			example{"Print both as JSON", "cluster orphans lab -o json"}),
		ValidArgsFunction: a.completeOne(a.clusterNames),
	}
	onlyVolumes := cmd.Flags().Bool("volumes", false, "list volumes instead of VMs")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.ops()
		if err != nil {
			return err
		}
		list, err := o.ListOrphans(cmd.Context(), args[0])
		if err != nil {
			return a.about("cluster", args[0], "").failed(err)
		}
		if *onlyVolumes {
			return a.showOrphanVolumes(list.Volumes)
		}
		if len(list.Unreached) > 0 {
			a.warn("the list may be incomplete because these hosts are unreachable: " + strings.Join(list.Unreached, ", "))
		}
		if a.isDocument() {
			return a.printDocument(list)
		}
		a.mentionOrphanVolumes(list.Volumes)
		return showMany(a, orphanListing, list.Items)
	}
	return cmd
}
