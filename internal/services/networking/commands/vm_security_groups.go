package commands

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// groupEditTries bounds how often add and remove start over because another request changed the VM.
const groupEditTries = 20

func vmSecurityGroups(a *command.App) *cobra.Command {
	set := groupCommand(a, "set", "Replace the security groups of a VM",
		func(ctx context.Context, p *client.Project, vm string, groups []string, opts []client.CallOption) (client.Accepted, error) {
			return p.SetSecurityGroups(ctx, vm, groups, opts...)
		})
	add := groupCommand(a, "add", "Add security groups to a VM", editGroups(func(has, ids []string) []string {
		return append(has, slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return slices.Contains(has, id) })...)
	}))
	remove := groupCommand(a, "remove", "Remove security groups from a VM", editGroups(func(has, ids []string) []string {
		return slices.DeleteFunc(has, func(id string) bool { return slices.Contains(ids, id) })
	}))
	clearAll := groupCommand(a, "clear", "Remove all security groups from a VM",
		func(ctx context.Context, p *client.Project, vm string, _ []string, opts []client.CallOption) (client.Accepted, error) {
			return p.SetSecurityGroups(ctx, vm, nil, opts...)
		})
	clearAll.Use, clearAll.Args, clearAll.ValidArgsFunction = "clear VM", a.WantArgs(1, 1, "VM"), a.CompleteOne(a.VMNames)
	clearAll.Example = command.Examples(
		command.Example("Deny all inbound connections, and allow all outbound ones", "vm security-groups clear web-1"),
		command.Example("Check whether the change is allowed", "vm security-groups clear web-1 --dry-run"))
	return a.Group("security-groups", "Change the security groups of a VM, and list their rules", vmRules(a), set, add, remove, clearAll)
}

// sendGroups changes the security groups of a VM, given the groups on the command line.
type sendGroups func(ctx context.Context, p *client.Project, vm string, groups []string, opts []client.CallOption) (client.Accepted, error)

func groupCommand(a *command.App, verb, summary string, send sendGroups) *cobra.Command {
	cmd := &cobra.Command{
		Use: verb + " VM GROUP...", Short: summary, Args: a.WantArgs(2, -1, "VM and at least one security group"),
		Long: summary + ", and wait until the change is in force. The VM can keep running.",
		Example: command.Examples(command.Example(summary, "vm security-groups "+verb+" web-1 web ssh"),
			command.Example("Check whether the change is allowed", "vm security-groups "+verb+" web-1 web --dry-run")),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
			if groups, isKind := a.Kind("security-group"); isKind && len(args) > 0 {
				return a.CompleteOne(groups.Names)(cmd, nil, prefix)
			}
			return a.CompleteOne(a.VMNames)(cmd, args, prefix)
		},
	}
	result := command.Listing[command.Mutation]{Noun: "VMs", Name: func(m command.Mutation) string { return m.Resource.Name },
		Columns: []command.Column[command.Mutation]{
			{Head: "NAME", Keep: true, Cell: func(_ *command.App, m command.Mutation) string { return m.Resource.Name }},
			{Head: "SECURITY GROUPS", Keep: true, Cell: func(_ *command.App, m command.Mutation) string {
				return strings.Join(m.Resource.SecurityGroups, ",")
			}},
		}}
	w := a.AddWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.MutateAndShow(cmd.Context(), "vm", verb, w, args[:1], result,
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
