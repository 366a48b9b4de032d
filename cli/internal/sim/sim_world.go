package cli

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
)

// simPlain is a control without arguments and without a result.
func (a *app) simPlain(name, short string, do func(*simctl.Client, context.Context) error, list ...example) *cobra.Command {
	return &cobra.Command{Use: name, Short: short, Args: a.wantArgs(0, 0, ""), Example: examples(list...),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.simControl(cmd.Context(), name, "", func(ctx context.Context, c *simctl.Client) error { return do(c, ctx) })
		}}
}

func (a *app) simClear() *cobra.Command {
	return a.simPlain("clear", "Clear all faults and bring the hosts and API back up", (*simctl.Client).Clear,
		example{"Clear all faults; blocked calls still need sim release", "sim clear"}, example{"Print the result as JSON", "sim clear -o json"})
}

func (a *app) simUp() *cobra.Command {
	return a.simPlain("up", "Bring the hypervisor API back up", (*simctl.Client).Up, example{"End a simulated outage", "sim up"}, example{"Print the result as JSON", "sim up -o json"})
}

func (a *app) simExpire() *cobra.Command {
	return a.simPlain("expire-sessions", "Expire all hypervisor sessions immediately", (*simctl.Client).ExpireSessions,
		example{"Force HCP to log in again", "sim expire-sessions"}, example{"Print the result as JSON", "sim expire-sessions -o json"})
}

func (a *app) simResetCounts() *cobra.Command {
	return a.simPlain("reset-counts", "Reset all call counters", (*simctl.Client).ResetCounts,
		example{"Reset the counters before a measurement", "sim reset-counts"}, example{"Print the result as JSON", "sim reset-counts -o json"})
}

func (a *app) simDown() *cobra.Command {
	cmd := &cobra.Command{
		Use: "down", Short: "Take the hypervisor API down; its VMs keep running", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"Simulate an outage", "sim down"}, example{"Drop connections instead of returning 503", "sim down --cut"}),
	}
	cutting := cmd.Flags().Bool("cut", false, "drop the connection of each call")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		mode := "refuse"
		if *cutting {
			mode = "cut"
		}
		return a.simControl(cmd.Context(), "down", mode, func(ctx context.Context, c *simctl.Client) error { return c.Down(ctx, mode) })
	}
	return cmd
}

func (a *app) simHost() *cobra.Command {
	cmd := &cobra.Command{
		Use: "host NAME", Short: "Disconnect, reconnect, reboot, resize or add a host", Args: a.wantArgs(1, 1, "host"),
		Example:           examples(example{"Simulate an unreachable host", "sim host host-1 --down"}, example{"Add a small host", "sim host host-9 --vcpus 2 --memory-mib 2048 --disk-gib 20"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	var r simapi.HostRequest
	down := cmd.Flags().Bool("down", false, "disconnect the host")
	up := cmd.Flags().Bool("up", false, "reconnect the host")
	cmd.Flags().BoolVar(&r.Reboot, "reboot", false, "reboot the host, which stops its VMs")
	maintenance := cmd.Flags().Bool("maintenance", false, "enter maintenance mode, or leave it with --maintenance=false")
	cmd.Flags().Int64Var(&r.VCPUs, "vcpus", 0, "number of vCPUs")
	cmd.Flags().Int64Var(&r.MemoryMiB, "memory-mib", 0, "memory in MiB")
	cmd.Flags().Int64Var(&r.DiskGiB, "disk-gib", 0, "disk size in GiB")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		r.Name = args[0]
		if a.given("maintenance") {
			r.Maintenance = maintenance
		}
		switch {
		case *down && *up:
			return usage("invalid_flag", "--down and --up are mutually exclusive")
		case *down || *up:
			r.Down = down
		}
		return a.simControl(cmd.Context(), "host", r.Name, func(ctx context.Context, c *simctl.Client) error { return c.Host(ctx, r) })
	}
	return cmd
}

func (a *app) simBoot() *cobra.Command {
	return &cobra.Command{
		Use: "boot DURATION", Short: "Set how long a VM takes to get an IP address after power-on", Args: a.wantArgs(1, 1, "duration"),
		Example:           examples(example{"Simulate a realistic boot time", "sim boot 20s"}, example{"Boot instantly", "sim boot 0s"}),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := parseDelay(args[0])
			if err != nil {
				return err
			}
			return a.simControl(cmd.Context(), "boot", d.String(), func(ctx context.Context, c *simctl.Client) error { return c.Boot(ctx, d) })
		},
	}
}

func (a *app) simPassword() *cobra.Command {
	cmd := &cobra.Command{
		Use: "password", Short: "Set the hypervisor password from standard input (empty accepts any)", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"Invalidate the credentials that HCP has stored", "sim password < new-password"}, example{"Accept any password", "sim password < /dev/null"}),
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		b, err := readLimited(a.io.In, maxToken, "password")
		if err != nil {
			return err
		}
		password := strings.TrimRight(string(b), "\r\n")
		return a.simControl(cmd.Context(), "password", "", func(ctx context.Context, c *simctl.Client) error { return c.Password(ctx, password) })
	}
	return cmd
}

