package access

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/scalar"
)

func QuotaCommands(a *command.App) *cobra.Command {
	return a.Group("quota", "Manage quotas", quotaGet(a), quotaSet(a), quotaVerify(a))
}

// quotaRow is one line of one counter.
type quotaRow struct {
	subject v1.QuotaSubject
	line    hcp.QuotaLine
}

var quotaListing = command.Listing[quotaRow]{
	Noun: "quotas", Name: func(r quotaRow) string { return r.subject.ID },
	Columns: []command.Column[quotaRow]{
		{Head: "SCOPE", Keep: true, Cell: func(_ *command.App, r quotaRow) string { return string(r.subject.Scope) }},
		{Head: "RESOURCE", Keep: true, Cell: func(_ *command.App, r quotaRow) string { return string(r.line.Resource) }},
		{Head: "USED", Right: true, Keep: true, Cell: func(_ *command.App, r quotaRow) string { return strconv.FormatInt(r.line.Used, 10) }},
		{Head: "LIMIT", Right: true, Keep: true, Cell: limitText},
		{Head: "SUBJECT", Cell: func(_ *command.App, r quotaRow) string { return r.subject.ID }},
	},
}

func limitText(a *command.App, r quotaRow) string {
	limit, isDefault := r.subject.EffectiveLimit(r.line)
	if isDefault && a.IsForPeople() {
		return limit.String() + " (default)"
	}
	return limit.String()
}

// showQuota prints the API's document, or one line per resource for people.
func showQuota(a *command.App, document any, subjects []v1.QuotaSubject) error {
	switch {
	case a.IsDocument():
		return a.PrintDocument(document)
	case a.Global.Output == command.FormatJSONLines:
		return command.PrintLines(a, command.UntypedItems(subjects))
	}
	var rows []quotaRow
	for _, s := range subjects {
		if a.Global.Output == command.FormatName {
			rows = append(rows, quotaRow{subject: s})
			continue
		}
		for _, line := range s.Lines {
			rows = append(rows, quotaRow{s, line})
		}
	}
	return command.ShowMany(a, quotaListing, rows)
}

var quotaScopes = []hcp.QuotaScope{hcp.QuotaOrg, hcp.QuotaProject, hcp.QuotaUser}

func quotaGet(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "get [SCOPE SUBJECT]", Aliases: []string{"show", "list"}, Short: "Show quota limits and usage",
		Args: a.WantArgs(0, 2, "scope and the subject"),
		Long: "Show quota limits and usage for the current project, its organization, and your user in the project. Operators specify a scope " +
			"(org, project or user) and a subject; a user is written as project/subject.",
		Example: command.Examples(command.Example("Show the quotas of the current project", "quota get"),
			command.Example("Show the quota of an organization (operators)", "quota get org acme -o json")),
		ValidArgsFunction: completeQuota(a),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			scope, id, err := quotaSubject(args)
			if err != nil {
				return err
			}
			o, err := a.Ops()
			if err != nil {
				return err
			}
			s, err := o.GetQuota(cmd.Context(), scope, id)
			if err != nil {
				return a.About(string(scope), id, "").Failed(err)
			}
			return showQuota(a, s, []v1.QuotaSubject{s})
		}
		p, err := a.Project()
		if err != nil {
			return err
		}
		q, err := p.Quota(cmd.Context())
		if err != nil {
			return a.About("quota", "", "get").Failed(err)
		}
		return showQuota(a, q, q.Subjects)
	}
	return cmd
}

func quotaSubject(args []string) (hcp.QuotaScope, string, error) {
	scope := hcp.QuotaScope(args[0])
	switch {
	case !slices.Contains(quotaScopes, scope):
		return "", "", failure.Usage("invalid_argument", "unknown quota scope %q; valid scopes are %s", args[0], display.JoinWords(quotaScopes))
	case len(args) < 2:
		return "", "", failure.Usage("missing_argument", "missing subject: specify the %s by name or ID", scope)
	}
	return scope, args[1], nil
}

