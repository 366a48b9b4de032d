package cli

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/scalar"
)

func (a *app) quotaCommands() *cobra.Command {
	return a.group("quota", "Manage quotas", a.quotaGet(), a.quotaSet(), a.quotaVerify())
}

// quotaRow is one line of one counter.
type quotaRow struct {
	subject v1.QuotaSubject
	line    hcp.QuotaLine
}

var quotaListing = listing[quotaRow]{
	noun: "quotas", name: func(r quotaRow) string { return r.subject.ID },
	columns: []column[quotaRow]{
		{head: "SCOPE", keep: true, cell: func(_ *app, r quotaRow) string { return string(r.subject.Scope) }},
		{head: "RESOURCE", keep: true, cell: func(_ *app, r quotaRow) string { return string(r.line.Resource) }},
		{head: "USED", right: true, keep: true, cell: func(_ *app, r quotaRow) string { return strconv.FormatInt(r.line.Used, 10) }},
		{head: "LIMIT", right: true, keep: true, cell: func(_ *app, r quotaRow) string { return r.line.Limit.String() }},
		{head: "SUBJECT", cell: func(_ *app, r quotaRow) string { return r.subject.ID }},
	},
}

// showQuota prints the API's document, or one line per resource for people.
func showQuota(a *app, document any, subjects []v1.QuotaSubject) error {
	switch {
	case a.isDocument():
		return a.printDocument(document)
	case a.global.output == formatJSONLines:
		return printLines(a, untypedItems(subjects))
	}
	var rows []quotaRow
	for _, s := range subjects {
		if a.global.output == formatName {
			rows = append(rows, quotaRow{subject: s})
			continue
		}
		for _, line := range s.Lines {
			rows = append(rows, quotaRow{s, line})
		}
	}
	return showMany(a, quotaListing, rows)
}

var quotaScopes = []hcp.QuotaScope{hcp.QuotaOrg, hcp.QuotaProject, hcp.QuotaUser}

func (a *app) quotaGet() *cobra.Command {
	cmd := &cobra.Command{
		Use: "get [SCOPE SUBJECT]", Aliases: []string{"show", "list"}, Short: "Show quota limits and usage", Args: a.wantArgs(0, 2, "scope and the subject"),
		Long: "Show quota limits and usage for the current project, its organization, and your user in the project. Operators specify a scope " +
			"(org, project or user) and a subject; a user is written as project/subject.",
		Example:           examples(example{"Show the quotas of the current project", "quota get"}, example{"Show the quota of an organization (operators)", "quota get org acme -o json"}),
		ValidArgsFunction: a.completeQuota,
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			scope, id, err := quotaSubject(args)
			if err != nil {
				return err
			}
			o, err := a.ops()
			if err != nil {
				return err
			}
			s, err := o.GetQuota(cmd.Context(), scope, id)
			if err != nil {
				return a.about(string(scope), id, "").failed(err)
			}
			return showQuota(a, s, []v1.QuotaSubject{s})
		}
		p, err := a.project()
		if err != nil {
			return err
		}
		q, err := p.Quota(cmd.Context())
		if err != nil {
			return a.about("quota", "", "get").failed(err)
		}
		return showQuota(a, q, q.Subjects)
	}
	return cmd
}

func quotaSubject(args []string) (hcp.QuotaScope, string, error) {
	scope := hcp.QuotaScope(args[0])
	switch {
	case !slices.Contains(quotaScopes, scope):
		return "", "", usage("invalid_argument", "unknown quota scope %q; valid scopes are %s", args[0], joinWords(quotaScopes))
	case len(args) < 2:
		return "", "", usage("missing_argument", "missing subject: specify the %s by name or ID", scope)
	}
	return scope, args[1], nil
}

