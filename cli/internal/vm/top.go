package cli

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
)

// sampleListing has fixed units, so that columns can be compared at a glance and CSV has plain numbers.
func sampleListing() listing[v1.VMSample] {
	number := func(head string, unit float64, decimals int, value func(v1.VMSample) *float64) column[v1.VMSample] {
		return column[v1.VMSample]{head: head, right: true, keep: true, cell: func(_ *app, s v1.VMSample) string {
			if v := value(s); v != nil {
				return strconv.FormatFloat(*v/unit, 'f', decimals, 64)
			}
			return ""
		}}
	}
	return listing[v1.VMSample]{noun: "samples", name: func(s v1.VMSample) string { return s.Time.Format(time.RFC3339) }, columns: []column[v1.VMSample]{
		number("CPU%", 1, 1, func(s v1.VMSample) *float64 { return s.CPUPercent }),
		number("MEM MIB", 1<<20, 0, func(s v1.VMSample) *float64 { return s.MemoryBytes }),
		number("READ KIB/S", 1<<10, 0, func(s v1.VMSample) *float64 { return s.DiskReadBytesPerSecond }),
		number("WRITE KIB/S", 1<<10, 0, func(s v1.VMSample) *float64 { return s.DiskWrittenBytesPerSecond }),
		number("RX KIB/S", 1<<10, 0, func(s v1.VMSample) *float64 { return s.NetworkReceivedBytesPerSecond }),
		number("TX KIB/S", 1<<10, 0, func(s v1.VMSample) *float64 { return s.NetworkSentBytesPerSecond }),
		{head: "AGE", right: true, cell: func(a *app, s v1.VMSample) string { return a.when(s.Time) }},
	}}
}

func currentSample(m v1.VMMetrics) v1.VMSample { return *cmp.Or(m.Current, &v1.VMSample{}) }

func topListing(isOps bool) listing[v1.VMMetrics] {
	type col = column[v1.VMMetrics]
	l := mapListing(sampleListing(), currentSample)
	l.noun, l.name = "running VMs", func(m v1.VMMetrics) string { return m.Name }
	l.columns[len(l.columns)-1].isWide = true
	first := []col{{head: "NAME", cell: func(_ *app, m v1.VMMetrics) string { return m.Name }}}
	if isOps { // A name is unique only in its project.
		l.name = func(m v1.VMMetrics) string { return string(m.ID) }
		first = append(first, col{head: "PROJECT", cell: func(a *app, m v1.VMMetrics) string { return a.nameOf(string(m.Project)) }})
	}
	l.columns = slices.Concat(first, l.columns, []col{
		{head: "STATUS", keep: true, cell: func(_ *app, m v1.VMMetrics) string { return string(m.Status) }},
		{head: "ZONE", isWide: true, cell: func(_ *app, m v1.VMMetrics) string { return m.Zone }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, m v1.VMMetrics) string { return string(m.ID) }}})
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
		return nil, usage("invalid_flag", "--sort must be cpu, memory, disk, network or name, not %q", key)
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

