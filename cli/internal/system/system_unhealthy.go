package system

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func systemUnhealthy(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "unhealthy", Short: "List the resources of all projects whose health is not ok", Args: a.WantArgs(0, 0, ""),
		ValidArgsFunction: cobra.NoFileCompletions,
		Long: "List the VMs and other resources of all projects whose health is failing, unknown or degraded, in that order. " +
			"With a project, it lists only that one's. Resources that are being created or deleted are left out. " +
			"The list has no settings or messages, because those belong to tenants.",
		Example: command.Examples(command.Example("List everything that is not ok", "system unhealthy"),
			command.Example("List the databases that do not work", "system unhealthy --filter 'kind = database AND health = failing'")),
	}
	filter := cmd.Flags().String("filter", "", "filter expression over health, health_reason, kind, name and project")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		where := *filter
		if project := a.Known.Project; project != "" && where != "" {
			where = "project = " + strconv.Quote(project) + " AND (" + where + ")"
		} else if project != "" {
			where = "project = " + strconv.Quote(project)
		}
		all, err := command.Collect(client.All(func(token string) (v1.Page[v1.UnhealthyResource], error) {
			return o.ListUnhealthy(cmd.Context(), where, command.PageSize(0), token)
		}), 0)
		if err != nil {
			return a.About("", "", "list").Failed(err)
		}
		return command.ShowMany(a, unhealthyListing, all)
	}
	return cmd
}

type unhealthy = v1.UnhealthyResource

var unhealthyListing = command.Listing[unhealthy]{
	Noun: "unhealthy resources", Name: func(r unhealthy) string { return r.ID },
	Columns: []command.Column[unhealthy]{
		{Head: "PROJECT", Keep: true, Cell: func(_ *command.App, r unhealthy) string { return r.ProjectName }},
		{Head: "KIND", Keep: true, Cell: func(_ *command.App, r unhealthy) string { return r.Kind }},
		{Head: "NAME", Keep: true, Cell: func(a *command.App, r unhealthy) string {
			if r.Parent != "" && a.IsForPeople() { // Its project does not list it.
				return r.Name + " (part)"
			}
			return r.Name
		}},
		{Head: "HEALTH", State: true, Keep: true, Cell: func(_ *command.App, r unhealthy) string { return string(r.Health) }},
		{Head: "REASON", Keep: true, Cell: func(_ *command.App, r unhealthy) string { return r.Reason }},
		{Head: "SINCE", Cell: func(a *command.App, r unhealthy) string {
			if r.Since == nil {
				return ""
			}
			return a.When(*r.Since)
		}},
		{Head: "CONDITIONS", Cell: func(_ *command.App, r unhealthy) string { return strings.Join(r.Conditions, ",") }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, r unhealthy) string { return r.ID }},
		{Head: "PARENT", IsWide: true, Keep: true, Cell: func(_ *command.App, r unhealthy) string { return r.Parent }},
	},
}
