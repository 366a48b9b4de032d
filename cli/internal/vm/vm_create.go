package cli

import (
	"context"
	"encoding/base64"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cli/internal/userdata"
	"github.com/lotuscloud/hcp/domain/hcp"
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

func (a *app) vmCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a VM", Args: a.wantArgs(1, 1, "VM name"),
		Long: "Create a VM and wait until it is running. Repeating the command with the same --idempotency-key does not create a second VM.",
		Example: examples(
			example{"Create a VM and wait until it is running", "vm create web-1 --image tiny --flavor small --ssh-key ~/.ssh/id_ed25519.pub"},
			example{"Validate the request without creating anything", "vm create web-1 --image tiny --flavor small --dry-run"},
			example{"Create a stopped VM with cloud-init user data and a label", "vm create db-1 --image tiny --flavor small --user-data init.yaml -l tier=db --stopped"},
			example{"Print the job ID and return without waiting", "vm create web-2 --image tiny --flavor small --no-wait -o name"},
			example{"Create ten VMs, web-1 to web-10", "vm create web --image tiny --flavor small --count 10"}),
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
	cmd.Flags().BoolVar(&f.noAutoRestart, "no-auto-restart", false, "do not restart the VM after a reboot of its host")
	cmd.Flags().BoolVar(&f.secureBoot, "secure-boot", false, "enforce Secure Boot (requires a UEFI image)")
	cmd.Flags().BoolVar(&f.tpm, "tpm", false, "add a virtual TPM 2.0 (requires a UEFI image)")
	cmd.Flags().StringVar(&f.expires, "expires", "", "expiry, as a duration from now or a timestamp")
	cmd.Flags().IntVar(&f.count, "count", 0, "number of VMs to create, up to 200, named NAME-1, NAME-2 and so on")
	a.completeFlag(cmd, "image", a.imageNames)
	a.completeFlag(cmd, "flavor", a.flavorNames)
	a.completeFlag(cmd, "zone", a.zoneNames)
	a.completeFlag(cmd, "placement-group", a.placementGroups().words)
	if groups, isKind := a.kind("security-group"); isKind {
		a.completeFlag(cmd, "security-group", groups.names)
	}
	if keys, isKind := a.kind("ssh-key"); isKind {
		a.completeFlagOrFile(cmd, "ssh-key", keys.names)
	}
	w := a.addWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in, err := a.createRequest(args[0], f)
		if err != nil {
			return err
		}
		if a.isDryRun && !a.given("count") {
			return a.planVM(cmd.Context(), in)
		}
		if a.given("count") {
			if f.count < 1 || f.count > 200 {
				return usage("invalid_flag", "--count must be between 1 and 200")
			}
			return a.mutateBulk(cmd.Context(), "create", w, func(ctx context.Context, p *client.Project, key client.CallOption) (v1.Bulk, error) {
				return p.CreateVMs(ctx, v1.CreateVMs{Count: f.count, VM: in}, key)
			})
		}
		return a.mutateAll(cmd.Context(), "vm", "create", w, args, func(ctx context.Context, p *client.Project, _ string, opts ...client.CallOption) (client.Accepted, error) {
			return p.CreateVM(ctx, in, opts...)
		})
	}
	return cmd
}

func (a *app) createRequest(name string, f *createFlags) (v1.CreateVM, error) {
	in := v1.CreateVM{Name: name, Image: f.image, Flavor: f.flavor, Zone: f.zone, Networks: f.networks, Description: f.description,
		DeletionProtection: f.protect, Power: hcp.PowerRunning, PlacementGroup: f.group, SecureBoot: f.secureBoot, TPM: f.tpm, DiskGiB: f.diskGiB}
	if (a.given("disk") || a.given("disk-gib")) && f.diskGiB < 1 {
		return in, usage("invalid_flag", "--disk must be at least 1 GiB")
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
			return in, usage("missing_flag", "hcpctl vm create requires --%s", need.flag).withTry(a.commandLine(need.flag, "list"))
		}
	}
	in.Networks, in.Addresses = parseNetworks(f.networks)
	var err error
	if in.ExpiresAt, err = a.expiryText(f.expires); err != nil {
		return in, err
	}
	if in.Labels, err = parseLabels("label", f.labels); err != nil {
		return in, err
	}
	if in.PlaceLabels, err = parseLabels("place", f.placeLabels); err != nil {
		return in, err
	}
	if in.SSHKeys, err = a.readSSHKeys(f.sshKeys); err != nil {
		return in, err
	}
	if f.userData == "" {
		return in, nil
	}
	data, err := a.readFile(a.expandHome(f.userData))
	if err != nil {
		return in, usage("unreadable", "cannot read the user data: %v", err)
	}
	a.warnAboutUserData(f.userData, data)
	if utf8.Valid(data) {
		in.UserData = string(data)
	} else {
		in.UserDataBase64 = base64.StdEncoding.EncodeToString(data)
	}
	return in, nil
}

// parseNetworks reads the values of --network, each NAME or NAME=ADDRESS.
func parseNetworks(values []string) (names []string, addresses map[string]string) {
	addresses = map[string]string{}
	for _, value := range values {
		name, address, isFixed := strings.Cut(value, "=")
		if names = append(names, name); isFixed {
			addresses[name] = address
		}
	}
	return names, addresses
}

// warnAboutUserData warns at once, so that a person can stop before the VM is created.
func (a *app) warnAboutUserData(source string, data []byte) {
	if why := userdata.Warning(data); why != "" {
		a.warn("check the user data in " + source + ": " + why)
		if a.isForPeople() {
			a.flushWarnings()
		}
	}
}

// expandHome does what the shell leaves undone in --flag=~/file.
func (a *app) expandHome(name string) string {
	if rest, ok := strings.CutPrefix(name, "~/"); ok && a.env["HOME"] != "" {
		return filepath.Join(a.env["HOME"], rest)
	}
	return name
}

// planVM shows what the create would come to.
func (a *app) planVM(ctx context.Context, in v1.CreateVM) error {
	p, err := a.project()
	if err != nil {
		return err
	}
	plan, err := p.DryRunVM(ctx, in)
	if err != nil {
		return a.about("vm", in.Name, "create").failed(err)
	}
	l := listing[v1.DryRun]{noun: "plans", name: func(d v1.DryRun) string { return d.Hostname }}
	details := [][2]string{
		{"Name", in.Name}, {"Hostname", plan.Hostname}, {"Zone", plan.Zone}, {"Region", plan.Region},
		{"Image", strings.TrimSpace(plan.Image.Name + " " + plan.Image.Version)},
		{"Flavor", plan.Flavor.Name + " (" + sizeText(plan.Flavor.VCPUs, plan.Flavor.MemoryMiB, plan.Flavor.DiskGiB) + ")"},
		{"Power", string(in.Power)}, {"Placement", plan.Placement.String()},
	}
	details = append(details, quotaDetails(plan.Quota)...)
	return showDetails(a, l, plan, details)
}
