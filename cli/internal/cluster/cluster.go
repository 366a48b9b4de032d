package cluster

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

func Commands(a *command.App) *cobra.Command {
	cluster := command.Reads[hcp.ClusterView]{
		App:     a,
		Noun:    "cluster",
		Listing: clusterListing,
		List:    command.OfOps(a, (*client.Ops).ListClusters),
		Get:     getCluster(a),
	}
	return a.Group("cluster", "Manage provider clusters (operators)",
		a.ListCommand("List clusters with their health and usage", cluster, nil, command.Example("List all clusters", "cluster list"),
			command.Example("Include endpoints and versions", "cluster list -o wide")),
		a.GetCommand("cluster", "Show clusters", cluster, nil, command.Example("Look up by name", "cluster get lab"),
			command.Example("Show hosts, capacity and capabilities", "cluster get lab -o json")),
		clusterDescribe(a), clusterGPUs(a), clusterRegister(a), clusterUpdate(a), clusterCredentials(a),
		command.ChangeCommand(a, "cluster", "probe", "Probe clusters now", clusterListing, a.ClusterNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) (hcp.ClusterView, error) {
				return o.ProbeCluster(ctx, name, key)
			},
			command.Example("Check whether a cluster is reachable again", "cluster probe lab"),
			command.Example("Show the full probe result", "cluster probe lab -o yaml")),
		clusterVerify(a), clusterVerifyStatus(a),
		clusterMaintenance(a), clusterOrphans(a), clusterAdopt(a), clusterAdoptVolume(a), clusterPruneImages(a),
		a.DeleteCommand("cluster", "Unregister clusters that have no VMs",
			"HCP removes its record of the cluster, the stored credentials, its freeze and its entries in zones and networks. Nothing is "+
				"deleted on the hypervisor.", a.ClusterNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteCluster(ctx, name, key)
			},
			command.Example("Delete after a confirmation prompt", "cluster delete lab"),
			command.Example("Skip the confirmation prompt", "cluster delete lab --yes")))
}

var clusterListing = command.Listing[hcp.ClusterView]{
	Noun: "clusters", Name: func(c hcp.ClusterView) string { return c.Name },
	Columns: []command.Column[hcp.ClusterView]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, c hcp.ClusterView) string { return c.Name }},
		{Head: "DRIVER", Cell: func(_ *command.App, c hcp.ClusterView) string { return c.Driver }},
		{Head: "STATE", State: true, Cell: func(_ *command.App, c hcp.ClusterView) string { return StateText(c) }},
		{Head: "HOSTS", Right: true, Cell: func(_ *command.App, c hcp.ClusterView) string { return hostCount(c) }},
		{Head: "VCPUS", Right: true, Cell: func(_ *command.App, c hcp.ClusterView) string {
			return useText(c, func(s hcp.Sizes) int64 { return s.VCPUs })
		}},
		{Head: "MEMORY MIB", Right: true, Cell: func(_ *command.App, c hcp.ClusterView) string {
			return useText(c, func(s hcp.Sizes) int64 { return s.MemoryMiB })
		}},
		{Head: "LAST GOOD", Cell: func(a *command.App, c hcp.ClusterView) string { return LastGood(a, c.Reachability) }},
		{Head: "ENDPOINT", IsWide: true, Cell: func(_ *command.App, c hcp.ClusterView) string { return c.Endpoint }},
		{Head: "VERSION", IsWide: true, Cell: func(_ *command.App, c hcp.ClusterView) string {
			if c.Info == nil {
				return ""
			}
			return c.Info.Version
		}},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, c hcp.ClusterView) string { return string(c.ID) }},
	},
}

