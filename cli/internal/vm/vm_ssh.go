package vm

import (
	"cmp"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func vmSSH(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "ssh VM [-- SSH_ARGUMENT...]", Short: "Connect to a VM with ssh",
		Long: "Run your ssh client with the IP address of a running VM, and exit with its status. Arguments after -- are ssh options, followed by a remote command.\n" +
			"The host key is recorded under the VM's ID instead of its address, so a reused address does not cause a host key warning.",
		Example: command.Examples(
			command.Example("Log in as the user debian", "vm ssh web-1 -l debian"),
			command.Example("Connect from outside the VPC", "vm ssh web-1 -l debian --public"),
			command.Example("Run a command through a jump host", "vm ssh web-1 -l debian -- -J bastion.example.com uptime")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
		Args: func(cmd *cobra.Command, args []string) error {
			if dash := cmd.ArgsLenAtDash(); dash >= 0 {
				args = args[:dash]
			}
			return a.WantArgs(1, 1, "VM")(cmd, args)
		},
	}
	user := cmd.Flags().StringP("user", "l", "", "user to log in as (default: as in your ssh configuration)")
	isPublic := cmd.Flags().Bool("public", false, "connect to the VM's floating IP instead of its private address")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		vm, err := a.GetVM(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		sshArgs, err := sshArguments(vm, *user, *isPublic)
		if err != nil {
			return a.About("vm", args[0], "ssh").Failed(err)
		}
		path, err := exec.LookPath("ssh")
		if err != nil {
			return &failure.Error{
				Code:    hcp.CodeInternal,
				Reason:  "no_ssh",
				Message: "the program ssh was not found",
				Hint:    "install the OpenSSH client",
				Cause:   err,
			}
		}
		if len(vm.FloatingIPs) > 0 && !*isPublic {
			a.Note("Connecting to the private address %s. From outside the VPC, add --public to use the floating IP %s.",
				sshArgs[len(sshArgs)-1], vm.FloatingIPs[0])
		}
		ssh := exec.CommandContext(cmd.Context(), path, append(sshArgs, args[1:]...)...)
		ssh.Cancel = func() error { return ssh.Process.Signal(syscall.SIGTERM) } // Unlike SIGKILL, it lets ssh restore the terminal.
		if err = a.RunProgram("ssh", ssh, a.Env); cmd.Context().Err() != nil {
			return command.Verdict(hcp.ExitInterrupted)
		}
		return err
	}
	return cmd
}

// sshArguments ends with the destination, after which ssh accepts more options and then a command. It leaves
// StrictHostKeyChecking to the user, so ssh asks before it trusts a new VM.
func sshArguments(vm hcp.VMView, user string, isPublic bool) ([]string, error) {
	if !hcp.IsID(hcp.KindVM, string(vm.ID)) {
		return nil, hcp.Errorf(hcp.CodeInternal, "bad_answer", "the server sent an invalid VM ID")
	}
	if vm.Power != hcp.PowerRunning && vm.Power != hcp.PowerUnknown {
		return nil, hcp.Errorf(hcp.CodeConflict, "not_running", "the VM is %s", vm.Power).WithHint("start or resume the VM first")
	}
	address, ok := sshAddress(vm)
	if isPublic {
		address, _ = netip.ParseAddr(cmp.Or(vm.FloatingIPs...))
		if ok = address.IsValid() && address.Zone() == ""; !ok {
			return nil, hcp.Errorf(hcp.CodeConflict, "no_floating_ip", "the VM has no floating IP").
				WithHint("attach one with hcpctl floating-ip create NAME --vm VM, or omit --public")
		}
	}
	if !ok {
		return nil, hcp.Errorf(hcp.CodeConflict, "no_address", "the VM has no usable IP address yet").
			WithHint("wait for the guest to boot; hcpctl vm logs shows its progress")
	}
	args := []string{"-o", "HostKeyAlias=" + hostKeyAlias(vm), "-o", "CheckHostIP=no"}
	if user != "" {
		args = append(args, "-l", user)
	}
	return append(args, address.String()), nil
}

// hostKeyAlias names one installation of a guest. A rebuild replaces it, and its host keys with it.
func hostKeyAlias(vm hcp.VMView) string {
	if vm.Rebuilds == 0 {
		return string(vm.ID)
	}
	return fmt.Sprintf("%s.%d", vm.ID, vm.Rebuilds)
}

// sshAddress prefers the static addresses, which HCP assigned, but the guest may not have configured a NIC that was
// added later. The guest controls the reported addresses, so they count only if they are plain IP addresses that cannot
// point at the user's own computer or link.
func sshAddress(vm hcp.VMView) (netip.Addr, bool) {
	var reported, unconfirmed []netip.Addr
	for _, a := range vm.Addresses {
		if ip, err := netip.ParseAddr(a.IP); err == nil && ip.Zone() == "" && ip.Unmap().IsGlobalUnicast() {
			reported = append(reported, ip.Unmap())
		}
	}
	for i, nic := range nicsOf(vm) {
		switch ip, err := netip.ParseAddr(nic.Address); {
		case err != nil || ip.Zone() != "" || nic.State != hcp.NICAttached:
		case i == 0 || slices.Contains(reported, ip):
			return ip, true
		default:
			unconfirmed = append(unconfirmed, ip)
		}
	}
	slices.SortStableFunc(reported, func(a, b netip.Addr) int { return cmp.Compare(a.BitLen(), b.BitLen()) }) // IPv4 first
	first := cmp.Or(append(reported, unconfirmed...)...)
	return first, first.IsValid()
}
