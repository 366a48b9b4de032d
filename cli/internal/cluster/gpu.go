package cli

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

func (a *app) gpuPoolCommands() *cobra.Command {
	return a.group("gpu-pool", "Manage pools of passthrough GPUs (operators)",
		a.gpuPoolList(), a.gpuPoolGet("get"), a.gpuPoolGet("describe"), a.gpuPoolDevices(), a.gpuPoolCreate(),
		a.gpuPoolChange("add", "Add devices of a host to a GPU pool", (*client.Ops).AddGPUs),
		a.gpuPoolChange("remove", "Remove devices that no VM has from a GPU pool", (*client.Ops).RemoveGPUs),
		a.deleteCommand("gpu-pool", "Delete GPU pools that no flavor or VM uses", "Its devices can then be added to another pool.", a.gpuPoolNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteGPUPool(ctx, name, key)
			},
			example{"Delete after a confirmation prompt", "gpu-pool delete l40s"}, example{"Skip the confirmation prompt", "gpu-pool delete l40s --yes"}))
}

var gpuPoolListing = listing[v1.GPUPool]{
	noun: "GPU pools", name: func(p v1.GPUPool) string { return p.Name },
	columns: []column[v1.GPUPool]{
		{head: "NAME", keep: true, cell: func(_ *app, p v1.GPUPool) string { return p.Name }},
		{head: "DEVICES", right: true, cell: func(_ *app, p v1.GPUPool) string { return strconv.Itoa(len(p.Devices)) }},
		{head: "CLAIMED", right: true, cell: func(_ *app, p v1.GPUPool) string {
			claimed := 0
			for _, d := range p.Devices {
				if d.VM != "" {
					claimed++
				}
			}
			return strconv.Itoa(claimed)
		}},
		{head: "AGE", keep: true, cell: func(a *app, p v1.GPUPool) string { return a.when(p.CreatedAt) }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, p v1.GPUPool) string { return string(p.ID) }},
	},
}

var gpuListing = listing[v1.GPU]{
	noun: "GPUs", name: func(g v1.GPU) string { return g.Device },
	columns: []column[v1.GPU]{
		{head: "CLUSTER", keep: true, cell: func(_ *app, g v1.GPU) string { return g.ClusterName }},
		{head: "HOST", keep: true, cell: func(_ *app, g v1.GPU) string { return g.Host }},
		{head: "DEVICE", keep: true, cell: func(_ *app, g v1.GPU) string { return g.Device }},
		{head: "MODEL", cell: func(_ *app, g v1.GPU) string { return g.Model }},
		{head: "POOL", cell: func(_ *app, g v1.GPU) string { return g.Pool }},
		{head: "VM", cell: func(_ *app, g v1.GPU) string {
			if g.VM == "" && g.UsedBy != "" {
				return g.UsedBy + " (not claimed)"
			}
			return g.VMName
		}},
		{head: "VM ID", isWide: true, keep: true, cell: func(_ *app, g v1.GPU) string { return string(g.VM) }},
		{head: "PROJECT", isWide: true, keep: true, cell: func(_ *app, g v1.GPU) string { return string(g.Project) }},
	},
}

// gpuText describes the GPUs of a flavor. It is empty if there are none.
func gpuText(count int, pool string) string {
	if count == 0 {
		return ""
	}
	return fmt.Sprintf("%d x %s", count, pool)
}

func (a *app) gpuPoolNames(ctx context.Context, _ string) ([]string, error) {
	return opsWords(ctx, a, (*client.Ops).ListGPUPools, gpuPoolListing)
}

func (a *app) clusterGPUs() *cobra.Command {
	return &cobra.Command{
		Use: "gpus CLUSTER", Short: "List the passthrough GPUs of a cluster", Args: a.wantArgs(1, 1, "cluster"), ValidArgsFunction: a.completeOne(a.clusterNames),
		Long: "Ask the hypervisor for the GPUs that are prepared for passthrough on its reachable hosts, and show their pools and VMs.",
		Example: examples(example{"Find the devices to add to a pool", "cluster gpus lab"},
			example{"Include the IDs and projects of the VMs", "cluster gpus lab -o wide"}),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			page, err := o.ListGPUs(cmd.Context(), args[0])
			if err != nil {
				return a.about("cluster", args[0], "gpus").failed(err)
			}
			return showMany(a, gpuListing, page.Items)
		},
	}
}

