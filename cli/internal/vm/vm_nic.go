package vm

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// nicAfter shows the NIC that a command added or removed.
func nicAfter(ref string) command.Listing[command.Mutation] {
	l := command.Listing[hcp.NICView]{Noun: "NICs", Name: func(n hcp.NICView) string { return n.MAC }, Columns: []command.Column[hcp.NICView]{
		{Head: "NETWORK", Keep: true, Cell: func(_ *command.App, n hcp.NICView) string { return n.Network }},
		{Head: "MAC", Keep: true, Cell: func(_ *command.App, n hcp.NICView) string { return n.MAC }},
		{Head: "ADDRESS", Keep: true, Cell: func(_ *command.App, n hcp.NICView) string { return n.Address }},
		{Head: "STATE", State: true, Keep: true, Cell: func(_ *command.App, n hcp.NICView) string { return string(n.State) }},
	}}
	return command.MapListing(l, func(m command.Mutation) (nic hcp.NICView) {
		all := slices.Concat(m.Resource.NICs, m.Before.NICs)
		if i := slices.IndexFunc(all, func(n hcp.NICView) bool { return n.Is(norm.NFC.String(ref)) }); i >= 0 {
			nic = all[i]
		}
		for _, was := range m.Before.NICs { // ref may be the LRN or the new name of a subnet.
			isKept := slices.ContainsFunc(m.Resource.NICs, func(n hcp.NICView) bool { return n.MAC == was.MAC })
			if was.Subnet != "" && (was.State == hcp.NICAdding || !isKept) {
				nic = all[slices.IndexFunc(all, func(n hcp.NICView) bool { return n.MAC == was.MAC })]
			}
		}
		if m.Job.Kind == hcp.JobRemoveNIC {
			nic.State = "removed"
		}
		return nic
	})
}

// nicsOf returns the NICs of a VM. Earlier servers send only the fields by network.
func nicsOf(v hcp.VMView) (nics []hcp.NICView) {
	if len(v.NICs) > 0 {
		return v.NICs
	}
	for _, n := range v.Networks {
		nics = append(nics, hcp.NICView{Network: n, MAC: v.MACAddresses[n], Address: v.FixedAddresses[n], State: hcp.NICAttached})
	}
	return nics
}

// nicDetails are the NIC lines of vm describe.
func nicDetails(v hcp.VMView) (details [][2]string) {
	for _, n := range nicsOf(v) {
		text := strings.TrimSpace(n.Network + " " + n.MAC + " " + n.Address + " " + n.Address6)
		if n.Subnet != "" {
			text += " on " + n.Subnet
		}
		if n.State != hcp.NICAttached {
			text += " (" + string(n.State) + ")"
		}
		details = append(details, [2]string{"NIC", text})
	}
	if v.PortSecurity != nil {
		details = append(details, [2]string{"Port security", display.YesNo(*v.PortSecurity)},
			[2]string{"Security groups", strings.Join(v.SecurityGroups, ", ")})
	}
	return details
}

func nicCommands(a *command.App) *cobra.Command {
	return a.Group("nic", "Add or remove the NICs of a VM", nicAdd(a), nicRemove(a))
}

func nicAdd(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "add VM NETWORK[=ADDRESS|=auto]", Short: "Add a NIC to a VM", Args: a.WantArgs(2, 2, "VM and the network"),
		Long: "Attach a VM to another subnet or network of its zone. The VM must have no snapshots. You may have to configure the new NIC in the guest.",
		Example: command.Examples(
			command.Example("Add a NIC that uses DHCP", "vm nic add web-1 back"),
			command.Example("Add a NIC with a static IP address", "vm nic add web-1 back=10.7.0.5"),
			command.Example("Take the next free address of the network's allocation range", "vm nic add web-1 back=auto")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	w := a.AddWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		network, address, hasAddress := strings.Cut(args[1], "=")
		if command.IsBlank(network) || hasAddress && command.IsBlank(address) {
			return failure.Usage("invalid_argument", "%q is not NETWORK, NETWORK=ADDRESS or NETWORK=auto (is a shell variable unset?)", args[1])
		}
		return a.MutateAndShow(cmd.Context(), "vm", "add", w, args[:1], nicAfter(network),
			func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
				return p.AddNIC(ctx, name, v1.AddNIC{Network: network, Address: address}, opts...)
			})
	}
	return cmd
}

func nicRemove(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove VM NETWORK|MAC", Short: "Remove a NIC from a VM", Args: a.WantArgs(2, 2, "VM and the network or MAC address"),
		Long: "Remove a NIC and free its static IP address. The VM must have no snapshots, and must keep at least one NIC.",
		Example: command.Examples(
			command.Example("Remove the NIC on a network", "vm nic remove web-1 back"),
			command.Example("Remove a NIC by the MAC address that vm describe shows", "vm nic remove web-1 02:5e:10:a4:07:c1")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	w := a.AddWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.MutateAndShow(cmd.Context(), "vm", "remove", w, args[:1], nicAfter(args[1]),
			func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
				return p.RemoveNIC(ctx, name, args[1], opts...)
			})
	}
	return cmd
}
