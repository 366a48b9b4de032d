package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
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
		Use: "freezes", Short: "List what is frozen, by whom and why", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"what holds work back", "system freezes"}, example{"with their ids", "system freezes -o wide"}),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			page, err := o.ListFreezes(cmd.Context())
			return listPage(a, "freeze", freezeListing, page, err)
		},
	}
}

func (a *app) systemFreeze() *cobra.Command {
	cmd := &cobra.Command{
		Use: "freeze SCOPE [TARGET]", Short: "Hold work back: everything, or that of a cluster, project or verb", Args: a.wantArgs(1, 2, "scope"),
		Long: "Hold work back. Commands of that scope are refused with 409 frozen, and jobs of it make no further step; what is out at a hypervisor ends, " +
			"and reads go on. The scopes are all, cluster, project and verb. A freeze stands until it is taken back with system unfreeze.",
		Example: examples(example{"before work on the storage of a cluster", "system freeze cluster lab --reason 'storage is being moved'"},
			example{"no creates anywhere", "system freeze verb create --reason 'image store is full'"},
			example{"everything", "system freeze all --reason 'something is wrong, look first'"}),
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
		return "", "", usage("unknown_scope", "there is no scope %q; the scopes are %s", args[0], joinWords(hcp.FreezeScopes()))
	}
	if len(args) == 2 {
		target = args[1]
	}
	switch {
	case scope == hcp.FreezeAll && target != "":
		return "", "", usage("invalid_target", "the scope all takes no target")
	case scope != hcp.FreezeAll && target == "":
		return "", "", usage("invalid_target", "the scope %s takes a target, for example: %s", scope,
			map[hcp.FreezeScope]string{hcp.FreezeCluster: "cluster lab", hcp.FreezeProject: "project demo", hcp.FreezeVerb: "verb create"}[scope])
	}
	return scope, target, nil
}

func (a *app) systemUnfreeze() *cobra.Command {
	cmd := &cobra.Command{
		Use: "unfreeze SCOPE [TARGET] | ID", Short: "Take a freeze back: its work goes on at once", Args: a.wantArgs(1, 2, "scope or id"),
		Example:           examples(example{"a cluster", "system unfreeze cluster lab"}, example{"by its id", "system unfreeze frz_0193a5b2c4d87e0f9a1b2c3d4e5f6071"}),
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
				return &failure{Code: hcp.CodeNotFound, Reason: "no_freeze", Message: "that is not frozen: " + strings.Join(args, " "), Hint: "see what is",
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
		Use: "resume", Short: "End observe mode: HCP makes true again what its store says", Args: a.wantArgs(0, 0, ""),
		Long: "End observe mode. HCP goes into it by itself when its store went back in time, for example after a restore: it then only looks, so that it does " +
			"not undo what happened after the backup. Look at what differs first: system status, cluster orphans, vm list.",
		Example: examples(example{"after a look", "system resume --reason 'compared with the hypervisors'"},
			example{"without a question", "system resume --reason 'test restore' --yes"}),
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
		if err := a.confirm(*yes, "system resume", nil, "observe mode", "Jobs go on, and HCP acts on what its store says."); err != nil {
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