func StateText(c hcp.ClusterView) string {
	switch {
	case c.Maintenance:
		return "maintenance"
	case c.Reachability == nil:
		return "unknown"
	}
	return command.ReachText(*c.Reachability)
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

func getCluster(a *command.App) func(ctx context.Context, name string) (hcp.ClusterView, error) {
	return func(ctx context.Context, name string) (hcp.ClusterView, error) {
		o, err := a.Ops()
		if err != nil {
			return hcp.ClusterView{}, err
		}
		return o.GetCluster(ctx, name)
	}
}

// maxCredentials is far above what any driver needs.
const maxCredentials = 1 << 20

func clusterRegister(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "register NAME", Short: "Register a hypervisor cluster", Args: a.WantArgs(1, 1, "cluster name"),
		Long: "Register a hypervisor cluster. Credentials are a JSON object read from a file or standard input, never from the command line. The server " +
			"encrypts them and never shows them again. HCP probes the hypervisor first. If it is unreachable or " +
			"a prerequisite is missing, HCP reports the problem and saves nothing.\n\n" + credentialFieldsHelp,
		Example: command.Examples(
			command.Example("Register the local libvirt daemon", "cluster register lab --driver libvirt --endpoint qemu:///system"),
			command.Example("Register a libvirt host over SSH",
				"cluster register kvm-a --driver libvirt --endpoint qemu+ssh://root@kvm1/system --ssh-key id_ed25519 --known-hosts known_hosts"),
			command.Example("Register two Hyper-V hosts",
				"cluster register hv-a --driver hyperv --endpoint https://hv1.example.com,https://hv2.example.com --credentials-file hv-a.json"),
			command.Example("Read credentials from standard input",
				"cluster register pve-a --driver proxmox --endpoint https://pve-a.example.com:8006 --credentials-stdin < pve-a.json")),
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
	a.CompleteFlag(cmd, "driver", func(context.Context, string) ([]string, error) {
		return []string{"sim", "libvirt", "proxmox", "vsphere", "hyperv"}, nil
	})
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Name = args[0]
		for _, need := range []struct{ flag, value string }{{"driver", in.Driver}, {"endpoint", in.Endpoint}} {
			if need.value == "" {
				return failure.Usage("missing_flag", "hcpctl cluster register requires --%s", need.flag)
			}
		}
		var err error
		if in.Options, err = command.ParsePairs("option", *options); err != nil {
			return err
		}
		if in.Credentials, err = credentialsFrom(a, keys, *file, *stdin); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		v, err := o.RegisterCluster(cmd.Context(), in, client.WithKey(key))
		if err == nil {
			warnAboutCluster(cmd.Context(), a, v.ID)
		}
		return command.Changed(a, "cluster", in.Name, "register", key, clusterListing, v, err)
	}
	return cmd
}

func uncheckedFlag(cmd *cobra.Command, to *bool) {
	cmd.Flags().BoolVar(to, "unchecked", false, "save even if the hypervisor is currently unreachable")
}

// readCredentials never shows what it read, not even when it is not JSON.
func readCredentials(a *command.App, file string, stdin bool) (json.RawMessage, error) {
	switch {
	case file != "" && stdin:
		return nil, failure.Usage("invalid_flag", "--credentials-file and --credentials-stdin are mutually exclusive")
	case stdin:
		file = "-"
	case file == "":
		return nil, nil
	}
	b, err := a.ReadFile(a.ExpandHome(file))
	if err != nil {
		return nil, failure.Usage("unreadable", "cannot read the credentials: %v", err)
	}
	switch b, err = textfile.JSON(b); {
	case err != nil:
		return nil, failure.Usage("invalid_credentials", "the credentials are not a JSON object: %s, %v", file, err)
	case len(b) > maxCredentials:
		return nil, failure.Usage("too_large", "the credentials are larger than %d bytes", maxCredentials)
	case b[0] != '{':
		return nil, failure.Usage("invalid_credentials", "the credentials are not a JSON object")
	}
	return b, nil
}