func (a *app) topCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "top", Short: "Show the CPU, memory, disk and network usage of running VMs", Args: a.wantArgs(0, 0, ""),
		Long: "Show the latest usage of a project's running VMs, busiest first. CPU is a percentage of the VM's vCPUs. " +
			"With an operator token, show the VMs in all projects, or in the one given by --project.",
		Example: examples(
			example{"Show the ten VMs with the highest CPU usage", "top --limit 10"},
			example{"Follow the network traffic of VMs that have a label", "top --sort network -l tier=web --watch"}),
	}
	sort := cmd.Flags().String("sort", "cpu", "sort by cpu, memory, disk or network, highest first, or by name")
	limit := cmd.Flags().Int("limit", 0, "maximum number of results (0 for no limit)")
	labels := cmd.Flags().StringArrayP("label", "l", nil, "filter by label, as key=value (repeatable)")
	zone := cmd.Flags().String("zone", "", "filter by zone")
	watch := watchFlag(cmd)
	a.completeFlag(cmd, "zone", a.zoneNames)
	a.completeFlag(cmd, "sort", func(context.Context, string) ([]string, error) {
		return []string{"cpu", "memory", "disk", "network", "name"}, nil
	})
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *limit < 0 {
			return usage("invalid_flag", "--limit must be 0 (no limit) or greater")
		}
		order, err := topOrder(*sort)
		if err != nil {
			return err
		}
		selection := client.ListVMs{Zone: *zone, PageSize: maxPage}
		if selection.Labels, err = parseSelector("label", *labels); err != nil {
			return err
		}
		isOps, err := a.isOps()
		if err != nil {
			return err
		}
		var hasWarned bool
		read := func(ctx context.Context) (v1.Page[v1.VMMetrics], error) {
			items, err := a.runningVMMetrics(ctx, selection, isOps)
			slices.SortStableFunc(items, order)
			// The limit may hide the rows that say that the result is partial.
			isPartial := slices.ContainsFunc(items, func(m v1.VMMetrics) bool { return m.Status == v1.MetricsUnavailable })
			if isPartial && !hasWarned {
				a.warn("the metrics of some VMs are temporarily unavailable, so the result is partial")
				if *watch {
					a.flushWarnings()
				}
			}
			if hasWarned = isPartial; *limit > 0 {
				items = items[:min(len(items), *limit)]
			}
			return v1.Page[v1.VMMetrics]{Items: items}, err
		}
		if *watch {
			return watchList(cmd.Context(), a, "vm", topListing(isOps), read)
		}
		page, err := read(cmd.Context())
		if err != nil {
			return a.about("vm", "", "list").failed(err)
		}
		return showMany(a, topListing(isOps), page.Items)
	}
	return cmd
}

// runningVMMetrics reads all pages, and leaves out the VMs that are known not to run.
func (a *app) runningVMMetrics(ctx context.Context, l client.ListVMs, isOps bool) ([]v1.VMMetrics, error) {
	type page = v1.Page[v1.VMMetrics]
	read := ofProject(a, func(p *client.Project, ctx context.Context) (page, error) { return p.ListVMMetrics(ctx, l, false) })
	if isOps {
		l.Project = a.known.project
		read = ofOps(a, func(o *client.Ops, ctx context.Context) (page, error) { return o.ListVMMetrics(ctx, l, false) })
	}
	items, err := collect(client.All(func(token string) (page, error) {
		l.PageToken = token
		return read(ctx)
	}), 0)
	return slices.DeleteFunc(items, func(m v1.VMMetrics) bool { return m.Status == v1.MetricsNotRunning }), err
}

func (a *app) vmMetrics() *cobra.Command {
	return &cobra.Command{
		Use: "metrics VM", Short: "Show a VM's recent CPU, memory, disk and network usage", Args: a.wantArgs(1, 1, "VM"),
		Example:           examples(example{"List the recent samples, oldest first", "vm metrics web-1"}, example{"Export them as CSV", "vm metrics web-1 -o csv"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			m, err := a.getVMMetrics(cmd.Context(), args[0])
			if err != nil {
				return a.about("vm", args[0], "get").failed(err)
			}
			if a.isDocument() {
				return a.printDocument(m)
			}
			if m.Status != v1.MetricsCurrent {
				a.note("The VM has no current sample (%s).", m.Status)
			}
			return showMany(a, sampleListing(), m.History)
		},
	}
}

func (a *app) getVMMetrics(ctx context.Context, name string) (none v1.VMMetrics, err error) {
	isOps, err := a.isOps()
	if err != nil {
		return none, err
	}
	if !isOps {
		p, err := a.projectFor(name)
		if err != nil {
			return none, err
		}
		return p.VMMetrics(ctx, name)
	}
	o, err := a.ops()
	if err != nil {
		return none, err
	}
	id, err := a.opsVM(ctx, o, name)
	if err != nil {
		return none, err
	}
	return o.VMMetrics(ctx, id)
}
