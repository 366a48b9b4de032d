package vm

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cli/internal/apply"
	"github.com/lotuscloud/hcp/cli/internal/cluster"
	"github.com/lotuscloud/hcp/cli/internal/console"
	"github.com/lotuscloud/hcp/cli/internal/event"
	"github.com/lotuscloud/hcp/cli/internal/image"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func Commands(a *command.App) *cobra.Command {
	verbs := []*cobra.Command{
		vmCreate(a), vmClone(a), vmRebuild(a), vmList(a), vmGet(a), vmDescribe(a), vmUpdate(a), apply.VMEditCommand(a), vmDelete(a), vmRestore(a),
		vmRestoreInPlace(a),
		isoCommands(a), image.VMCaptureCommand(a),
		vmHA(a),
		vmStart(a), vmStop(a), vmReboot(a), console.VMCommand(a), vmSSH(a), vmLogs(a), nicCommands(a), vmPause(a), vmSuspend(a), vmResume(a),
		vmResize(a), vmMigrate(a), snapshotCommands(a), vmRecover(a), vmRefresh(a), vmWait(a), vmExplain(a), vmHistory(a), vmMetrics(a),
		vmMove(a), vmUnmanage(a),
	}
	for _, s := range a.Services {
		if s.VMCommands != nil {
			verbs = append(verbs, s.VMCommands(a)...)
		}
	}
	return a.Group("vm", "Manage virtual machines", verbs...)
}

// opsVMListing adds what only operators see.
var opsVMListing = func() command.Listing[v1.OpsVM] {
	l := command.MapListing(command.VMListing, func(v v1.OpsVM) hcp.VMView { return v.VMView })
	at := slices.IndexFunc(l.Columns, func(c command.Column[v1.OpsVM]) bool { return c.IsWide })
	l.Columns = slices.Insert(l.Columns, at,
		command.Column[v1.OpsVM]{Head: "PROJECT", Cell: func(a *command.App, v v1.OpsVM) string {
			if v.Service != nil && a.IsForPeople() { // Its own project is hidden, and has no name.
				return a.NameOf(string(v.Service.Project))
			}
			return a.NameOf(string(v.Project))
		}},
		command.Column[v1.OpsVM]{Head: "PROVIDER NAME", IsWide: true, Keep: true, Cell: func(_ *command.App, v v1.OpsVM) string {
			return v.ProviderName
		}},
		command.Column[v1.OpsVM]{Head: "HOST", IsWide: true, Cell: func(_ *command.App, v v1.OpsVM) string { return v.Host }},
		command.Column[v1.OpsVM]{Head: "CLUSTER", IsWide: true, Cell: func(a *command.App, v v1.OpsVM) string {
			return a.NameOf(string(v.Cluster))
		}})
	// A name is a project's: operators paste the id.
	l.Columns[0] = command.Column[v1.OpsVM]{Head: "ID", Keep: true, Cell: func(_ *command.App, v v1.OpsVM) string { return string(v.ID) }}
	l.Columns = slices.Insert(l.Columns, 1, command.Column[v1.OpsVM]{Head: "NAME", Cell: func(_ *command.App, v v1.OpsVM) string {
		return v.Name
	}})
	l.Columns = slices.DeleteFunc(l.Columns, func(c command.Column[v1.OpsVM]) bool { return c.IsWide && c.Head == "ID" })
	l.Name = func(v v1.OpsVM) string { return string(v.ID) }
	return l
}()

func vmList(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List VMs, newest first", Args: a.WantArgs(0, 0, ""),
		Long: "List the VMs in a project, newest first. With an operator token, list the VMs in all projects, or in the one given by --project.",
		Example: command.Examples(
			command.Example("List all VMs in the project", "vm list"),
			command.Example("List running VMs in one zone that have a label", "vm list --state running --zone local -l tier=web"),
			command.Example("List the ten newest VMs that are large or have no tier label",
				"vm list --filter 'vcpus >= 8 OR NOT labels:tier' --limit 10"),
			command.Example("Start all stopped VMs", "vm list --state stopped -o name | xargs -d '\\n' hcpctl vm start")),
	}
	f := &listVMFlags{search: a.AddSearchFlags(cmd, "name", "created_at")}
	cmd.Flags().StringVar(&f.state, "state", "", "filter by state")
	cmd.Flags().StringVar(&f.zone, "zone", "", "filter by zone")
	cmd.Flags().StringVar(&f.name, "name", "", "filter by exact name")
	cmd.Flags().StringVar(&f.cluster, "cluster", "", "filter by cluster (operators)")
	cmd.Flags().StringVar(&f.host, "host", "", "filter by the host that has the VM now (operators)")
	cmd.Flags().StringArrayVarP(&f.labels, "label", "l", nil, "filter by label, as key=value (repeatable)")
	cmd.Flags().IntVar(&f.limit, "limit", 0, "maximum number of results (0 for no limit)")
	cmd.Flags().BoolVar(&f.deleted, "deleted", false, "include deleted VMs; -o wide shows their IDs")
	cmd.Flags().BoolVarP(&f.watch, "watch", "w", false, "after listing, watch for changes")
	a.CompleteFlag(cmd, "state", command.StateWords)
	a.CompleteFlag(cmd, "zone", a.ZoneNames)
	a.CompleteFlag(cmd, "cluster", a.ClusterNames)
	a.CompleteFlag(cmd, "host", cluster.HostNames(a))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		selection, err := f.selection(a)
		if err != nil {
			return err
		}
		isOps, err := a.IsOps()
		switch {
		case err != nil:
			return err
		case !isOps && f.cluster+f.host != "":
			return failure.Usage("wrong_scope", "--cluster and --host require an operator token")
		case f.watch:
			return event.WatchVMs(cmd.Context(), a, selection, f.limit)
		case isOps:
			return listOpsVMs(cmd.Context(), a, selection, f.limit)
		}
		p, err := a.Project()
		if err != nil {
			return err
		}
		items, err := command.Collect(p.AllVMs(cmd.Context(), selection), f.limit)
		if err != nil {
			return a.About("vm", "", "list").Failed(err)
		}
		return command.ShowMany(a, command.VMListing, items)
	}
	return cmd
}

