package commands

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// usageSource is the usage routes of tenants or those of operators.
type usageSource interface {
	Usage(context.Context, client.UsageQuery) (v1.UsageReport, error)
	ListUsageIntervals(context.Context, client.UsageQuery) (v1.UsageIntervals, error)
}

func usageCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "usage", Short: "Report metered usage", Args: a.WantArgs(0, 0, ""),
		Long: "Report the usage in a range of time, which defaults to the current UTC month. Columns that end in -H are in hours. " +
			"The table sums each meter over all power states, and -o wide splits it by state. CSV has one row for each group, meter and state. " +
			"Operators see all projects unless a project is selected.",
		Example: command.Examples(command.Example("Show this month's usage by VM", "usage --by vm"),
			command.Example("Export a month's usage by the label team", "usage --month 2026-11 --by label:team -o csv"),
			command.Example("Show the usage of the first week of December", "usage --from 2026-12-01 --to 2026-12-08")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	open := addUsageFlags(a, cmd)
	by := cmd.Flags().String("by", "project", "group by project, vm or label:KEY; operators can also use org")
	a.CompleteFlag(cmd, "by", func(context.Context, string) ([]string, error) {
		return []string{"project", "vm", "label:", "org"}, nil
	})
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		source, q, err := open()
		if err != nil {
			return err
		}
		q.GroupBy = *by
		report, err := client.WholeUsage(cmd.Context(), source.Usage, q)
		if err != nil {
			return a.About("", "", "").Failed(err)
		}
		return showUsage(a, report)
	}
	cmd.AddCommand(usageIntervalsCommand(a))
	return cmd
}

func usageIntervalsCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "intervals", Short: "List closed usage intervals, oldest first", Args: a.WantArgs(0, 0, ""),
		Long: "List the closed usage intervals that end in a range of time, which defaults to the current UTC month. " +
			"They are the intervals of the billing.usage.reported events, with the same IDs.",
		Example: command.Examples(command.Example("Export the intervals of a month", "usage intervals --month 2026-11 -o jsonl"),
			command.Example("List the intervals that ended in the last day", "usage intervals --from 24h")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	open := addUsageFlags(a, cmd)
	limit := cmd.Flags().Int("limit", 0, "maximum number of results (0 for no limit)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *limit < 0 {
			return failure.Usage("invalid_flag", "--limit must be 0 (no limit) or greater")
		}
		source, q, err := open()
		if err != nil {
			return err
		}
		var page v1.UsageIntervals
		items, err := command.Collect(client.All(func(token string) (_ v1.Page[hcp.UsageInterval], err error) {
			q.PageSize, q.PageToken = command.PageSize(*limit), token
			page, err = source.ListUsageIntervals(cmd.Context(), q)
			q.From, q.To = page.From, page.To
			return v1.Page[hcp.UsageInterval]{Items: page.Items, NextPageToken: page.NextPageToken}, err
		}), *limit)
		if err != nil {
			return a.About("", "", "").Failed(err)
		}
		if a.IsDocument() {
			page.Items, page.NextPageToken = append([]hcp.UsageInterval{}, items...), ""
			return a.PrintDocument(page)
		}
		noteUsageRange(a, page.UsageRange)
		return command.ShowMany(a, usageIntervalListing(), items)
	}
	return cmd
}

// addUsageFlags adds the flags that select usage. The function that it returns reads them and connects.
func addUsageFlags(a *command.App, cmd *cobra.Command) func() (usageSource, client.UsageQuery, error) {
	from := cmd.Flags().String("from", "", "start of the range: a date (midnight UTC), a time, or a duration ago such as 7d")
	to := cmd.Flags().String("to", "", "end of the range, which is not included (default: the end of the current month)")
	month := cmd.Flags().String("month", "", "a UTC month such as 2026-11, instead of --from and --to")
	org := cmd.Flags().String("org", "", "filter by organization (operators only)")
	return func() (_ usageSource, q client.UsageQuery, err error) {
		// An unset variable in a billing script must not select another range or other tenants.
		for _, name := range []string{"from", "to", "month", "org", "by", "project"} {
			if f := cmd.Flag(name); f != nil && f.Changed && command.IsBlank(f.Value.String()) {
				return nil, q, failure.Usage("invalid_flag", "--%s is empty; set a value or omit the flag", name)
			}
		}
		if q.From, q.To, err = usageRange(a, *from, *to, *month); err != nil {
			return nil, q, err
		}
		switch isOps, err := a.IsOps(); {
		case err != nil:
			return nil, q, err
		case isOps:
			o, err := a.Ops()
			q.Project, q.Org = a.Known.Project, *org
			return o, q, err
		case *org != "":
			return nil, q, failure.Usage("invalid_flag", "--org requires an operator's token; omit it to report on your project")
		}
		p, err := a.Project()
		return p, q, err
	}
}

func usageRange(a *command.App, fromFlag, toFlag, month string) (from, to time.Time, err error) {
	if month == "" {
		if from, err = usageBound(a, "from", fromFlag); err == nil {
			to, err = usageBound(a, "to", toFlag)
		}
		return from, to, err
	}
	if fromFlag != "" || toFlag != "" {
		return from, to, failure.Usage("invalid_flag", "--month cannot be combined with --from or --to")
	}
	if from, err = time.Parse("2006-01", month); err != nil || from.Year() < 1970 {
		return from, to, failure.Usage("invalid_flag", "--month must be a year and a month such as 2026-11, not %q", month)
	}
	return from, from.AddDate(0, 1, 0), nil
}

func usageBound(a *command.App, flag, value string) (time.Time, error) {
	text, err := a.TimeFlag(flag, value, -1)
	if err != nil || text == "" {
		return time.Time{}, err
	}
	t, err := time.Parse(time.RFC3339Nano, text)
	if err != nil || t.Year() < 1970 { // The client would take year 1 for an omitted bound.
		return t, failure.Usage("invalid_flag", "--%s must be within the years 1970 to 9999", flag)
	}
	return t, nil
}
