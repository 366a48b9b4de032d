package vm

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// sampleListing has fixed units, so that columns can be compared at a glance and CSV has plain numbers.
func sampleListing() command.Listing[v1.VMSample] {
	number := func(head string, unit float64, decimals int, value func(v1.VMSample) *float64) command.Column[v1.VMSample] {
		return command.Column[v1.VMSample]{Head: head, Right: true, Keep: true, Cell: func(_ *command.App, s v1.VMSample) string {
			if v := value(s); v != nil {
				return strconv.FormatFloat(*v/unit, 'f', decimals, 64)
			}
			return ""
		}}
	}
	return command.Listing[v1.VMSample]{Noun: "samples", Name: func(s v1.VMSample) string { return s.Time.Format(time.RFC3339) },
		Columns: []command.Column[v1.VMSample]{
			number("CPU%", 1, 1, func(s v1.VMSample) *float64 { return s.CPUPercent }),
			number("MEM MIB", 1<<20, 0, func(s v1.VMSample) *float64 { return s.MemoryBytes }),
			number("READ KIB/S", 1<<10, 0, func(s v1.VMSample) *float64 { return s.DiskReadBytesPerSecond }),
			number("WRITE KIB/S", 1<<10, 0, func(s v1.VMSample) *float64 { return s.DiskWrittenBytesPerSecond }),
			number("RX KIB/S", 1<<10, 0, func(s v1.VMSample) *float64 { return s.NetworkReceivedBytesPerSecond }),
			number("TX KIB/S", 1<<10, 0, func(s v1.VMSample) *float64 { return s.NetworkSentBytesPerSecond }),
			{Head: "AGE", Right: true, Cell: func(a *command.App, s v1.VMSample) string { return a.When(s.Time) }},
		}}
}

func currentSample(m v1.VMMetrics) v1.VMSample { return *cmp.Or(m.Current, &v1.VMSample{}) }

func topListing(isOps bool) command.Listing[v1.VMMetrics] {
	type col = command.Column[v1.VMMetrics]
	l := command.MapListing(sampleListing(), currentSample)
	l.Noun, l.Name = "running VMs", func(m v1.VMMetrics) string { return m.Name }
	l.Columns[len(l.Columns)-1].IsWide = true
	first := []col{{Head: "NAME", Cell: func(_ *command.App, m v1.VMMetrics) string { return m.Name }}}
	if isOps { // A name is unique only in its project.
		l.Name = func(m v1.VMMetrics) string { return string(m.ID) }
		first = append(first, col{Head: "PROJECT", Cell: func(a *command.App, m v1.VMMetrics) string { return a.NameOf(string(m.Project)) }})
	}
	l.Columns = slices.Concat(first, l.Columns, []col{
		{Head: "STATUS", Keep: true, Cell: func(_ *command.App, m v1.VMMetrics) string { return string(m.Status) }},
		{Head: "ZONE", IsWide: true, Cell: func(_ *command.App, m v1.VMMetrics) string { return m.Zone }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, m v1.VMMetrics) string { return string(m.ID) }}})
	return l
}

// topOrder returns the order for --sort. Usage sorts highest first, with or without the usual minus sign.
func topOrder(key string) (func(x, y v1.VMMetrics) int, error) {
	var values func(v1.VMSample) []*float64
	switch strings.TrimPrefix(key, "-") {
	case "cpu", "":
		values = func(s v1.VMSample) []*float64 { return []*float64{s.CPUPercent} }
	case "memory":
		values = func(s v1.VMSample) []*float64 { return []*float64{s.MemoryBytes} }
	case "disk":
		values = func(s v1.VMSample) []*float64 {
			return []*float64{s.DiskReadBytesPerSecond, s.DiskWrittenBytesPerSecond}
		}
	case "network":
		values = func(s v1.VMSample) []*float64 {
			return []*float64{s.NetworkReceivedBytesPerSecond, s.NetworkSentBytesPerSecond}
		}
	case "name":
		if key == "-name" {
			return func(x, y v1.VMMetrics) int { return cmp.Compare(y.Name, x.Name) }, nil
		}
		return func(x, y v1.VMMetrics) int { return cmp.Compare(x.Name, y.Name) }, nil
	default:
		return nil, failure.Usage("invalid_flag", "--sort must be cpu, memory, disk, network or name, not %q", key)
	}
	total := func(m v1.VMMetrics) float64 {
		sum := -1.0 // An unknown value sorts after zero.
		for _, v := range values(currentSample(m)) {
			if v != nil {
				sum = max(sum, 0) + *v
			}
		}
		return sum
	}
	return func(x, y v1.VMMetrics) int {
		return cmp.Or(cmp.Compare(total(y), total(x)), cmp.Compare(x.Name, y.Name))
	}, nil
}

func TopCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "top", Short: "Show the CPU, memory, disk and network usage of running VMs", Args: a.WantArgs(0, 0, ""),
		Long: "Show the latest usage of a project's running VMs, busiest first. CPU is a percentage of the VM's vCPUs. " +
			"With an operator token, show the VMs in all projects, or in the one given by --project.",
		Example: command.Examples(
			command.Example("Show the ten VMs with the highest CPU usage", "top --limit 10"),
			command.Example("Follow the network traffic of VMs that have a label", "top --sort network -l tier=web --watch")),
	}
	sort := cmd.Flags().String("sort", "cpu", "sort by cpu, memory, disk or network, highest first, or by name")
	limit := cmd.Flags().Int("limit", 0, "maximum number of results (0 for no limit)")
	labels := cmd.Flags().StringArrayP("label", "l", nil, "filter by label, as key=value (repeatable)")
	zone := cmd.Flags().String("zone", "", "filter by zone")
	watch := command.WatchFlag(cmd)
	a.CompleteFlag(cmd, "zone", a.ZoneNames)
	a.CompleteFlag(cmd, "sort", func(context.Context, string) ([]string, error) {
		return []string{"cpu", "memory", "disk", "network", "name"}, nil
	})
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *limit < 0 {
			return failure.Usage("invalid_flag", "--limit must be 0 (no limit) or greater")
		}
		order, err := topOrder(*sort)
		if err != nil {
			return err
		}
		selection := client.ListVMs{Zone: *zone, PageSize: command.MaxPage}
		if selection.Labels, err = command.ParseSelector("label", *labels); err != nil {
			return err
		}
		isOps, err := a.IsOps()
		if err != nil {
			return err
		}
		var hasWarned bool
		read := func(ctx context.Context) (v1.Page[v1.VMMetrics], error) {
			items, err := runningVMMetrics(ctx, a, selection, isOps)
			slices.SortStableFunc(items, order)
			// The limit may hide the rows that say that the result is partial.
			isPartial := slices.ContainsFunc(items, func(m v1.VMMetrics) bool { return m.Status == v1.MetricsUnavailable })
			if isPartial && !hasWarned {
				a.Warn("the metrics of some VMs are temporarily unavailable, so the result is partial")
				if *watch {
					a.FlushWarnings()
				}
			}
			if hasWarned = isPartial; *limit > 0 {
				items = items[:min(len(items), *limit)]
			}
			return v1.Page[v1.VMMetrics]{Items: items}, err
		}
		if *watch {
			return command.WatchList(cmd.Context(), a, "vm", topListing(isOps), read)
		}
		page, err := read(cmd.Context())
		if err != nil {
			return a.About("vm", "", "list").Failed(err)
		}
		return command.ShowMany(a, topListing(isOps), page.Items)
	}
	return cmd
}

// runningVMMetrics reads all pages, and leaves out the VMs that are known not to run.
func runningVMMetrics(ctx context.Context, a *command.App, l client.ListVMs, isOps bool) ([]v1.VMMetrics, error) {
	type page = v1.Page[v1.VMMetrics]
	read := command.OfProject(a, func(p *client.Project, ctx context.Context) (page, error) { return p.ListVMMetrics(ctx, l, false) })
	if isOps {
		l.Project = a.Known.Project
		read = command.OfOps(a, func(o *client.Ops, ctx context.Context) (page, error) { return o.ListVMMetrics(ctx, l, false) })
	}
	items, err := command.Collect(client.All(func(token string) (page, error) {
		l.PageToken = token
		return read(ctx)
	}), 0)
	return slices.DeleteFunc(items, func(m v1.VMMetrics) bool { return m.Status == v1.MetricsNotRunning }), err
}
