package system

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var freezeListing = command.Listing[hcp.Freeze]{
	Noun: "freezes", Name: func(f hcp.Freeze) string { return string(f.ID) },
	Columns: []command.Column[hcp.Freeze]{
		{Head: "WHAT", Keep: true, Cell: func(_ *command.App, f hcp.Freeze) string { return frozenText(f) }},
		{Head: "REASON", Cell: func(_ *command.App, f hcp.Freeze) string { return f.Reason }},
		{Head: "BY", Cell: func(_ *command.App, f hcp.Freeze) string { return f.By }},
		{Head: "AGE", Cell: func(a *command.App, f hcp.Freeze) string { return a.When(f.Since) }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, f hcp.Freeze) string { return string(f.ID) }},
	},
}

func frozenText(f hcp.Freeze) string {
	switch {
	case f.Observe:
		return "observe mode"
	case f.Scope == hcp.FreezeAll:
		return "all"
	case f.Name != "":
		return string(f.Scope) + " " + f.Name
	}
	return string(f.Scope) + " " + f.Target
}

func systemFreezes(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "freezes [ID]", Short: "List active freezes, who created them and why", Args: a.WantArgs(0, 1, "freeze ID"),
		ValidArgsFunction: cobra.NoFileCompletions,
		Example: command.Examples(command.Example("List active freezes", "system freezes"),
			command.Example("Include IDs", "system freezes -o wide"),
			command.Example("Show one freeze", "system freezes frz_0193a5b2c4d87e0f9a1b2c3d4e5f6071")),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			if len(args) == 1 {
				freeze, err := o.GetFreeze(cmd.Context(), args[0])
				return command.ShowItem(a, "freeze", args[0], freezeListing, freeze, err)
			}
			page, err := o.ListFreezes(cmd.Context())
			return command.ListPage(a, "freeze", freezeListing, page, err)
		},
	}
}

func systemFreeze(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "freeze SCOPE [TARGET]", Short: "Pause operations globally or for a cluster, project or verb", Args: a.WantArgs(1, 2, "scope"),
		Long: "Pause operations in a scope: all, cluster, project or verb. New commands in the scope are rejected with 409 frozen, and its jobs start no further steps. Provider calls in progress finish, " +
			"and reads still work. A freeze lasts until you remove it with system unfreeze.",
		Example: command.Examples(
			command.Example("Freeze a cluster before storage maintenance", "system freeze cluster lab --reason 'storage is being moved'"),
			command.Example("Block VM creation everywhere", "system freeze verb create --reason 'image store is full'"),
			command.Example("Freeze everything", "system freeze all --reason 'something is wrong, look first'")),
		ValidArgsFunction: completeFreeze(a),
	}
	reason := command.ReasonFlag(cmd)
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := command.WantReason(*reason); err != nil {
			return err
		}
		scope, target, err := freezeArgs(args)
		if err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		f, err := o.Freeze(cmd.Context(), v1.CreateFreeze{Scope: scope, Target: target, Reason: *reason}, client.WithKey(key))
		return command.Changed(a, "freeze", target, "freeze", key, freezeListing, f, err)
	}
	return cmd
}

// freezeArgs reads "all" or "cluster lab".
func freezeArgs(args []string) (scope hcp.FreezeScope, target string, err error) {
	scope = hcp.FreezeScope(strings.ToLower(args[0]))
	if !slices.Contains(hcp.FreezeScopes(), scope) {
		return "", "", failure.Usage("unknown_scope", "unknown scope %q; valid scopes are %s", args[0], display.JoinWords(hcp.FreezeScopes()))
	}
	if len(args) == 2 {
		target = args[1]
	}
	switch {
	case scope == hcp.FreezeAll && target != "":
		return "", "", failure.Usage("invalid_target", "scope all takes no target")
	case scope != hcp.FreezeAll && target == "":
		return "", "", failure.Usage("invalid_target", "scope %s requires a target, for example: %s", scope,
			map[hcp.FreezeScope]string{hcp.FreezeCluster: "cluster lab", hcp.FreezeProject: "project demo", hcp.FreezeVerb: "verb create"}[scope])
	}
	return scope, target, nil
}

