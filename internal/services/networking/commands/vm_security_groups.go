package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// groupEditTries bounds how often add and remove start over because another request changed the VM.
const groupEditTries = 20

func (a *app) vmSecurityGroups() *cobra.Command {
	set := a.groupCommand("set", "Replace the security groups of a VM",
		func(ctx context.Context, p *client.Project, vm string, groups []string, opts []client.CallOption) (client.Accepted, error) {
			return p.SetSecurityGroups(ctx, vm, groups, opts...)
		})
	add := a.groupCommand("add", "Add security groups to a VM", editGroups(func(has, ids []string) []string {
		return append(has, slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return slices.Contains(has, id) })...)
	}))
	remove := a.groupCommand("remove", "Remove security groups from a VM", editGroups(func(has, ids []string) []string {
		return slices.DeleteFunc(has, func(id string) bool { return slices.Contains(ids, id) })
	}))
	clearAll := a.groupCommand("clear", "Remove all security groups from a VM",
		func(ctx context.Context, p *client.Project, vm string, _ []string, opts []client.CallOption) (client.Accepted, error) {
			return p.SetSecurityGroups(ctx, vm, nil, opts...)
		})
	clearAll.Use, clearAll.Args, clearAll.ValidArgsFunction = "clear VM", a.wantArgs(1, 1, "VM"), a.completeOne(a.vmNames)
	clearAll.Example = examples(example{"Deny all inbound connections, and allow all outbound ones", "vm security-groups clear web-1"},
		example{"Check whether the change is allowed", "vm security-groups clear web-1 --dry-run"})
	return a.group("security-groups", "Change the security groups of a VM", set, add, remove, clearAll)
}

// sendGroups changes the security groups of a VM, given the groups on the command line.
type sendGroups func(ctx context.Context, p *client.Project, vm string, groups []string, opts []client.CallOption) (client.Accepted, error)

func (a *app) groupCommand(verb, summary string, send sendGroups) *cobra.Command {
	cmd := &cobra.Command{
		Use: verb + " VM GROUP...", Short: summary, Args: a.wantArgs(2, -1, "VM and at least one security group"),
		Long: summary + ", and wait until the change is in force. The VM can keep running.",
		Example: examples(example{summary, "vm security-groups " + verb + " web-1 web ssh"},
			example{"Check whether the change is allowed", "vm security-groups " + verb + " web-1 web --dry-run"}),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
			if groups, isKind := a.kind("security-group"); isKind && len(args) > 0 {
				return a.completeOne(groups.names)(cmd, nil, prefix)
			}
			return a.completeOne(a.vmNames)(cmd, args, prefix)
		},
	}
	result := listing[mutation]{noun: "VMs", name: func(m mutation) string { return m.Resource.Name }, columns: []column[mutation]{
		{head: "NAME", keep: true, cell: func(_ *app, m mutation) string { return m.Resource.Name }},
		{head: "SECURITY GROUPS", keep: true, cell: func(_ *app, m mutation) string { return strings.Join(m.Resource.SecurityGroups, ",") }},
	}}
	w := a.addWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.mutateAndShow(cmd.Context(), "vm", verb, w, args[:1], result,
			func(ctx context.Context, p *client.Project, vm string, opts ...client.CallOption) (client.Accepted, error) {
				return send(ctx, p, vm, args[1:], opts)
			})
	}
	return cmd
}

// editGroups derives the new groups from those that the VM has. It writes them only if the VM is unchanged since it was
// read, and otherwise starts over, so that it never undoes a concurrent change.
func editGroups(edit func(has, ids []string) []string) sendGroups {
	return func(ctx context.Context, p *client.Project, name string, groups []string, opts []client.CallOption) (accepted client.Accepted, err error) {
		var ids []string
		for _, ref := range groups {
			group, _, err := p.SecurityGroups().Get(ctx, ref)
			if err != nil {
				return accepted, err
			}
			ids = append(ids, group.ID)
		}
		for range groupEditTries {
			var vm hcp.VMView
			if vm, err = p.GetVM(ctx, name); err != nil {
				return accepted, err
			}
			accepted, err = p.SetSecurityGroups(ctx, string(vm.ID), edit(vm.SecurityGroups, ids), append(slices.Clip(opts), client.IfGeneration(vm.Generation))...)
			if !hcp.IsCode(err, hcp.CodePreconditionFailed) {
				break
			}
		}
		return accepted, err
	}
}
