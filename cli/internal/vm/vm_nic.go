package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// nicAfter shows the NIC that a command added or removed.
func nicAfter(ref string) listing[mutation] {
	l := listing[hcp.NICView]{noun: "NICs", name: func(n hcp.NICView) string { return n.MAC }, columns: []column[hcp.NICView]{
		{head: "NETWORK", keep: true, cell: func(_ *app, n hcp.NICView) string { return n.Network }},
		{head: "MAC", keep: true, cell: func(_ *app, n hcp.NICView) string { return n.MAC }},
		{head: "ADDRESS", keep: true, cell: func(_ *app, n hcp.NICView) string { return n.Address }},
		{head: "STATE", state: true, keep: true, cell: func(_ *app, n hcp.NICView) string { return string(n.State) }},
	}}
	return mapListing(l, func(m mutation) (nic hcp.NICView) {
		all := slices.Concat(m.Resource.NICs, m.before.NICs)
		if i := slices.IndexFunc(all, func(n hcp.NICView) bool { return n.Is(norm.NFC.String(ref)) }); i >= 0 {
			nic = all[i]
		}
		for _, was := range m.before.NICs { // ref may be the LRN or the new name of a subnet.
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
		details = append(details, [2]string{"Port security", yesNo(*v.PortSecurity)}, [2]string{"Security groups", strings.Join(v.SecurityGroups, ", ")})
	}
	return details
}

func (a *app) nicCommands() *cobra.Command {
	return a.group("nic", "Add or remove the NICs of a VM", a.nicAdd(), a.nicRemove())
}

func (a *app) nicAdd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "add VM NETWORK[=ADDRESS|=auto]", Short: "Add a NIC to a VM", Args: a.wantArgs(2, 2, "VM and the network"),
		Long: "Attach a VM to another subnet or network of its zone. The VM must have no snapshots. You may have to configure the new NIC in the guest.",
		Example: examples(
			example{"Add a NIC that uses DHCP", "vm nic add web-1 back"},
			example{"Add a NIC with a static IP address", "vm nic add web-1 back=10.7.0.5"},
			example{"Take the next free address of the network's allocation range", "vm nic add web-1 back=auto"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}
	w := a.addWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		network, address, hasAddress := strings.Cut(args[1], "=")
		if isBlank(network) || hasAddress && isBlank(address) {
			return usage("invalid_argument", "%q is not NETWORK, NETWORK=ADDRESS or NETWORK=auto (is a shell variable unset?)", args[1])
		}
		return a.mutateAndShow(cmd.Context(), "vm", "add", w, args[:1], nicAfter(network),
			func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
				return p.AddNIC(ctx, name, v1.AddNIC{Network: network, Address: address}, opts...)
			})
	}
	return cmd
}

func (a *app) nicRemove() *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove VM NETWORK|MAC", Short: "Remove a NIC from a VM", Args: a.wantArgs(2, 2, "VM and the network or MAC address"),
		Long: "Remove a NIC and free its static IP address. The VM must have no snapshots, and must keep at least one NIC.",
		Example: examples(
			example{"Remove the NIC on a network", "vm nic remove web-1 back"},
			example{"Remove a NIC by the MAC address that vm describe shows", "vm nic remove web-1 02:5e:10:a4:07:c1"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}
	w := a.addWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.mutateAndShow(cmd.Context(), "vm", "remove", w, args[:1], nicAfter(args[1]),
			func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
				return p.RemoveNIC(ctx, name, args[1], opts...)
			})
	}
	return cmd
}