func quotaSet(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "set SCOPE SUBJECT", Short: "Set quota limits (operators)", Args: a.WantArgs(2, 2, "scope and the subject"),
		Long: "Set the given quota limits and leave the others unchanged. A limit is a non-negative integer or the word unlimited. A limit of 0 allows no usage.",
		Example: command.Examples(command.Example("Set the limits of a project", "quota set project demo --vms 20 --vcpus 40 --memory-mib 81920"),
			command.Example("Remove an organization's VM limit", "quota set org acme --vms unlimited")),
		ValidArgsFunction: completeQuota(a),
	}
	flags := map[hcp.Resource]*string{}
	for _, r := range a.QuotaResources() {
		flags[r] = cmd.Flags().String(strings.ReplaceAll(string(r), "_", "-"), "", "limit for "+string(r)+": a number or unlimited")
	}
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		scope, id, err := quotaSubject(args)
		if err != nil {
			return err
		}
		in := v1.SetQuota{Limits: map[hcp.Resource]hcp.Limit{}}
		for _, r := range a.QuotaResources() {
			if *flags[r] == "" {
				continue
			}
			if in.Limits[r], err = parseLimit(r, *flags[r]); err != nil {
				return err
			}
		}
		if len(in.Limits) == 0 {
			return failure.Usage("missing_flag", "specify at least one limit, for example --vms 20")
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		s, err := o.SetQuota(cmd.Context(), scope, id, in, client.WithKey(key))
		if err != nil {
			return a.About(string(scope), id, "").WithKey(key).Failed(err)
		}
		return showQuota(a, s, []v1.QuotaSubject{s})
	}
	return cmd
}

func parseLimit(r hcp.Resource, s string) (hcp.Limit, error) {
	if s == "unlimited" {
		return hcp.NoLimit(), nil
	}
	n, err := scalar.Quantity(string(r), s)
	if err != nil {
		return hcp.Limit{}, failure.Usage("invalid_flag", "invalid limit %q for %s: %v, or unlimited", s, r, err)
	}
	if n < 0 {
		return hcp.Limit{}, failure.Usage("invalid_flag", "a limit must be a non-negative integer or unlimited, not %q", s)
	}
	return hcp.LimitOf(n), nil
}

func completeQuota(a *command.App) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		switch {
		case len(args) == 0:
			return strings.Split(display.JoinWords(quotaScopes), ", "), cobra.ShellCompDirectiveNoFileComp
		case len(args) == 1 && args[0] == string(hcp.QuotaOrg):
			return a.Complete(cmd, a.OrgNames, nil, prefix)
		case len(args) == 1 && args[0] == string(hcp.QuotaProject):
			return a.Complete(cmd, a.ProjectNames, nil, prefix)
		}
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
}

func quotaVerify(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "verify", Short: "Check quota usage counters against existing VMs", Args: a.WantArgs(0, 0, ""),
		Long: "Compare the project's quota usage counters with the totals of its existing VMs. Exits with code 1 if they differ.\n\nRequires a project token, not an operator token.",
		Example: command.Examples(command.Example("Check the current project", "quota verify"),
			command.Example("Print the result as JSON", "quota verify -o json")),
		RunE: func(cmd *cobra.Command, _ []string) error { return verifyQuota(cmd.Context(), a) },
	}
}

var driftListing = command.Listing[v1.QuotaDifference]{
	Noun: "differences", Name: func(d v1.QuotaDifference) string { return d.ID },
	Columns: []command.Column[v1.QuotaDifference]{
		{Head: "SCOPE", Keep: true, Cell: func(_ *command.App, d v1.QuotaDifference) string { return string(d.Scope) }},
		{Head: "SUBJECT", Keep: true, Cell: func(_ *command.App, d v1.QuotaDifference) string { return d.ID }},
		{Head: "RESOURCE", Cell: func(_ *command.App, d v1.QuotaDifference) string { return string(d.Resource) }},
		{Head: "COUNTER", Right: true, Cell: func(_ *command.App, d v1.QuotaDifference) string { return strconv.FormatInt(d.Counter, 10) }},
		{Head: "DERIVED", Right: true, Cell: func(_ *command.App, d v1.QuotaDifference) string { return strconv.FormatInt(d.Derived, 10) }},
	},
}

func verifyQuota(ctx context.Context, a *command.App) error {
	p, err := a.Project()
	if err != nil {
		return err
	}
	q, err := p.VerifyQuota(ctx)
	if err != nil {
		return a.About("quota", "", "verify").Failed(err)
	}
	if q.Drift != 0 {
		f := &failure.Error{Code: hcp.CodeVerificationFailed, Reason: "quota_drift", Exit: hcp.ExitFailed,
			Details: map[string]any{"drift": q.Drift, "differences": q.Differences},
			Message: "the quota usage counters do not match the existing VMs in " + strconv.Itoa(q.Drift) + " places",
			Try:     a.CommandLine("quota", "get")}
		if a.IsForPeople() {
			if err := command.ShowMany(a, driftListing, q.Differences); err != nil {
				return err
			}
		}
		return f
	}
	if !a.IsForPeople() {
		return a.PrintDocument(q)
	}
	return a.Write([]byte("drift 0\n"))
}