type listVMFlags struct {
	state, zone, name string
	cluster, host     string
	labels            []string
	limit             int
	deleted, watch    bool
	search            *command.SearchFlags
}

func (f *listVMFlags) selection(a *command.App) (client.ListVMs, error) {
	labels, err := command.ParseSelector("label", f.labels)
	if err != nil {
		return client.ListVMs{}, err
	}
	if f.state != "" && !slices.Contains(hcp.States(), hcp.State(f.state)) {
		return client.ListVMs{}, unknownState(f.state)
	}
	if f.limit < 0 {
		return client.ListVMs{}, failure.Usage("invalid_flag", "--limit must be 0 (no limit) or greater")
	}
	order, err := f.search.Order(a, f.limit)
	return client.ListVMs{Name: f.name, State: hcp.State(f.state), Zone: f.zone, Cluster: f.cluster, Host: f.host, Labels: labels,
		Deleted: f.deleted, Filter: f.search.Filter, OrderBy: order, PageSize: command.PageSize(f.limit)}, err
}

func unknownState(word string) *failure.Error {
	states := strings.Split(display.JoinWords(hcp.States()), ", ")
	f := failure.Usage("unknown_state", "unknown state %q", word)
	if near := command.SuggestWord(word, states); near != "" {
		f.Message += "; did you mean " + near + "?"
	}
	return f
}

func listOpsVMs(ctx context.Context, a *command.App, selection client.ListVMs, limit int) error {
	o, err := a.Ops()
	if err != nil {
		return err
	}
	selection.Project = a.Known.Project
	if selection.Host != "" {
		h, err := cluster.FindHost(ctx, a, o, selection.Cluster, selection.Host)
		if err != nil {
			return a.About("host", selection.Host, "").Failed(err)
		}
		selection.Cluster = string(h.Cluster)
	}
	items, err := command.Collect(o.AllVMs(ctx, selection), limit)
	if err != nil {
		return a.About("vm", "", "list").Failed(err)
	}
	return command.ShowMany(a, opsVMListingFor(items), items)
}

func vmGet(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "get VM...", Short: "Show VMs, one line each", Args: a.WantArgs(1, -1, "VM"),
		Example: command.Examples(command.Example("Look up by name", "vm get web-1"),
			command.Example("Print the full records of two VMs", "vm get web-1 web-2 -o json")),
		ValidArgsFunction: a.CompleteMany(a.VMNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			isOps, err := a.IsOps()
			switch {
			case err != nil:
				return err
			case isOps:
				items, err := command.ForEach(cmd.Context(), a, command.Unique(args), getOpsVM(a))
				return command.ShowPartial(a, opsVMListingFor(items), items, len(args), err)
			}
			if _, err := a.ProjectFor(args[0]); err != nil {
				return err
			}
			items, err := command.ForEach(cmd.Context(), a, command.Unique(args), a.GetVM)
			return command.ShowPartial(a, command.VMListing, items, len(args), err)
		},
	}
}

func getOpsVM(a *command.App) func(ctx context.Context, name string) (v1.OpsVM, error) {
	return func(ctx context.Context, name string) (v1.OpsVM, error) {
		o, err := a.Ops()
		if err != nil {
			return v1.OpsVM{}, err
		}
		id, err := a.OpsVM(ctx, o, name)
		if err != nil {
			return v1.OpsVM{}, err
		}
		v, err := o.GetVM(ctx, id)
		if err != nil {
			return v, a.About("vm", name, "get").Failed(err)
		}
		return v, nil
	}
}

func vmDescribe(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "describe VM", Aliases: []string{"show"}, Short: "Show the details of a VM", Args: a.WantArgs(1, 1, "VM"),
		Example: command.Examples(command.Example("Show details, including the last job and its error", "vm describe web-1"),
			command.Example("Print the result as YAML", "vm describe web-1 -o yaml")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			isOps, err := a.IsOps()
			switch {
			case err != nil:
				return err
			case isOps:
				v, err := getOpsVM(a)(cmd.Context(), args[0])
				if err != nil {
					return err
				}
				return command.ShowDetails(a, opsVMListing, v, append(vmDetails(a, v.VMView), opsVMDetails(a, v)...))
			}
			v, err := a.GetVM(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return command.ShowDetails(a, command.VMListing, v, vmDetails(a, v))
		},
	}
}

func opsVMDetails(a *command.App, v v1.OpsVM) [][2]string {
	d := [][2]string{
		{"Org", a.NameAndID(string(v.Org))},
		{"Cluster", a.NameAndID(string(v.Cluster))},
		{"Service", serviceText(v.Service)},
		{"Pool", v.Pool},
		{"Provider name", v.ProviderName},
	}
	if v.ProviderRef != nil {
		d = append(d, [2]string{"Provider ID", v.ProviderRef.ID}, [2]string{"Host", v.Host})
	}
	if v.HA {
		d = append(d, [2]string{"High availability", "on"})
	}
	return append(d, moveDetails(a, v.Move)...)
}
