package cli

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

var auditListing = listing[hcp.AuditRecord]{
	noun: "audit records", name: func(r hcp.AuditRecord) string { return string(r.ID) },
	columns: []column[hcp.AuditRecord]{
		{head: "TIME", keep: true, cell: func(_ *app, r hcp.AuditRecord) string { return rfc3339(r.Time) }},
		{head: "KIND", cell: func(_ *app, r hcp.AuditRecord) string { return string(r.Kind) }},
		{head: "ACTION", cell: func(_ *app, r hcp.AuditRecord) string { return r.Action }},
		{head: "RESULT", state: true, cell: func(_ *app, r hcp.AuditRecord) string { return r.Result }},
		{head: "ACTOR", cell: func(_ *app, r hcp.AuditRecord) string { return r.Actor }},
		{head: "TARGET", cell: func(_ *app, r hcp.AuditRecord) string { return r.Target }},
		{head: "REQUEST", isWide: true, keep: true, cell: func(_ *app, r hcp.AuditRecord) string { return string(r.RequestID) }},
		{head: "REASON", isWide: true, cell: func(_ *app, r hcp.AuditRecord) string { return r.Reason }},
		{head: "AUTH", isWide: true, cell: func(_ *app, r hcp.AuditRecord) string { return r.Auth }},
		{head: "SOURCE", isWide: true, cell: func(_ *app, r hcp.AuditRecord) string { return r.Source }},
		{head: "JOB", isWide: true, keep: true, cell: func(_ *app, r hcp.AuditRecord) string { return string(r.Job) }},
		{head: "TRACE", isWide: true, keep: true, cell: func(_ *app, r hcp.AuditRecord) string { return r.TraceID }},
	},
}

func (a *app) auditCommands() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List audit records, newest first", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"List the project's last 100 records", "audit list"}, example{"Show all records of one request", "audit list --request req_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o json"},
			example{"List every VM deletion", "audit list --action vm.delete --limit 0"}),
	}
	var l client.ListAudit
	cmd.Flags().StringVar(&l.Actor, "actor", "", "filter by subject")
	cmd.Flags().StringVar(&l.Action, "action", "", "filter by action, for example vm.create")
	cmd.Flags().StringVar(&l.RequestID, "request", "", "filter by request ID")
	cmd.Flags().StringVar(&l.Since, "since", "", "show records at or after this date or time, or from this long ago, for example 2026-12-01 or 24h")
	cmd.Flags().StringVar(&l.Until, "until", "", "show records before this date or time, or older than this duration")
	kind := cmd.Flags().String("kind", "", "filter by kind: "+joinWords(hcp.AuditKinds()))
	limit := cmd.Flags().Int("limit", 100, "maximum number of results (0 for no limit)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *limit < 0 {
			return usage("invalid_flag", "--limit must be 0 (no limit) or greater")
		}
		l.Kind, l.PageSize = hcp.AuditKind(*kind), pageSize(*limit)
		var err error
		if l.Since, err = a.timeFlag("since", l.Since, -1); err != nil {
			return err
		}
		if l.Until, err = a.timeFlag("until", l.Until, -1); err != nil {
			return err
		}
		isOps, err := a.isOps()
		if err != nil {
			return err
		}
		var next func(token string) (v1.Page[hcp.AuditRecord], error)
		if isOps {
			o, err := a.ops()
			if err != nil {
				return err
			}
			l.Project = a.known.project
			next = func(token string) (v1.Page[hcp.AuditRecord], error) {
				l.PageToken = token
				return o.ListAudit(cmd.Context(), l)
			}
		} else {
			p, err := a.project()
			if err != nil {
				return err
			}
			next = func(token string) (v1.Page[hcp.AuditRecord], error) {
				l.PageToken = token
				return p.ListAudit(cmd.Context(), l)
			}
		}
		items, err := collect(client.All(next), *limit)
		if err != nil {
			return a.about("audit", "", "list").failed(err)
		}
		return showMany(a, auditListing, items)
	}
	return a.group("audit", "View, export and verify the audit log", cmd, a.auditExport(), a.auditVerify())
}
