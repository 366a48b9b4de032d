package sim

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// simPlain is a control without arguments and without a result.
func simPlain(
	a *command.App, name, short string, do func(*simctl.Client, context.Context) error, list ...command.ExampleLine,
) *cobra.Command {
	return &cobra.Command{Use: name, Short: short, Args: a.WantArgs(0, 0, ""), Example: command.Examples(list...),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return simControl(cmd.Context(), a, name, "", func(ctx context.Context, c *simctl.Client) error { return do(c, ctx) })
		}}
}

func simClear(a *command.App) *cobra.Command {
	return simPlain(a, "clear", "Clear all faults and bring the hosts and API back up", (*simctl.Client).Clear,
		command.Example("Clear all faults; blocked calls still need sim release", "sim clear"),
		command.Example("Print the result as JSON", "sim clear -o json"))
}

func simUp(a *command.App) *cobra.Command {
	return simPlain(a, "up", "Bring the hypervisor API back up", (*simctl.Client).Up, command.Example("End a simulated outage", "sim up"),
		command.Example("Print the result as JSON", "sim up -o json"))
}

func simExpire(a *command.App) *cobra.Command {
	return simPlain(a, "expire-sessions", "Expire all hypervisor sessions immediately", (*simctl.Client).ExpireSessions,
		command.Example("Force HCP to log in again", "sim expire-sessions"),
		command.Example("Print the result as JSON", "sim expire-sessions -o json"))
}

func simResetCounts(a *command.App) *cobra.Command {
	return simPlain(a, "reset-counts", "Reset all call counters", (*simctl.Client).ResetCounts,
		command.Example("Reset the counters before a measurement", "sim reset-counts"),
		command.Example("Print the result as JSON", "sim reset-counts -o json"))
}

func simDown(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "down", Short: "Take the hypervisor API down; its VMs keep running", Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("Simulate an outage", "sim down"),
			command.Example("Drop connections instead of returning 503", "sim down --cut")),
	}
	cutting := cmd.Flags().Bool("cut", false, "drop the connection of each call")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		mode := "refuse"
		if *cutting {
			mode = "cut"
		}
		return simControl(cmd.Context(), a, "down", mode, func(ctx context.Context, c *simctl.Client) error { return c.Down(ctx, mode) })
	}
	return cmd
}

func simHost(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "host NAME", Short: "Disconnect, reconnect, reboot, resize or add a host", Args: a.WantArgs(1, 1, "host"),
		Example: command.Examples(command.Example("Simulate an unreachable host", "sim host host-1 --down"),
			command.Example("Add a small host", "sim host host-9 --vcpus 2 --memory-mib 2048 --disk-gib 20")),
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
		if a.Given("maintenance") {
			r.Maintenance = maintenance
		}
		switch {
		case *down && *up:
			return failure.Usage("invalid_flag", "--down and --up are mutually exclusive")
		case *down || *up:
			r.Down = down
		}
		return simControl(cmd.Context(), a, "host", r.Name, func(ctx context.Context, c *simctl.Client) error { return c.Host(ctx, r) })
	}
	return cmd
}

func simBoot(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "boot DURATION", Short: "Set how long a VM takes to get an IP address after power-on", Args: a.WantArgs(1, 1, "duration"),
		Example: command.Examples(command.Example("Simulate a realistic boot time", "sim boot 20s"),
			command.Example("Boot instantly", "sim boot 0s")),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := parseDelay(args[0])
			if err != nil {
				return err
			}
			return simControl(cmd.Context(), a, "boot", d.String(), func(ctx context.Context, c *simctl.Client) error { return c.Boot(ctx, d) })
		},
	}
}

func simPassword(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "password", Short: "Set the hypervisor password from standard input (empty accepts any)", Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("Invalidate the credentials that HCP has stored", "sim password < new-password"),
			command.Example("Accept any password", "sim password < /dev/null")),
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		b, err := command.ReadLimited(a.IO.In, command.MaxToken, "password")
		if err != nil {
			return err
		}
		password := strings.TrimRight(string(b), "\r\n")
		return simControl(cmd.Context(), a, "password", "", func(ctx context.Context, c *simctl.Client) error {
			return c.Password(ctx, password)
		})
	}
	return cmd
}