func clusterMaintenance(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "maintenance CLUSTER on|off", Short: "Enter or leave maintenance mode", Args: a.WantArgs(2, 2, "cluster and either on or off"),
		Long: "Enter or leave maintenance mode. In maintenance mode, HCP places no new VMs on the cluster and changes no power states there. " +
			"Jobs that are already running finish.",
		Example: command.Examples(command.Example("Enter maintenance mode before working on the hosts", "cluster maintenance lab on"),
			command.Example("Leave maintenance mode", "cluster maintenance lab off")),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
			if len(args) == 1 {
				return []string{"on", "off"}, cobra.ShellCompDirectiveNoFileComp
			}
			return a.CompleteOne(a.ClusterNames)(cmd, args, prefix)
		},
	}
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		name, word := args[0], strings.ToLower(args[1])
		if name == "on" || name == "off" { // the other order reads as well
			name, word = args[1], args[0]
		}
		if word != "on" && word != "off" {
			return failure.Usage("invalid_argument", "maintenance mode must be on or off, not %q", args[1])
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		v, err := o.SetMaintenance(cmd.Context(), name, word == "on", client.WithKey(key))
		return command.Changed(a, "cluster", name, "maintenance", key, clusterListing, v, err)
	}
	return cmd
}

var orphanListing = command.Listing[hcp.Orphan]{
	Noun: "unmanaged VMs", Name: func(o hcp.Orphan) string { return o.Ref.ID },
	Columns: []command.Column[hcp.Orphan]{
		{Head: "PROVIDER ID", Keep: true, Cell: func(_ *command.App, o hcp.Orphan) string { return o.Ref.ID }},
		{Head: "NAME", Cell: func(_ *command.App, o hcp.Orphan) string { return o.Name }},
		{Head: "HOST", Cell: func(_ *command.App, o hcp.Orphan) string { return o.Ref.Host }},
		{Head: "POWER", State: true, Cell: func(_ *command.App, o hcp.Orphan) string { return string(o.Power) }},
		{Head: "MARKER", Keep: true, Cell: func(_ *command.App, o hcp.Orphan) string { return string(o.Marker) }},
		{Head: "SEEN", Keep: true, Cell: func(a *command.App, o hcp.Orphan) string { return a.When(o.SeenAt) }},
		{Head: "INSTALLATION", Keep: true, Cell: func(_ *command.App, o hcp.Orphan) string { return installationText(o) }},
	},
}

func clusterOrphans(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "orphans CLUSTER", Short: "List the unmanaged VMs or volumes on a cluster", Args: a.WantArgs(1, 1, "cluster"),
		Example: command.Examples(
			command.Example("List VMs that HCP has no record of and never modifies", "cluster orphans lab"),
			command.Example("List such volumes", "cluster orphans lab --volumes"),
			command.Example("Print both as JSON", "cluster orphans lab -o json")),
		ValidArgsFunction: a.CompleteOne(a.ClusterNames),
	}
	onlyVolumes := cmd.Flags().Bool("volumes", false, "list volumes instead of VMs")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		list, err := o.ListOrphans(cmd.Context(), args[0])
		if err != nil {
			return a.About("cluster", args[0], "").Failed(err)
		}
		if *onlyVolumes {
			return showOrphanVolumes(a, list.Volumes)
		}
		if len(list.Unreached) > 0 {
			a.Warn("the list may be incomplete because these hosts are unreachable: " + strings.Join(list.Unreached, ", "))
		}
		if a.IsDocument() {
			return a.PrintDocument(list)
		}
		mentionOrphanVolumes(a, list.Volumes)
		return command.ShowMany(a, orphanListing, list.Items)
	}
	return cmd
}

// installationText says whose marker an unmanaged VM has.
func installationText(o hcp.Orphan) string {
	switch {
	case o.ForeignMarker && o.Installation != "":
		return "other (" + o.Installation + ")"
	case o.ForeignMarker:
		return "other"
	case o.Installation != "":
		return "this"
	}
	return ""
}

func LastGood(a *command.App, r *hcp.Reachability) string {
	switch {
	case r == nil:
		return ""
	case r.Reachable: // what is stored is when that began
		return "now"
	}
	return a.When(r.LastGoodAt)
}
