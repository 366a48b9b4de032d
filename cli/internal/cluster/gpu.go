package cluster

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func GPUPoolCommands(a *command.App) *cobra.Command {
	return a.Group("gpu-pool", "Manage pools of passthrough GPUs (operators)",
		gpuPoolList(a), gpuPoolGet(a, "get"), gpuPoolGet(a, "describe"), gpuPoolDevices(a), gpuPoolCreate(a),
		gpuPoolChange(a, "add", "Add devices of a host to a GPU pool", (*client.Ops).AddGPUs),
		gpuPoolChange(a, "remove", "Remove devices that no VM has from a GPU pool", (*client.Ops).RemoveGPUs),
		a.DeleteCommand("gpu-pool", "Delete GPU pools that no flavor or VM uses", "Its devices can then be added to another pool.",
			GPUPoolNames(a),
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteGPUPool(ctx, name, key)
			},
			command.Example("Delete after a confirmation prompt", "gpu-pool delete l40s"),
			command.Example("Skip the confirmation prompt", "gpu-pool delete l40s --yes")))
}

var gpuPoolListing = command.Listing[v1.GPUPool]{
	Noun: "GPU pools", Name: func(p v1.GPUPool) string { return p.Name },
	Columns: []command.Column[v1.GPUPool]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, p v1.GPUPool) string { return p.Name }},
		{Head: "DEVICES", Right: true, Cell: func(_ *command.App, p v1.GPUPool) string { return strconv.Itoa(len(p.Devices)) }},
		{Head: "CLAIMED", Right: true, Cell: func(_ *command.App, p v1.GPUPool) string {
			claimed := 0
			for _, d := range p.Devices {
				if d.VM != "" {
					claimed++
				}
			}
			return strconv.Itoa(claimed)
		}},
		{Head: "AGE", Keep: true, Cell: func(a *command.App, p v1.GPUPool) string { return a.When(p.CreatedAt) }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, p v1.GPUPool) string { return string(p.ID) }},
	},
}

var gpuListing = command.Listing[v1.GPU]{
	Noun: "GPUs", Name: func(g v1.GPU) string { return g.Device },
	Columns: []command.Column[v1.GPU]{
		{Head: "CLUSTER", Keep: true, Cell: func(_ *command.App, g v1.GPU) string { return g.ClusterName }},
		{Head: "HOST", Keep: true, Cell: func(_ *command.App, g v1.GPU) string { return g.Host }},
		{Head: "DEVICE", Keep: true, Cell: func(_ *command.App, g v1.GPU) string { return g.Device }},
		{Head: "MODEL", Cell: func(_ *command.App, g v1.GPU) string { return g.Model }},
		{Head: "POOL", Cell: func(_ *command.App, g v1.GPU) string { return g.Pool }},
		{Head: "VM", Cell: func(_ *command.App, g v1.GPU) string {
			if g.VM == "" && g.UsedBy != "" {
				return g.UsedBy + " (not claimed)"
			}
			return g.VMName
		}},
		{Head: "VM ID", IsWide: true, Keep: true, Cell: func(_ *command.App, g v1.GPU) string { return string(g.VM) }},
		{Head: "PROJECT", IsWide: true, Keep: true, Cell: func(_ *command.App, g v1.GPU) string { return string(g.Project) }},
	},
}

func GPUPoolNames(a *command.App) command.WordsFunc {
	return func(ctx context.Context, _ string) ([]string, error) {
		return command.OpsWords(ctx, a, (*client.Ops).ListGPUPools, gpuPoolListing)
	}
}

func clusterGPUs(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "gpus CLUSTER", Short: "List the passthrough GPUs of a cluster", Args: a.WantArgs(1, 1, "cluster"),
		ValidArgsFunction: a.CompleteOne(a.ClusterNames),
		Long: "Ask the hypervisor for the GPUs that are prepared for passthrough on its reachable hosts, and show " +
			"their pools and VMs.",
		Example: command.Examples(command.Example("Find the devices to add to a pool", "cluster gpus lab"),
			command.Example("Include the IDs and projects of the VMs", "cluster gpus lab -o wide")),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			page, err := o.ListGPUs(cmd.Context(), args[0])
			if err != nil {
				return a.About("cluster", args[0], "gpus").Failed(err)
			}
			return command.ShowMany(a, gpuListing, page.Items)
		},
	}
}

