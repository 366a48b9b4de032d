package event

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var auditListing = command.Listing[hcp.AuditRecord]{
	Noun: "audit records", Name: func(r hcp.AuditRecord) string { return string(r.ID) },
	Columns: []command.Column[hcp.AuditRecord]{
		{Head: "TIME", Keep: true, Cell: func(_ *command.App, r hcp.AuditRecord) string { return display.RFC3339(r.Time) }},
		{Head: "KIND", Cell: func(_ *command.App, r hcp.AuditRecord) string { return string(r.Kind) }},
		{Head: "ACTION", Cell: func(_ *command.App, r hcp.AuditRecord) string { return r.ActionText() }},
		{Head: "RESULT", State: true, Cell: func(_ *command.App, r hcp.AuditRecord) string { return r.Result }},
		{Head: "ACTOR", Cell: func(_ *command.App, r hcp.AuditRecord) string { return r.Actor }},
		{Head: "TARGET", Cell: func(_ *command.App, r hcp.AuditRecord) string { return r.Target }},
		{Head: "REQUEST", IsWide: true, Keep: true, Cell: func(_ *command.App, r hcp.AuditRecord) string { return string(r.RequestID) }},
		{Head: "REASON", IsWide: true, Cell: func(_ *command.App, r hcp.AuditRecord) string { return r.Reason }},
		{Head: "AUTH", IsWide: true, Cell: func(_ *command.App, r hcp.AuditRecord) string { return r.Auth }},
		{Head: "SOURCE", IsWide: true, Cell: func(_ *command.App, r hcp.AuditRecord) string { return r.Source }},
		{Head: "JOB", IsWide: true, Keep: true, Cell: func(_ *command.App, r hcp.AuditRecord) string { return string(r.Job) }},
		{Head: "TRACE", IsWide: true, Keep: true, Cell: func(_ *command.App, r hcp.AuditRecord) string { return r.TraceID }},
	},
}

func AuditCommands(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List audit records, newest first", Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("List the project's last 100 records", "audit list"),
			command.Example("Show all records of one request", "audit list --request req_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o json"),
			command.Example("List every VM deletion", "audit list --action vm.delete --limit 0")),
	}
	var l client.ListAudit
	cmd.Flags().StringVar(&l.Actor, "actor", "", "filter by subject")
	cmd.Flags().StringVar(&l.Action, "action", "", "filter by action, for example vm.create")
	cmd.Flags().StringVar(&l.RequestID, "request", "", "filter by request ID")
	cmd.Flags().StringVar(&l.Since, "since", "", "show records at or after this date or time, or from this long ago, for example 2026-12-01 or 24h")
	cmd.Flags().StringVar(&l.Until, "until", "", "show records before this date or time, or older than this duration")
	kind := cmd.Flags().String("kind", "", "filter by kind: "+display.JoinWords(hcp.AuditKinds()))
	limit := cmd.Flags().Int("limit", 100, "maximum number of results (0 for no limit)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *limit < 0 {
			return failure.Usage("invalid_flag", "--limit must be 0 (no limit) or greater")
		}
		l.Kind, l.PageSize = hcp.AuditKind(*kind), command.PageSize(*limit)
		var err error
		if l.Since, err = a.TimeFlag("since", l.Since, -1); err != nil {
			return err
		}
		if l.Until, err = a.TimeFlag("until", l.Until, -1); err != nil {
			return err
		}
		isOps, err := a.IsOps()
		if err != nil {
			return err
		}
		var next func(token string) (v1.Page[hcp.AuditRecord], error)
		if isOps {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			l.Project = a.Known.Project
			next = func(token string) (v1.Page[hcp.AuditRecord], error) {
				l.PageToken = token
				return o.ListAudit(cmd.Context(), l)
			}
		} else {
			p, err := a.Project()
			if err != nil {
				return err
			}
			next = func(token string) (v1.Page[hcp.AuditRecord], error) {
				l.PageToken = token
				return p.ListAudit(cmd.Context(), l)
			}
		}
		items, err := command.Collect(client.All(next), *limit)
		if err != nil {
			return a.About("audit", "", "list").Failed(err)
		}
		return command.ShowMany(a, auditListing, items)
	}
	return a.Group("audit", "View, export and verify the audit log", cmd, auditExport(a), auditVerify(a))
}
