package catalog

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cli/internal/cluster"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func FlavorCommands(a *command.App) *cobra.Command {
	tenant := command.Reads[v1.Flavor]{
		App:     a,
		Noun:    "flavor",
		Listing: flavorListing,
		List:    command.OfProject(a, (*client.Project).ListFlavors),
		Get:     command.OneOfProject(a, (*client.Project).GetFlavor),
	}
	ops := command.Reads[v1.Flavor]{
		App:     a,
		Noun:    "flavor",
		Listing: flavorListing,
		List:    command.OfOps(a, (*client.Ops).ListFlavors),
		Get:     command.OneOfOps(a, (*client.Ops).GetFlavor),
	}
	return a.Group("flavor", "Manage flavors (VM sizes)",
		a.ListCommand("List flavors", tenant, ops, command.Example("List the available flavors", "flavor list"),
			command.Example("Print only the names", "flavor list -o name")),
		a.GetCommand("flavor", "Show flavors", tenant, ops, command.Example("Look up by name", "flavor get small"),
			command.Example("Print the result as JSON", "flavor get small -o json")),
		flavorCreate(a), flavorUpdate(a),
		flavorRetire(a, "retire", "Retire flavors so that new VMs cannot use them (operators)", true),
		flavorRetire(a, "activate", "Reactivate retired flavors (operators)", false),
		a.DeleteCommand("flavor", "Delete flavors without affecting existing VMs (operators)",
			"Existing VMs keep their sizes. Reservations for the flavor end.", a.FlavorNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteFlavor(ctx, name, key)
			},
			command.Example("Delete after a confirmation prompt", "flavor delete tiny"),
			command.Example("Skip the confirmation prompt", "flavor delete tiny --yes")))
}

func flavorCreate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a flavor (operators)", Args: a.WantArgs(1, 1, "flavor name"),
		Long: "Create a flavor. Its sizes cannot be changed later; retire it and create a new flavor instead.",
		Example: command.Examples(command.Example("Create a small flavor", "flavor create small --vcpus 1 --memory-mib 512 --disk-gib 5"),
			command.Example("Create a flavor with one GPU",
				"flavor create gpu1 --vcpus 8 --memory-mib 32768 --disk-gib 100 --gpus 1 --gpu-pool l40s"),
			command.Example("Print the result as JSON", "flavor create large --vcpus 8 --memory-mib 32768 --disk-gib 100 -o json")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	in := v1.CreateFlavor{}
	cmd.Flags().IntVar(&in.VCPUs, "vcpus", 0, "number of vCPUs (required)")
	cmd.Flags().IntVar(&in.MemoryMiB, "memory-mib", 0, "memory in MiB (required)")
	cmd.Flags().IntVar(&in.DiskGiB, "disk-gib", 0, "disk size in GiB (required)")
	cmd.Flags().IntVar(&in.GPUs, "gpus", 0, "number of passthrough GPUs; requires --gpu-pool")
	cmd.Flags().StringVar(&in.GPUPool, "gpu-pool", "", "pool that the GPUs come from")
	a.CompleteFlag(cmd, "gpu-pool", cluster.GPUPoolNames(a))
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for _, need := range []string{"vcpus", "memory-mib", "disk-gib"} {
			if !a.Given(need) {
				return failure.Usage("missing_flag", "hcpctl flavor create requires --%s", need)
			}
		}
		in.Name = args[0]
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		v, err := o.CreateFlavor(cmd.Context(), in, client.WithKey(key))
		return command.Changed(a, "flavor", in.Name, "create", key, flavorListing, v, err)
	}
	return cmd
}

// flavorUpdate changes what can change of a flavor: whether it is offered.
func flavorUpdate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update FLAVOR", Short: "Retire or reactivate a flavor (operators)", Args: a.WantArgs(1, 1, "flavor"),
		Long: "Retire or reactivate a flavor. Its sizes cannot be changed. The retire and activate commands are shortcuts for this command.",
		Example: command.Examples(command.Example("Retire a flavor", "flavor update tiny --retired"),
			command.Example("Reactivate a flavor", "flavor update tiny --retired=false")),
		ValidArgsFunction: a.CompleteOne(a.FlavorNames),
	}
	retired := cmd.Flags().Bool("retired", false, "prevent new VMs from using the flavor")
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !a.Given("retired") {
			return failure.Usage("nothing_to_change", "nothing to change: specify --retired or --retired=false")
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		v, err := o.UpdateFlavor(cmd.Context(), args[0], v1.UpdateFlavor{Retired: retired}, client.WithKey(key))
		return command.Changed(a, "flavor", args[0], "update", key, flavorListing, v, err)
	}
	return cmd
}

func flavorRetire(a *command.App, verb, short string, retired bool) *cobra.Command {
	return command.ChangeCommand(a, "flavor", verb, short, flavorListing, a.FlavorNames,
		func(ctx context.Context, o *client.Ops, name string, key client.CallOption) (v1.Flavor, error) {
			return o.UpdateFlavor(ctx, name, v1.UpdateFlavor{Retired: &retired}, key)
		},
		command.Example("One flavor", "flavor "+verb+" tiny"), command.Example("Several flavors", "flavor "+verb+" tiny small"))
}
