package vm

import (
	"context"
	"encoding/base64"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cli/internal/apply"
	"github.com/lotuscloud/hcp/cli/internal/catalog"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

type createFlags struct {
	image, flavor, zone, description string
	sshKeys, labels, networks        []string
	userData, expires, group         string
	placeLabels, securityGroups      []string
	stopped, protect, noAutoRestart  bool
	secureBoot, tpm, noPortSecurity  bool
	count, diskGiB                   int
}

func vmCreate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a VM", Args: a.WantArgs(1, 1, "VM name"),
		Long: "Create a VM and wait until it is running. Repeating the command with the same --idempotency-key does not create a second VM.",
		Example: command.Examples(
			command.Example("Create a VM and wait until it is running",
				"vm create web-1 --image tiny --flavor small --ssh-key ~/.ssh/id_ed25519.pub"),
			command.Example("Validate the request without creating anything", "vm create web-1 --image tiny --flavor small --dry-run"),
			command.Example("Create a stopped VM with cloud-init user data and a label",
				"vm create db-1 --image tiny --flavor small --user-data init.yaml -l tier=db --stopped"),
			command.Example("Print the job ID and return without waiting", "vm create web-2 --image tiny --flavor small --no-wait -o name"),
			command.Example("Create ten VMs, web-1 to web-10", "vm create web --image tiny --flavor small --count 10")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	f := &createFlags{}
	cmd.Flags().StringVar(&f.image, "image", "", "image name, ID or LRN (required)")
	cmd.Flags().StringVar(&f.flavor, "flavor", "", "flavor name, ID or LRN (required)")
	cmd.Flags().IntVar(&f.diskGiB, "disk", 0, "boot disk size in GiB, at least the flavor's (default: the flavor's disk size)")
	cmd.Flags().IntVar(&f.diskGiB, "disk-gib", 0, "same as --disk")
	_ = cmd.Flags().MarkHidden("disk-gib") // It is the spelling of vm resize.
	cmd.Flags().StringVar(&f.zone, "zone", "", "zone to create the VM in (default: chosen by HCP)")
	cmd.Flags().StringArrayVar(&f.sshKeys, "ssh-key", nil, "SSH public key, path to a public key file, or name of a stored key (repeatable)")
	cmd.Flags().StringVar(&f.userData, "user-data", "", "cloud-init user data file, passed unmodified; - for standard input")
	cmd.Flags().StringArrayVarP(&f.labels, "label", "l", nil, "label to set, as key=value (repeatable)")
	cmd.Flags().StringArrayVar(&f.networks, "network", nil, "subnet or network to attach; add =ADDRESS for a static IP address, or =auto for the next free one (repeat for each NIC)")
	cmd.Flags().StringArrayVar(&f.securityGroups, "security-group", nil, "security group to apply; all NICs must be on subnets (repeatable)")
	cmd.Flags().BoolVar(&f.noPortSecurity, "no-port-security", false, "turn off all filtering on the VM's subnets, including anti-spoofing")
	cmd.Flags().StringVar(&f.group, "placement-group", "", "placement group to join, for affinity or anti-affinity")
	cmd.Flags().StringArrayVar(&f.placeLabels, "place", nil, "placement constraint, as key=value; zone describe lists the available labels (repeatable)")
	cmd.Flags().StringVar(&f.description, "description", "", "description of the VM")
	cmd.Flags().BoolVar(&f.stopped, "stopped", false, "do not start the VM")
	cmd.Flags().BoolVar(&f.protect, "protect", false, "enable deletion protection")
	cmd.Flags().BoolVar(&f.noAutoRestart, "no-auto-restart", false, "do not restart the VM after a crash or a host reboot")
	cmd.Flags().BoolVar(&f.secureBoot, "secure-boot", false, "enforce Secure Boot (requires a UEFI image)")
	cmd.Flags().BoolVar(&f.tpm, "tpm", false, "add a virtual TPM 2.0 (requires a UEFI image)")
	cmd.Flags().StringVar(&f.expires, "expires", "", "expiry, as a duration from now or a timestamp")
	cmd.Flags().IntVar(&f.count, "count", 0, "number of VMs to create, up to 200, named NAME-1, NAME-2 and so on")
	a.CompleteFlag(cmd, "image", a.ImageNames)
	a.CompleteFlag(cmd, "flavor", a.FlavorNames)
	a.CompleteFlag(cmd, "zone", a.ZoneNames)
	a.CompleteFlag(cmd, "placement-group", catalog.PlacementGroups(a).Words)
	if groups, isKind := a.Kind("security-group"); isKind {
		a.CompleteFlag(cmd, "security-group", groups.Names)
	}
	if keys, isKind := a.Kind("ssh-key"); isKind {
		a.CompleteFlagOrFile(cmd, "ssh-key", keys.Names)
	}
	w := a.AddWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in, err := createRequest(a, args[0], f)
		if err != nil {
			return err
		}
		if a.IsDryRun && !a.Given("count") {
			return planVM(cmd.Context(), a, in)
		}
		if a.Given("count") {
			if f.count < 1 || f.count > 200 {
				return failure.Usage("invalid_flag", "--count must be between 1 and 200")
			}
			return mutateBulk(cmd.Context(), a, "create", w, func(ctx context.Context, p *client.Project, key client.CallOption) (v1.Bulk, error) {
				return p.CreateVMs(ctx, v1.CreateVMs{Count: f.count, VM: in}, key)
			})
		}
		return a.MutateAll(cmd.Context(), "vm", "create", w, args,
			func(ctx context.Context, p *client.Project, _ string, opts ...client.CallOption) (client.Accepted, error) {
				return p.CreateVM(ctx, in, opts...)
			})
	}
	return cmd
}