func gpuPoolList(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List GPU pools", Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("Show how many devices are claimed", "gpu-pool list"),
			command.Example("Include every device", "gpu-pool list -o yaml")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			page, err := o.ListGPUPools(cmd.Context())
			return command.ListPage(a, "gpu-pool", gpuPoolListing, page, err)
		},
	}
}

// gpuPoolGet is the command get or describe.
func gpuPoolGet(a *command.App, verb string) *cobra.Command {
	cmd := &cobra.Command{
		Use: verb + " POOL...", Short: "Show GPU pools", Args: a.WantArgs(1, -1, "GPU pool"), ValidArgsFunction: a.CompleteMany(GPUPoolNames(a)),
		Example: command.Examples(command.Example("Look up by name", "gpu-pool "+verb+" l40s"),
			command.Example("Include every device", "gpu-pool "+verb+" l40s -o yaml")),
	}
	if verb == "describe" {
		cmd.Short += " in detail"
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		a.IsDescribing = verb == "describe"
		return command.GetAll(cmd.Context(), a, "gpu-pool", gpuPoolListing, args, o.GetGPUPool)
	}
	return cmd
}

func gpuPoolDevices(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "devices POOL", Short: "List the devices of a GPU pool and the VMs that have them", Args: a.WantArgs(1, 1, "GPU pool"),
		ValidArgsFunction: a.CompleteOne(GPUPoolNames(a)),
		Example: command.Examples(command.Example("Show which VM has which device", "gpu-pool devices l40s"),
			command.Example("Include the IDs and projects of the VMs", "gpu-pool devices l40s -o wide")),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			pool, err := o.GetGPUPool(cmd.Context(), args[0])
			if err != nil {
				return a.About("gpu-pool", args[0], "get").Failed(err)
			}
			return command.ShowMany(a, gpuListing, pool.Devices)
		},
	}
}

func gpuPoolCreate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create an empty GPU pool", Args: a.WantArgs(1, 1, "GPU pool name"),
		ValidArgsFunction: cobra.NoFileCompletions,
		Long:              "Create an empty GPU pool. Tenants see its name in flavors, and the name cannot be changed later.",
		Example: command.Examples(command.Example("Name a pool after its model", "gpu-pool create l40s"),
			command.Example("Print the result as JSON", "gpu-pool create l40s -o json")),
	}
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		pool, err := o.CreateGPUPool(cmd.Context(), v1.CreateGPUPool{Name: args[0]}, client.WithKey(key))
		return command.Changed(a, "gpu-pool", args[0], "create", key, gpuPoolListing, pool, err)
	}
	return cmd
}

// gpuPoolChange is the command add or remove.
func gpuPoolChange(a *command.App, verb, short string,
	send func(*client.Ops, context.Context, string, v1.GPUDevices, ...client.CallOption) (v1.GPUPool, error)) *cobra.Command {
	cmd := &cobra.Command{
		Use: verb + " POOL DEVICE...", Short: short, Args: a.WantArgs(2, -1, "GPU pool or device"),
		ValidArgsFunction: a.CompleteOne(GPUPoolNames(a)),
		Example: command.Examples(command.Example("One device", "gpu-pool "+verb+" l40s 0000:3b:00.0 --cluster lab --host kvm1"),
			command.Example("Two devices of one host", "gpu-pool "+verb+" l40s 0000:3b:00.0 0000:af:00.0 --cluster lab --host kvm2")),
	}
	var in v1.GPUDevices
	cmd.Flags().StringVar(&in.Cluster, "cluster", "", "cluster of the devices (required)")
	cmd.Flags().StringVar(&in.Host, "host", "", "host of the devices (required)")
	a.CompleteFlag(cmd, "cluster", a.ClusterNames)
	a.CompleteFlag(cmd, "host", HostNames(a))
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if in.Cluster == "" || in.Host == "" {
			return failure.Usage("missing_flag", "hcpctl gpu-pool %s requires --cluster and --host", verb)
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		in.Devices = args[1:]
		key := a.Key(flag)
		pool, err := send(o, cmd.Context(), args[0], in, client.WithKey(key))
		return command.Changed(a, "gpu-pool", args[0], verb, key, gpuPoolListing, pool, err)
	}
	return cmd
}
