package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

func (a *app) flavorCommands() *cobra.Command {
	tenant := reads[v1.Flavor]{a, "flavor", flavorListing, ofProject(a, (*client.Project).ListFlavors), oneOfProject(a, (*client.Project).GetFlavor)}
	ops := reads[v1.Flavor]{a, "flavor", flavorListing, ofOps(a, (*client.Ops).ListFlavors), oneOfOps(a, (*client.Ops).GetFlavor)}
	return a.group("flavor", "Manage flavors (VM sizes)",
		a.listCommand("List flavors", tenant, ops, example{"List the available flavors", "flavor list"}, example{"Print only the names", "flavor list -o name"}),
		a.getCommand("flavor", "Show flavors", tenant, ops, example{"Look up by name", "flavor get small"}, example{"Print the result as JSON", "flavor get small -o json"}),
		a.flavorCreate(), a.flavorUpdate(),
		a.flavorRetire("retire", "Retire flavors so that new VMs cannot use them (operators)", true),
		a.flavorRetire("activate", "Reactivate retired flavors (operators)", false),
		a.deleteCommand("flavor", "Delete flavors without affecting existing VMs (operators)", "Existing VMs keep their sizes. Reservations for the flavor end.", a.flavorNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteFlavor(ctx, name, key)
			},
			example{"Delete after a confirmation prompt", "flavor delete tiny"}, example{"Skip the confirmation prompt", "flavor delete tiny --yes"}))
}

func (a *app) flavorCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a flavor (operators)", Args: a.wantArgs(1, 1, "flavor name"),
		Long: "Create a flavor. Its sizes cannot be changed later; retire it and create a new flavor instead.",
		Example: examples(example{"Create a small flavor", "flavor create small --vcpus 1 --memory-mib 512 --disk-gib 5"},
			example{"Create a flavor with one GPU", "flavor create gpu1 --vcpus 8 --memory-mib 32768 --disk-gib 100 --gpus 1 --gpu-pool l40s"},
			example{"Print the result as JSON", "flavor create large --vcpus 8 --memory-mib 32768 --disk-gib 100 -o json"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	in := v1.CreateFlavor{}
	cmd.Flags().IntVar(&in.VCPUs, "vcpus", 0, "number of vCPUs (required)")
	cmd.Flags().IntVar(&in.MemoryMiB, "memory-mib", 0, "memory in MiB (required)")
	cmd.Flags().IntVar(&in.DiskGiB, "disk-gib", 0, "disk size in GiB (required)")
	cmd.Flags().IntVar(&in.GPUs, "gpus", 0, "number of passthrough GPUs; requires --gpu-pool")
	cmd.Flags().StringVar(&in.GPUPool, "gpu-pool", "", "pool that the GPUs come from")
	a.completeFlag(cmd, "gpu-pool", a.gpuPoolNames)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for _, need := range []string{"vcpus", "memory-mib", "disk-gib"} {
			if !a.given(need) {
				return usage("missing_flag", "hcpctl flavor create requires --%s", need)
			}
		}
		in.Name = args[0]
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		v, err := o.CreateFlavor(cmd.Context(), in, client.WithKey(key))
		return changed(a, "flavor", in.Name, "create", key, flavorListing, v, err)
	}
	return cmd
}

// flavorUpdate changes what can change of a flavor: whether it is offered.
func (a *app) flavorUpdate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "update FLAVOR", Short: "Retire or reactivate a flavor (operators)", Args: a.wantArgs(1, 1, "flavor"),
		Long:              "Retire or reactivate a flavor. Its sizes cannot be changed. The retire and activate commands are shortcuts for this command.",
		Example:           examples(example{"Retire a flavor", "flavor update tiny --retired"}, example{"Reactivate a flavor", "flavor update tiny --retired=false"}),
		ValidArgsFunction: a.completeOne(a.flavorNames),
	}
	retired := cmd.Flags().Bool("retired", false, "prevent new VMs from using the flavor")
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !a.given("retired") {
			return usage("nothing_to_change", "nothing to change: specify --retired or --retired=false")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		v, err := o.UpdateFlavor(cmd.Context(), args[0], v1.UpdateFlavor{Retired: retired}, client.WithKey(key))
		return changed(a, "flavor", args[0], "update", key, flavorListing, v, err)
	}
	return cmd
}

func (a *app) flavorRetire(verb, short string, retired bool) *cobra.Command {
	return changeCommand(a, "flavor", verb, short, flavorListing, a.flavorNames,
		func(ctx context.Context, o *client.Ops, name string, key client.CallOption) (v1.Flavor, error) {
			return o.UpdateFlavor(ctx, name, v1.UpdateFlavor{Retired: &retired}, key)
		},
		example{"One flavor", "flavor " + verb + " tiny"}, example{"Several flavors", "flavor " + verb + " tiny small"})
}