func simOmit(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "omit VM", Short: "Omit a VM from the next listings to simulate a stale inventory", Args: a.WantArgs(1, 1, "VM ID or provider ID"),
		Example: command.Examples(command.Example("Omit a VM from the next listing", "sim omit 1042"),
			command.Example("Omit a VM from all listings until sim clear", "sim omit vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --count -1")),
		ValidArgsFunction: a.CompleteOne(simMachines(a)),
	}
	count := cmd.Flags().Int("count", 1, "number of listings to affect (-1 for all)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return simControl(cmd.Context(), a, "omit", args[0], func(ctx context.Context, c *simctl.Client) error {
			return c.Omit(ctx, args[0], *count)
		})
	}
	return cmd
}

func simRelease(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "release [OP]", Short: "Release blocked calls", Args: a.WantArgs(0, 1, "operation"),
		Example: command.Examples(command.Example("Release all blocked calls", "sim release"),
			command.Example("Release the calls of one operation", "sim release clone")),
		ValidArgsFunction: a.CompleteOne(opWords),
		RunE: func(cmd *cobra.Command, args []string) error {
			var op simapi.Op
			if len(args) == 1 {
				var err error
				if op, err = parseOp(args[0]); err != nil {
					return err
				}
			}
			c, err := simClient(a)
			if err != nil {
				return err
			}
			n, err := c.Release(cmd.Context(), op)
			if err != nil {
				return simFailed(a, err)
			}
			l := command.Listing[simapi.ReleaseAnswer]{Noun: "calls", Name: func(r simapi.ReleaseAnswer) string { return strconv.Itoa(r.Released) }}
			return command.ShowDetails(a, l, simapi.ReleaseAnswer{Released: n}, [][2]string{{"Released", strconv.Itoa(n)}})
		},
	}
}

func simOOB(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "oob VERB [VM]", Short: "Make an out-of-band change, as another administrator might",
		Args: a.WantArgs(1, 2, "verb and, for most verbs, a VM"),
		Long: "Change the hypervisor directly, bypassing HCP. VERB is create, delete, start, stop, unmark, set_cpu, add_disk, migrate, " +
			"io_error (pause the VM as after a failed write), enable_ha, host_stop (shut the VM down as its host does before a reboot), " +
			"panic (reboot it as after a kernel panic), recycle (delete the VM and give an unmanaged VM its " +
			"provider ID) or lose_image (takes --image instead of a VM). VM is an HCP VM ID or a provider ID. Prints the affected provider IDs.",
		Example: command.Examples(command.Example("Delete a VM directly on the hypervisor", "sim oob delete vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Create ten unmanaged VMs", "sim oob create --name stranger --count 10")),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
			if len(args) == 0 {
				return []string{"create", "delete", "start", "stop", "unmark", "set_cpu", "add_disk", "migrate", "recycle", "lose_image",
					"io_error", "enable_ha", "host_stop", "panic"}, cobra.ShellCompDirectiveNoFileComp
			}
			return a.Complete(cmd, simMachines(a), args, prefix)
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
		c, err := simClient(a)
		if err != nil {
			return err
		}
		ids, err := c.OOB(cmd.Context(), r)
		if err != nil {
			return simFailed(a, err)
		}
		l := command.Listing[simapi.OOBAnswer]{Noun: "VMs", Name: func(o simapi.OOBAnswer) string { return strings.Join(o.IDs, "\n") }}
		return command.ShowDetails(a, l, simapi.OOBAnswer{IDs: ids}, [][2]string{{"Provider IDs", strings.Join(ids, " ")}})
	}
	return cmd
}