func systemUnfreeze(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "unfreeze SCOPE [TARGET] | ID", Short: "Remove a freeze and resume its jobs immediately", Args: a.WantArgs(1, 2, "scope or ID"),
		Example: command.Examples(command.Example("Unfreeze a cluster", "system unfreeze cluster lab"),
			command.Example("Remove a freeze by ID", "system unfreeze frz_0193a5b2c4d87e0f9a1b2c3d4e5f6071")),
		ValidArgsFunction: completeFreeze(a),
	}
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		id := args[0]
		if !strings.HasPrefix(id, string(hcp.KindFreeze)+"_") {
			scope, target, err := freezeArgs(args)
			if err != nil {
				return err
			}
			page, err := o.ListFreezes(cmd.Context())
			if err != nil {
				return a.About("freeze", target, "list").Failed(err)
			}
			i := slices.IndexFunc(page.Items, func(f hcp.Freeze) bool {
				return f.Scope == scope && !f.Observe && command.RefersTo(target, f.Target, f.Name)
			})
			if i < 0 {
				return &failure.Error{Code: hcp.CodeNotFound, Reason: "no_freeze", Message: "no freeze found for " + strings.Join(args, " "),
					Hint: "list the active freezes",
					Try:  a.CommandLine("system", "freezes")}
			}
			id = string(page.Items[i].ID)
		}
		key := a.Key(flag)
		if err := o.Unfreeze(cmd.Context(), id, client.WithKey(key)); err != nil {
			return a.About("freeze", id, "unfreeze").WithKey(key).Failed(err)
		}
		return command.ShowOne(a, command.RemovedListing, a.Gone(id))
	}
	return cmd
}

func completeFreeze(a *command.App) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		switch {
		case len(args) == 0:
			var words []string
			for _, s := range hcp.FreezeScopes() {
				words = append(words, string(s))
			}
			return words, cobra.ShellCompDirectiveNoFileComp
		case len(args) == 1 && args[0] == string(hcp.FreezeCluster):
			return a.CompleteOne(a.ClusterNames)(cmd, nil, prefix)
		case len(args) == 1 && args[0] == string(hcp.FreezeVerb):
			var words []string
			for _, k := range hcp.JobKinds() {
				words = append(words, k.Word())
			}
			return words, cobra.ShellCompDirectiveNoFileComp
		}
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
}

func systemResume(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "resume", Short: "Leave observe mode and resume reconciliation", Args: a.WantArgs(0, 0, ""),
		Long: "Leave observe mode and resume reconciliation. HCP enters observe mode automatically when its database goes back in time, for example after a restore. In this mode it changes nothing, so that it does " +
			"not revert changes made after the backup. Adopt the newer resources first, with system adopt.",
		Example: command.Examples(
			command.Example("Resume after reviewing the differences", "system resume --reason 'compared with the hypervisors'"),
			command.Example("Skip the confirmation prompt", "system resume --reason 'test restore' --yes")),
	}
	reason := command.ReasonFlag(cmd)
	flag := command.KeyFlag(cmd)
	yes := command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := command.WantReason(*reason); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		if err := a.Confirm(*yes, "system resume", nil, "observe mode",
			"Jobs resume, and HCP reconciles the hypervisors with its database. Self-service access is disabled."); err != nil {
			return err
		}
		key := a.Key(flag)
		out, err := o.Resume(cmd.Context(), *reason, client.WithKey(key))
		if err != nil {
			return a.About("system", "", "resume").WithKey(key).Failed(err)
		}
		return command.ShowMany(a, freezeListing, out.Freezes)
	}
	return cmd
}
