package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (a *app) authCommands() *cobra.Command {
	return a.group("auth", "Check your permissions", a.canI())
}

// permission is one line of can-i.
type permission struct {
	Action  string `json:"action"`
	Allowed bool   `json:"allowed"`
}

var permissionListing = listing[permission]{noun: "actions", name: func(p permission) string { return p.Action }, columns: []column[permission]{
	{head: "ACTION", keep: true, cell: func(_ *app, p permission) string { return p.Action }},
	{head: "ALLOWED", cell: func(_ *app, p permission) string { return yesNo(p.Allowed) }},
}}

func (a *app) canI() *cobra.Command {
	cmd := &cobra.Command{
		Use: "can-i [ACTION...]", Short: "Check whether you are allowed to perform an action", Args: a.wantArgs(0, -1, "action"),
		Long: "Check whether the current token allows the given actions, in the project or as an operator. With no arguments, list all actions. " +
			"Exits with code 4 if any of the given actions is denied.",
		Example: examples(example{"Check one action", "auth can-i vm.create"}, example{"List all actions in another project", "auth can-i --project shop"},
			example{"Print JSON for a script", "auth can-i vm.delete -o json"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	cmd.RunE = func(cmd *cobra.Command, actions []string) error {
		isOps, err := a.isOps()
		if err != nil {
			return err
		}
		if len(actions) > 0 {
			isOps = isOps || strings.HasPrefix(actions[0], "ops.")
		}
		var answer v1.Permissions
		if isOps {
			o, err := a.ops()
			if err != nil {
				return err
			}
			answer, err = o.TestPermissions(cmd.Context(), actions...)
			if err != nil {
				return a.about("", "", "").failed(err)
			}
		} else {
			p, err := a.project()
			if err != nil {
				return err
			}
			answer, err = p.TestPermissions(cmd.Context(), actions...)
			if err != nil {
				return a.about("", "", "").failed(err)
			}
		}
		var list []permission
		for _, action := range answer.Allowed {
			list = append(list, permission{action, true})
		}
		for _, action := range answer.Denied {
			list = append(list, permission{action, false})
		}
		slices.SortFunc(list, func(x, y permission) int { return compareStrings(x.Action, y.Action) })
		if err := showMany(a, permissionListing, list); err != nil {
			return err
		}
		if len(actions) > 0 && len(answer.Denied) > 0 {
			return verdict(hcp.ExitNotAllowed)
		}
		return nil
	}
	return cmd
}