func (a *app) simOmit() *cobra.Command {
	cmd := &cobra.Command{
		Use: "omit VM", Short: "Omit a VM from the next listings to simulate a stale inventory", Args: a.wantArgs(1, 1, "VM ID or provider ID"),
		Example:           examples(example{"Omit a VM from the next listing", "sim omit 1042"}, example{"Omit a VM from all listings until sim clear", "sim omit vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --count -1"}),
		ValidArgsFunction: a.completeOne(a.simMachines),
	}
	count := cmd.Flags().Int("count", 1, "number of listings to affect (-1 for all)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.simControl(cmd.Context(), "omit", args[0], func(ctx context.Context, c *simctl.Client) error { return c.Omit(ctx, args[0], *count) })
	}
	return cmd
}

func (a *app) simRelease() *cobra.Command {
	return &cobra.Command{
		Use: "release [OP]", Short: "Release blocked calls", Args: a.wantArgs(0, 1, "operation"),
		Example:           examples(example{"Release all blocked calls", "sim release"}, example{"Release the calls of one operation", "sim release clone"}),
		ValidArgsFunction: a.completeOne(opWords),
		RunE: func(cmd *cobra.Command, args []string) error {
			var op simapi.Op
			if len(args) == 1 {
				var err error
				if op, err = parseOp(args[0]); err != nil {
					return err
				}
			}
			c, err := a.simClient()
			if err != nil {
				return err
			}
			n, err := c.Release(cmd.Context(), op)
			if err != nil {
				return a.simFailed(err)
			}
			l := listing[simapi.ReleaseAnswer]{noun: "calls", name: func(r simapi.ReleaseAnswer) string { return strconv.Itoa(r.Released) }}
			return showDetails(a, l, simapi.ReleaseAnswer{Released: n}, [][2]string{{"Released", strconv.Itoa(n)}})
		},
	}
}

func (a *app) simOOB() *cobra.Command {
	cmd := &cobra.Command{
		Use: "oob VERB [VM]", Short: "Make an out-of-band change, as another administrator might", Args: a.wantArgs(1, 2, "verb and, for most verbs, a VM"),
		Long: "Change the hypervisor directly, bypassing HCP. VERB is create, delete, start, stop, unmark, set_cpu, add_disk, migrate, " +
			"io_error (pause the VM as after a failed write), enable_ha, host_stop (shut the VM down as its host does before a reboot), " +
			"recycle (delete the VM and give an unmanaged VM its " +
			"provider ID) or lose_image (takes --image instead of a VM). VM is an HCP VM ID or a provider ID. Prints the affected provider IDs.",
		Example: examples(example{"Delete a VM directly on the hypervisor", "sim oob delete vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Create ten unmanaged VMs", "sim oob create --name stranger --count 10"}),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
			if len(args) == 0 {
				return []string{"create", "delete", "start", "stop", "unmark", "set_cpu", "add_disk", "migrate", "recycle", "lose_image",
					"io_error", "enable_ha", "host_stop"}, cobra.ShellCompDirectiveNoFileComp
			}
			return a.complete(cmd, a.simMachines, args, prefix)
		},
	}
	var r simapi.OOBRequest
	f := cmd.Flags()
	f.StringVar(&r.Name, "name", "", "create: VM name")
	f.StringVar(&r.ID, "id", "", "create: provider ID")
	f.StringVar(&r.Marker, "marker", "", "create: VM ID to write in the ownership marker")
	f.StringVar(&r.Installation, "installation", "", "create: installation ID to write beside the marker")
	f.StringVar(&r.Image, "image", "", "create, lose_image: image")
	f.StringVar(&r.Power, "power", "", "create: running or stopped")
	f.StringVar(&r.Host, "host", "", "migrate, create: host")
	f.IntVar(&r.VCPUs, "vcpus", 0, "set_cpu, create: number of vCPUs")
	f.IntVar(&r.MemoryMiB, "memory-mib", 0, "create: memory in MiB")
	f.IntVar(&r.DiskGiB, "disk-gib", 0, "create: disk size in GiB")
	f.IntVar(&r.GiB, "gib", 0, "add_disk: size in GiB")
	f.IntVar(&r.N, "count", 0, "create: number of VMs")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		r.Verb = strings.ReplaceAll(args[0], "-", "_")
		if len(args) == 2 {
			r.VM = args[1]
		}
		c, err := a.simClient()
		if err != nil {
			return err
		}
		ids, err := c.OOB(cmd.Context(), r)
		if err != nil {
			return a.simFailed(err)
		}
		l := listing[simapi.OOBAnswer]{noun: "VMs", name: func(o simapi.OOBAnswer) string { return strings.Join(o.IDs, "\n") }}
		return showDetails(a, l, simapi.OOBAnswer{IDs: ids}, [][2]string{{"Provider IDs", strings.Join(ids, " ")}})
	}
	return cmd
}

