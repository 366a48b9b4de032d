package access

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

func AuthCommands(a *command.App) *cobra.Command {
	return a.Group("auth", "Check your permissions", canI(a))
}

// permission is one line of can-i.
type permission struct {
	Action  string `json:"action"`
	Allowed bool   `json:"allowed"`
}

var permissionListing = command.Listing[permission]{Noun: "actions", Name: func(p permission) string { return p.Action },
	Columns: []command.Column[permission]{
		{Head: "ACTION", Keep: true, Cell: func(_ *command.App, p permission) string { return p.Action }},
		{Head: "ALLOWED", Cell: func(_ *command.App, p permission) string { return display.YesNo(p.Allowed) }},
	}}

func canI(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "can-i [ACTION...]", Short: "Check whether you are allowed to perform an action", Args: a.WantArgs(0, -1, "action"),
		Long: "Check whether the current token allows the given actions, in the project or as an operator. With no arguments, list all actions. " +
			"Exits with code 4 if any of the given actions is denied.",
		Example: command.Examples(command.Example("Check one action", "auth can-i vm.create"),
			command.Example("List all actions in another project", "auth can-i --project shop"),
			command.Example("Print JSON for a script", "auth can-i vm.delete -o json")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	cmd.RunE = func(cmd *cobra.Command, actions []string) error {
		isOps, err := a.IsOps()
		if err != nil {
			return err
		}
		if len(actions) > 0 {
			isOps = isOps || strings.HasPrefix(actions[0], "ops.")
		}
		var answer v1.Permissions
		if isOps {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			answer, err = o.TestPermissions(cmd.Context(), actions...)
			if err != nil {
				return a.About("", "", "").Failed(err)
			}
		} else {
			p, err := a.Project()
			if err != nil {
				return err
			}
			answer, err = p.TestPermissions(cmd.Context(), actions...)
			if err != nil {
				return a.About("", "", "").Failed(err)
			}
		}
		var list []permission
		for _, action := range answer.Allowed {
			list = append(list, permission{action, true})
		}
		for _, action := range answer.Denied {
			list = append(list, permission{action, false})
		}
		slices.SortFunc(list, func(x, y permission) int { return display.CompareStrings(x.Action, y.Action) })
		if err := command.ShowMany(a, permissionListing, list); err != nil {
			return err
		}
		if len(actions) > 0 && len(answer.Denied) > 0 {
			return command.Verdict(hcp.ExitNotAllowed)
		}
		return nil
	}
	return cmd
}