var machineListing = command.Listing[simapi.ListedEntry]{
	Noun: "VMs", Name: func(m simapi.ListedEntry) string { return m.ID },
	Columns: []command.Column[simapi.ListedEntry]{
		{Head: "ID", Keep: true, Cell: func(_ *command.App, m simapi.ListedEntry) string { return m.ID }},
		{Head: "NAME", Cell: func(_ *command.App, m simapi.ListedEntry) string { return m.Name }},
		{Head: "POWER", State: true, Cell: func(_ *command.App, m simapi.ListedEntry) string { return m.Power }},
		{Head: "HOST", Cell: func(_ *command.App, m simapi.ListedEntry) string { return m.Host }},
		{Head: "MARKER", Keep: true, Cell: func(_ *command.App, m simapi.ListedEntry) string { return m.Marker }},
		{Head: "ADDRESS", IsWide: true, Cell: func(_ *command.App, m simapi.ListedEntry) string { return strings.Join(m.Addresses, ",") }},
		{Head: "LOCK", IsWide: true, Cell: func(_ *command.App, m simapi.ListedEntry) string {
			if m.Lock == nil {
				return ""
			}
			return string(m.Lock.Op)
		}},
	},
}

func simMachines(a *command.App) command.WordsFunc {
	return func(ctx context.Context, _ string) ([]string, error) {
		c, err := simClient(a)
		if err != nil {
			return nil, err
		}
		all, err := c.List(ctx)
		return command.WordsOf(all.Machines, err, func(m simapi.ListedEntry) (string, string) { return m.ID, m.Name + " " + m.Power })
	}
}

func simList(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the actual VMs on the simulated hypervisor", Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("List VMs regardless of active faults", "sim list"),
			command.Example("Include volumes", "sim list -o json")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := simClient(a)
			if err != nil {
				return err
			}
			all, err := c.List(cmd.Context())
			if err != nil {
				return simFailed(a, err)
			}
			if a.IsDocument() {
				return a.PrintDocument(all)
			}
			return command.ShowMany(a, machineListing, all.Machines)
		},
	}
}

type countRow struct {
	Op simapi.Op `json:"op"`
	simapi.Count
}

var countListing = command.Listing[countRow]{
	Noun: "calls", Name: func(c countRow) string { return string(c.Op) },
	Columns: []command.Column[countRow]{
		{Head: "OP", Keep: true, Cell: func(_ *command.App, c countRow) string { return string(c.Op) }},
		{Head: "CALLS", Right: true, Cell: func(_ *command.App, c countRow) string { return strconv.FormatInt(c.Calls, 10) }},
		{Head: "EFFECTS", Right: true, Cell: func(_ *command.App, c countRow) string { return strconv.FormatInt(c.Effects, 10) }},
	},
}

func simCount(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "count [OP]", Short: "Show call and effect counts for each operation", Args: a.WantArgs(0, 1, "operation"),
		Example: command.Examples(command.Example("Show the counts of all operations", "sim count"),
			command.Example("Count power-on calls", "sim count power_on -o json")),
		ValidArgsFunction: a.CompleteOne(opWords),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := simClient(a)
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
					return simFailed(a, err)
				}
				return command.ShowOne(a, countListing, countRow{op, n})
			}
			all, err := c.Counts(cmd.Context())
			if err != nil {
				return simFailed(a, err)
			}
			var rows []countRow
			for _, op := range slices.Sorted(maps.Keys(all.Ops)) {
				rows = append(rows, countRow{op, all.Ops[op]})
			}
			return command.ShowMany(a, countListing, rows)
		},
	}
}

func simSessions(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "sessions", Short: "Show the number of open sessions and logins", Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("Check whether HCP reuses its session", "sim sessions"),
			command.Example("Print the result as JSON", "sim sessions -o json")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := simClient(a)
			if err != nil {
				return err
			}
			s, err := c.Sessions(cmd.Context())
			if err != nil {
				return simFailed(a, err)
			}
			l := command.Listing[simapi.SessionsAnswer]{Noun: "sessions", Name: func(s simapi.SessionsAnswer) string {
				return strconv.Itoa(s.Sessions)
			}}
			return command.ShowDetails(a, l, s, [][2]string{{"Sessions", strconv.Itoa(s.Sessions)}, {"Logins", strconv.FormatInt(s.Logins, 10)}})
		},
	}
}
