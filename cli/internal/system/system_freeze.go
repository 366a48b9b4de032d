package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

var freezeListing = listing[hcp.Freeze]{
	noun: "freezes", name: func(f hcp.Freeze) string { return string(f.ID) },
	columns: []column[hcp.Freeze]{
		{head: "WHAT", keep: true, cell: func(_ *app, f hcp.Freeze) string { return frozenText(f) }},
		{head: "REASON", cell: func(_ *app, f hcp.Freeze) string { return f.Reason }},
		{head: "BY", cell: func(_ *app, f hcp.Freeze) string { return f.By }},
		{head: "AGE", cell: func(a *app, f hcp.Freeze) string { return a.when(f.Since) }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, f hcp.Freeze) string { return string(f.ID) }},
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

func (a *app) systemFreezes() *cobra.Command {
	return &cobra.Command{
		Use: "freezes [ID]", Short: "List active freezes, who created them and why", Args: a.wantArgs(0, 1, "freeze ID"), ValidArgsFunction: cobra.NoFileCompletions,
		Example: examples(example{"List active freezes", "system freezes"}, example{"Include IDs", "system freezes -o wide"},
			example{"Show one freeze", "system freezes frz_0193a5b2c4d87e0f9a1b2c3d4e5f6071"}),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			if len(args) == 1 {
				freeze, err := o.GetFreeze(cmd.Context(), args[0])
				return showItem(a, "freeze", args[0], freezeListing, freeze, err)
			}
			page, err := o.ListFreezes(cmd.Context())
			return listPage(a, "freeze", freezeListing, page, err)
		},
	}
}

func (a *app) systemFreeze() *cobra.Command {
	cmd := &cobra.Command{
		Use: "freeze SCOPE [TARGET]", Short: "Pause operations globally or for a cluster, project or verb", Args: a.wantArgs(1, 2, "scope"),
		Long: "Pause operations in a scope: all, cluster, project or verb. New commands in the scope are rejected with 409 frozen, and its jobs start no further steps. Provider calls in progress finish, " +
			"and reads still work. A freeze lasts until you remove it with system unfreeze.",
		Example: examples(example{"Freeze a cluster before storage maintenance", "system freeze cluster lab --reason 'storage is being moved'"},
			example{"Block VM creation everywhere", "system freeze verb create --reason 'image store is full'"},
			example{"Freeze everything", "system freeze all --reason 'something is wrong, look first'"}),
		ValidArgsFunction: a.completeFreeze,
	}
	reason := reasonFlag(cmd)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := wantReason(*reason); err != nil {
			return err
		}
		scope, target, err := freezeArgs(args)
		if err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		f, err := o.Freeze(cmd.Context(), v1.CreateFreeze{Scope: scope, Target: target, Reason: *reason}, client.WithKey(key))
		return changed(a, "freeze", target, "freeze", key, freezeListing, f, err)
	}
	return cmd
}

// freezeArgs reads "all" or "cluster lab".
func freezeArgs(args []string) (scope hcp.FreezeScope, target string, err error) {
	scope = hcp.FreezeScope(strings.ToLower(args[0]))
	if !slices.Contains(hcp.FreezeScopes(), scope) {
		return "", "", usage("unknown_scope", "unknown scope %q; valid scopes are %s", args[0], joinWords(hcp.FreezeScopes()))
	}
	if len(args) == 2 {
		target = args[1]
	}
	switch {
	case scope == hcp.FreezeAll && target != "":
		return "", "", usage("invalid_target", "scope all takes no target")
	case scope != hcp.FreezeAll && target == "":
		return "", "", usage("invalid_target", "scope %s requires a target, for example: %s", scope,
			map[hcp.FreezeScope]string{hcp.FreezeCluster: "cluster lab", hcp.FreezeProject: "project demo", hcp.FreezeVerb: "verb create"}[scope])
	}
	return scope, target, nil
}

func (a *app) systemUnfreeze() *cobra.Command {
	cmd := &cobra.Command{
		Use: "unfreeze SCOPE [TARGET] | ID", Short: "Remove a freeze and resume its jobs immediately", Args: a.wantArgs(1, 2, "scope or ID"),
		Example:           examples(example{"Unfreeze a cluster", "system unfreeze cluster lab"}, example{"Remove a freeze by ID", "system unfreeze frz_0193a5b2c4d87e0f9a1b2c3d4e5f6071"}),
		ValidArgsFunction: a.completeFreeze,
	}
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.ops()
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
				return a.about("freeze", target, "list").failed(err)
			}
			i := slices.IndexFunc(page.Items, func(f hcp.Freeze) bool {
				return f.Scope == scope && !f.Observe && refersTo(target, f.Target, f.Name)
			})
			if i < 0 {
				return &failure{Code: hcp.CodeNotFound, Reason: "no_freeze", Message: "no freeze found for " + strings.Join(args, " "), Hint: "list the active freezes",
					Try: a.commandLine("system", "freezes")}
			}
			id = string(page.Items[i].ID)
		}
		key := a.key(flag)
		if err := o.Unfreeze(cmd.Context(), id, client.WithKey(key)); err != nil {
			return a.about("freeze", id, "unfreeze").withKey(key).failed(err)
		}
		return showOne(a, removedListing, a.gone(id))
	}
	return cmd
}

func (a *app) completeFreeze(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	switch {
	case len(args) == 0:
		var words []string
		for _, s := range hcp.FreezeScopes() {
			words = append(words, string(s))
		}
		return words, cobra.ShellCompDirectiveNoFileComp
	case len(args) == 1 && args[0] == string(hcp.FreezeCluster):
		return a.completeOne(a.clusterNames)(cmd, nil, prefix)
	case len(args) == 1 && args[0] == string(hcp.FreezeVerb):
		var words []string
		for _, k := range hcp.JobKinds() {
			words = append(words, k.Word())
		}
		return words, cobra.ShellCompDirectiveNoFileComp
	}
	return nil, cobra.ShellCompDirectiveNoFileComp
}

func (a *app) systemResume() *cobra.Command {
	cmd := &cobra.Command{
		Use: "resume", Short: "Leave observe mode and resume reconciliation", Args: a.wantArgs(0, 0, ""),
		Long: "Leave observe mode and resume reconciliation. HCP enters observe mode automatically when its database goes back in time, for example after a restore. In this mode it changes nothing, so that it does " +
			"not revert changes made after the backup. Review the differences first with system status, cluster orphans and vm list.",
		Example: examples(example{"Resume after reviewing the differences", "system resume --reason 'compared with the hypervisors'"},
			example{"Skip the confirmation prompt", "system resume --reason 'test restore' --yes"}),
	}
	reason := reasonFlag(cmd)
	flag := keyFlag(cmd)
	yes := confirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := wantReason(*reason); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		if err := a.confirm(*yes, "system resume", nil, "observe mode", "Jobs resume, and HCP reconciles the hypervisors with its database."); err != nil {
			return err
		}
		key := a.key(flag)
		out, err := o.Resume(cmd.Context(), *reason, client.WithKey(key))
		if err != nil {
			return a.about("system", "", "resume").withKey(key).failed(err)
		}
		return showMany(a, freezeListing, out.Freezes)
	}
	return cmd
}