func (a *app) gpuPoolList() *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List GPU pools", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"Show how many devices are claimed", "gpu-pool list"}, example{"Include every device", "gpu-pool list -o yaml"}),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			page, err := o.ListGPUPools(cmd.Context())
			return listPage(a, "gpu-pool", gpuPoolListing, page, err)
		},
	}
}

// gpuPoolGet is the command get or describe.
func (a *app) gpuPoolGet(verb string) *cobra.Command {
	cmd := &cobra.Command{
		Use: verb + " POOL...", Short: "Show GPU pools", Args: a.wantArgs(1, -1, "GPU pool"), ValidArgsFunction: a.completeMany(a.gpuPoolNames),
		Example: examples(example{"Look up by name", "gpu-pool " + verb + " l40s"}, example{"Include every device", "gpu-pool " + verb + " l40s -o yaml"}),
	}
	if verb == "describe" {
		cmd.Short += " in detail"
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.ops()
		if err != nil {
			return err
		}
		a.isDescribing = verb == "describe"
		return getAll(cmd.Context(), a, "gpu-pool", gpuPoolListing, args, o.GetGPUPool)
	}
	return cmd
}

func (a *app) gpuPoolDevices() *cobra.Command {
	return &cobra.Command{
		Use: "devices POOL", Short: "List the devices of a GPU pool and the VMs that have them", Args: a.wantArgs(1, 1, "GPU pool"),
		ValidArgsFunction: a.completeOne(a.gpuPoolNames),
		Example: examples(example{"Show which VM has which device", "gpu-pool devices l40s"},
			example{"Include the IDs and projects of the VMs", "gpu-pool devices l40s -o wide"}),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			pool, err := o.GetGPUPool(cmd.Context(), args[0])
			if err != nil {
				return a.about("gpu-pool", args[0], "get").failed(err)
			}
			return showMany(a, gpuListing, pool.Devices)
		},
	}
}

func (a *app) gpuPoolCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create an empty GPU pool", Args: a.wantArgs(1, 1, "GPU pool name"), ValidArgsFunction: cobra.NoFileCompletions,
		Long:    "Create an empty GPU pool. Tenants see its name in flavors, and the name cannot be changed later.",
		Example: examples(example{"Name a pool after its model", "gpu-pool create l40s"}, example{"Print the result as JSON", "gpu-pool create l40s -o json"}),
	}
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		pool, err := o.CreateGPUPool(cmd.Context(), v1.CreateGPUPool{Name: args[0]}, client.WithKey(key))
		return changed(a, "gpu-pool", args[0], "create", key, gpuPoolListing, pool, err)
	}
	return cmd
}

// gpuPoolChange is the command add or remove.
func (a *app) gpuPoolChange(verb, short string,
	send func(*client.Ops, context.Context, string, v1.GPUDevices, ...client.CallOption) (v1.GPUPool, error)) *cobra.Command {
	cmd := &cobra.Command{
		Use: verb + " POOL DEVICE...", Short: short, Args: a.wantArgs(2, -1, "GPU pool or device"), ValidArgsFunction: a.completeOne(a.gpuPoolNames),
		Example: examples(example{"One device", "gpu-pool " + verb + " l40s 0000:3b:00.0 --cluster lab --host kvm1"},
			example{"Two devices of one host", "gpu-pool " + verb + " l40s 0000:3b:00.0 0000:af:00.0 --cluster lab --host kvm2"}),
	}
	var in v1.GPUDevices
	cmd.Flags().StringVar(&in.Cluster, "cluster", "", "cluster of the devices (required)")
	cmd.Flags().StringVar(&in.Host, "host", "", "host of the devices (required)")
	a.completeFlag(cmd, "cluster", a.clusterNames)
	a.completeFlag(cmd, "host", a.hostNames)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if in.Cluster == "" || in.Host == "" {
			return usage("missing_flag", "hcpctl gpu-pool %s requires --cluster and --host", verb)
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		in.Devices = args[1:]
		key := a.key(flag)
		pool, err := send(o, cmd.Context(), args[0], in, client.WithKey(key))
		return changed(a, "gpu-pool", args[0], verb, key, gpuPoolListing, pool, err)
	}
	return cmd
}