var machineListing = listing[simapi.ListedEntry]{
	noun: "VMs", name: func(m simapi.ListedEntry) string { return m.ID },
	columns: []column[simapi.ListedEntry]{
		{head: "ID", keep: true, cell: func(_ *app, m simapi.ListedEntry) string { return m.ID }},
		{head: "NAME", cell: func(_ *app, m simapi.ListedEntry) string { return m.Name }},
		{head: "POWER", state: true, cell: func(_ *app, m simapi.ListedEntry) string { return m.Power }},
		{head: "HOST", cell: func(_ *app, m simapi.ListedEntry) string { return m.Host }},
		{head: "MARKER", keep: true, cell: func(_ *app, m simapi.ListedEntry) string { return m.Marker }},
		{head: "ADDRESS", isWide: true, cell: func(_ *app, m simapi.ListedEntry) string { return strings.Join(m.Addresses, ",") }},
		{head: "LOCK", isWide: true, cell: func(_ *app, m simapi.ListedEntry) string {
			if m.Lock == nil {
				return ""
			}
			return string(m.Lock.Op)
		}},
	},
}

func (a *app) simMachines(ctx context.Context, _ string) ([]string, error) {
	c, err := a.simClient()
	if err != nil {
		return nil, err
	}
	all, err := c.List(ctx)
	return wordsOf(all.Machines, err, func(m simapi.ListedEntry) (string, string) { return m.ID, m.Name + " " + m.Power })
}

func (a *app) simList() *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the actual VMs on the simulated hypervisor", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"List VMs regardless of active faults", "sim list"}, example{"Include volumes", "sim list -o json"}),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.simClient()
			if err != nil {
				return err
			}
			all, err := c.List(cmd.Context())
			if err != nil {
				return a.simFailed(err)
			}
			if a.isDocument() {
				return a.printDocument(all)
			}
			return showMany(a, machineListing, all.Machines)
		},
	}
}

type countRow struct {
	Op simapi.Op `json:"op"`
	simapi.Count
}

var countListing = listing[countRow]{
	noun: "calls", name: func(c countRow) string { return string(c.Op) },
	columns: []column[countRow]{
		{head: "OP", keep: true, cell: func(_ *app, c countRow) string { return string(c.Op) }},
		{head: "CALLS", right: true, cell: func(_ *app, c countRow) string { return strconv.FormatInt(c.Calls, 10) }},
		{head: "EFFECTS", right: true, cell: func(_ *app, c countRow) string { return strconv.FormatInt(c.Effects, 10) }},
	},
}

func (a *app) simCount() *cobra.Command {
	return &cobra.Command{
		Use: "count [OP]", Short: "Show call and effect counts for each operation", Args: a.wantArgs(0, 1, "operation"),
		Example:           examples(example{"Show the counts of all operations", "sim count"}, example{"Count power-on calls", "sim count power_on -o json"}),
		ValidArgsFunction: a.completeOne(opWords),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.simClient()
			if err != nil {
				return err
			}
			if len(args) == 1 {
				op, err := parseOp(args[0])
				if err != nil {
					return err
				}
				n, err := c.Count(cmd.Context(), op)
				if err != nil {
					return a.simFailed(err)
				}
				return showOne(a, countListing, countRow{op, n})
			}
			all, err := c.Counts(cmd.Context())
			if err != nil {
				return a.simFailed(err)
			}
			var rows []countRow
			for _, op := range slices.Sorted(maps.Keys(all.Ops)) {
				rows = append(rows, countRow{op, all.Ops[op]})
			}
			return showMany(a, countListing, rows)
		},
	}
}

func (a *app) simSessions() *cobra.Command {
	return &cobra.Command{
		Use: "sessions", Short: "Show the number of open sessions and logins", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"Check whether HCP reuses its session", "sim sessions"}, example{"Print the result as JSON", "sim sessions -o json"}),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.simClient()
			if err != nil {
				return err
			}
			s, err := c.Sessions(cmd.Context())
			if err != nil {
				return a.simFailed(err)
			}
			l := listing[simapi.SessionsAnswer]{noun: "sessions", name: func(s simapi.SessionsAnswer) string { return strconv.Itoa(s.Sessions) }}
			return showDetails(a, l, s, [][2]string{{"Sessions", strconv.Itoa(s.Sessions)}, {"Logins", strconv.FormatInt(s.Logins, 10)}})
		},
	}
}