func createRequest(a *command.App, name string, f *createFlags) (v1.CreateVM, error) {
	in := v1.CreateVM{Name: name, Image: f.image, Flavor: f.flavor, Zone: f.zone, Networks: f.networks, Description: f.description,
		DeletionProtection: f.protect, Power: hcp.PowerRunning, PlacementGroup: f.group, SecureBoot: f.secureBoot, TPM: f.tpm, DiskGiB: f.diskGiB}
	if (a.Given("disk") || a.Given("disk-gib")) && f.diskGiB < 1 {
		return in, failure.Usage("invalid_flag", "--disk must be at least 1 GiB")
	}
	if f.noAutoRestart {
		in.AutoRestart = new(false)
	}
	if in.SecurityGroups = f.securityGroups; f.noPortSecurity {
		in.PortSecurity = new(false)
	}
	if f.stopped {
		in.Power = hcp.PowerStopped
	}
	for _, need := range []struct{ flag, value string }{{"image", f.image}, {"flavor", f.flavor}} {
		if need.value == "" {
			return in, failure.Usage("missing_flag", "hcpctl vm create requires --%s", need.flag).WithTry(a.CommandLine(need.flag, "list"))
		}
	}
	in.Networks, in.Addresses = command.ParseNetworks(f.networks)
	var err error
	if in.ExpiresAt, err = a.ExpiryText(f.expires); err != nil {
		return in, err
	}
	if in.Labels, err = command.ParseLabels("label", f.labels); err != nil {
		return in, err
	}
	if in.PlaceLabels, err = command.ParseLabels("place", f.placeLabels); err != nil {
		return in, err
	}
	if in.SSHKeys, err = readSSHKeys(a, f.sshKeys); err != nil {
		return in, err
	}
	if f.userData == "" {
		return in, nil
	}
	data, err := a.ReadFile(a.ExpandHome(f.userData))
	if err != nil {
		return in, failure.Usage("unreadable", "cannot read the user data: %v", err)
	}
	apply.WarnAboutUserData(a, f.userData, data)
	if utf8.Valid(data) {
		in.UserData = string(data)
	} else {
		in.UserDataBase64 = base64.StdEncoding.EncodeToString(data)
	}
	return in, nil
}

// planVM shows what the create would come to.
func planVM(ctx context.Context, a *command.App, in v1.CreateVM) error {
	p, err := a.Project()
	if err != nil {
		return err
	}
	plan, err := p.DryRunVM(ctx, in)
	if err != nil {
		return a.About("vm", in.Name, "create").Failed(err)
	}
	l := command.Listing[v1.DryRun]{Noun: "plans", Name: func(d v1.DryRun) string { return d.Hostname }}
	details := [][2]string{
		{"Name", in.Name}, {"Hostname", plan.Hostname}, {"Zone", plan.Zone}, {"Region", plan.Region},
		{"Image", strings.TrimSpace(plan.Image.Name + " " + plan.Image.Version)},
		{"Flavor", plan.Flavor.Name + " (" + command.SizeText(plan.Flavor.VCPUs, plan.Flavor.MemoryMiB, plan.Flavor.DiskGiB) + ")"},
		{"Power", string(in.Power)}, {"Placement", plan.Placement.String()},
	}
	details = append(details, command.QuotaDetails(plan.Quota)...)
	return command.ShowDetails(a, l, plan, details)
}