func (a *app) quotaSet() *cobra.Command {
	cmd := &cobra.Command{
		Use: "set SCOPE SUBJECT", Short: "Set quota limits (operators)", Args: a.wantArgs(2, 2, "scope and the subject"),
		Long: "Set the given quota limits and leave the others unchanged. A limit is a non-negative integer or the word unlimited. A limit of 0 allows no usage.",
		Example: examples(example{"Set the limits of a project", "quota set project demo --vms 20 --vcpus 40 --memory-mib 81920"},
			example{"Remove an organization's VM limit", "quota set org acme --vms unlimited"}),
		ValidArgsFunction: a.completeQuota,
	}
	flags := map[hcp.Resource]*string{}
	for _, r := range a.quotaResources() {
		flags[r] = cmd.Flags().String(strings.ReplaceAll(string(r), "_", "-"), "", "limit for "+string(r)+": a number or unlimited")
	}
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		scope, id, err := quotaSubject(args)
		if err != nil {
			return err
		}
		in := v1.SetQuota{Limits: map[hcp.Resource]hcp.Limit{}}
		for _, r := range a.quotaResources() {
			if *flags[r] == "" {
				continue
			}
			if in.Limits[r], err = parseLimit(r, *flags[r]); err != nil {
				return err
			}
		}
		if len(in.Limits) == 0 {
			return usage("missing_flag", "specify at least one limit, for example --vms 20")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		s, err := o.SetQuota(cmd.Context(), scope, id, in, client.WithKey(key))
		if err != nil {
			return a.about(string(scope), id, "").withKey(key).failed(err)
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
		return hcp.Limit{}, usage("invalid_flag", "invalid limit %q for %s: %v, or unlimited", s, r, err)
	}
	if n < 0 {
		return hcp.Limit{}, usage("invalid_flag", "a limit must be a non-negative integer or unlimited, not %q", s)
	}
	return hcp.LimitOf(n), nil
}

func (a *app) completeQuota(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	switch {
	case len(args) == 0:
		return strings.Split(joinWords(quotaScopes), ", "), cobra.ShellCompDirectiveNoFileComp
	case len(args) == 1 && args[0] == string(hcp.QuotaOrg):
		return a.complete(cmd, a.orgNames, nil, prefix)
	case len(args) == 1 && args[0] == string(hcp.QuotaProject):
		return a.complete(cmd, a.projectNames, nil, prefix)
	}
	return nil, cobra.ShellCompDirectiveNoFileComp
}

func (a *app) quotaVerify() *cobra.Command {
	return &cobra.Command{
		Use: "verify", Short: "Check quota usage counters against existing VMs", Args: a.wantArgs(0, 0, ""),
		Long:    "Compare the project's quota usage counters with the totals of its existing VMs. Exits with code 1 if they differ.\n\nRequires a project token, not an operator token.",
		Example: examples(example{"Check the current project", "quota verify"}, example{"Print the result as JSON", "quota verify -o json"}),
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.verifyQuota(cmd.Context()) },
	}
}

var driftListing = listing[v1.QuotaDifference]{
	noun: "differences", name: func(d v1.QuotaDifference) string { return d.ID },
	columns: []column[v1.QuotaDifference]{
		{head: "SCOPE", keep: true, cell: func(_ *app, d v1.QuotaDifference) string { return string(d.Scope) }},
		{head: "SUBJECT", keep: true, cell: func(_ *app, d v1.QuotaDifference) string { return d.ID }},
		{head: "RESOURCE", cell: func(_ *app, d v1.QuotaDifference) string { return string(d.Resource) }},
		{head: "COUNTER", right: true, cell: func(_ *app, d v1.QuotaDifference) string { return strconv.FormatInt(d.Counter, 10) }},
		{head: "DERIVED", right: true, cell: func(_ *app, d v1.QuotaDifference) string { return strconv.FormatInt(d.Derived, 10) }},
	},
}

func (a *app) verifyQuota(ctx context.Context) error {
	p, err := a.project()
	if err != nil {
		return err
	}
	q, err := p.VerifyQuota(ctx)
	if err != nil {
		return a.about("quota", "", "verify").failed(err)
	}
	if q.Drift != 0 {
		f := &failure{Code: hcp.CodeVerificationFailed, Reason: "quota_drift", Exit: hcp.ExitFailed, Details: map[string]any{"drift": q.Drift, "differences": q.Differences},
			Message: "the quota usage counters do not match the existing VMs in " + strconv.Itoa(q.Drift) + " places", Try: a.commandLine("quota", "get")}
		if a.isForPeople() {
			if err := showMany(a, driftListing, q.Differences); err != nil {
				return err
			}
		}
		return f
	}
	if !a.isForPeople() {
		return a.printDocument(q)
	}
	return a.write([]byte("drift 0\n"))
}

// quotaDetails are the counters of a plan as they would be afterwards.
func quotaDetails(subjects []v1.QuotaSubject) (d [][2]string) {
	for _, s := range subjects {
		for _, line := range s.Lines {
			d = append(d, [2]string{"Quota (" + string(s.Scope) + ")", string(line.Resource) + " " + strconv.FormatInt(line.Used, 10) + " of " + line.Limit.String()})
		}
	}
	return d
}
