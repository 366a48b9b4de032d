package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"

	"github.com/lotuscloud/hcp/api/client"
)

func (a *app) vmCommands() *cobra.Command {
	return a.group("vm", "Manage virtual machines",
		a.vmCreate(), a.vmClone(), a.vmRebuild(), a.vmList(), a.vmGet(), a.vmDescribe(), a.vmUpdate(), a.vmEdit(), a.vmDelete(), a.vmRestore(),
		a.vmRestoreInPlace(),
		a.isoCommands(), a.vmCapture(),
		a.vmHA(),
		a.vmStart(), a.vmStop(), a.vmReboot(), a.vmConsole(), a.vmSSH(), a.vmLogs(), a.nicCommands(), a.vmSecurityGroups(), a.vmPause(), a.vmSuspend(), a.vmResume(), a.vmResize(), a.vmMigrate(), a.snapshotCommands(), a.vmRecover(), a.vmRefresh(), a.vmWait(), a.vmExplain(), a.vmHistory(), a.vmMetrics(), a.vmMove(), a.vmUnmanage())
}

// opsVMListing adds what only operators see.
var opsVMListing = func() listing[v1.OpsVM] {
	l := mapListing(vmListing, func(v v1.OpsVM) hcp.VMView { return v.VMView })
	at := slices.IndexFunc(l.columns, func(c column[v1.OpsVM]) bool { return c.isWide })
	l.columns = slices.Insert(l.columns, at,
		column[v1.OpsVM]{head: "PROJECT", cell: func(a *app, v v1.OpsVM) string { return a.nameOf(string(v.Project)) }},
		column[v1.OpsVM]{head: "PROVIDER NAME", isWide: true, keep: true, cell: func(_ *app, v v1.OpsVM) string { return v.ProviderName }},
		column[v1.OpsVM]{head: "HOST", isWide: true, cell: func(_ *app, v v1.OpsVM) string { return v.Host }},
		column[v1.OpsVM]{head: "CLUSTER", isWide: true, cell: func(a *app, v v1.OpsVM) string { return a.nameOf(string(v.Cluster)) }})
	// A name is a project's: operators paste the id.
	l.columns[0] = column[v1.OpsVM]{head: "ID", keep: true, cell: func(_ *app, v v1.OpsVM) string { return string(v.ID) }}
	l.columns = slices.Insert(l.columns, 1, column[v1.OpsVM]{head: "NAME", cell: func(_ *app, v v1.OpsVM) string { return v.Name }})
	l.columns = slices.DeleteFunc(l.columns, func(c column[v1.OpsVM]) bool { return c.isWide && c.head == "ID" })
	l.name = func(v v1.OpsVM) string { return string(v.ID) }
	return l
}()

func (a *app) vmList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List VMs, newest first", Args: a.wantArgs(0, 0, ""),
		Long: "List the VMs in a project, newest first. With an operator token, list the VMs in all projects, or in the one given by --project.",
		Example: examples(
			example{"List all VMs in the project", "vm list"},
			example{"List running VMs in one zone that have a label", "vm list --state running --zone local -l tier=web"},
			example{"List the ten newest VMs that are large or have no tier label", "vm list --filter 'vcpus >= 8 OR NOT labels:tier' --limit 10"},
			example{"Start all stopped VMs", "vm list --state stopped -o name | xargs -d '\\n' hcpctl vm start"}),
	}
	f := &listVMFlags{search: a.addSearchFlags(cmd, "name", "created_at")}
	cmd.Flags().StringVar(&f.state, "state", "", "filter by state")
	cmd.Flags().StringVar(&f.zone, "zone", "", "filter by zone")
	cmd.Flags().StringVar(&f.name, "name", "", "filter by exact name")
	cmd.Flags().StringVar(&f.cluster, "cluster", "", "filter by cluster (operators)")
	cmd.Flags().StringVar(&f.host, "host", "", "filter by the host that has the VM now (operators)")
	cmd.Flags().StringArrayVarP(&f.labels, "label", "l", nil, "filter by label, as key=value (repeatable)")
	cmd.Flags().IntVar(&f.limit, "limit", 0, "maximum number of results (0 for no limit)")
	cmd.Flags().BoolVar(&f.deleted, "deleted", false, "include deleted VMs; -o wide shows their IDs")
	cmd.Flags().BoolVarP(&f.watch, "watch", "w", false, "after listing, watch for changes")
	a.completeFlag(cmd, "state", stateWords)
	a.completeFlag(cmd, "zone", a.zoneNames)
	a.completeFlag(cmd, "cluster", a.clusterNames)
	a.completeFlag(cmd, "host", a.hostNames)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		selection, err := f.selection(a)
		if err != nil {
			return err
		}
		isOps, err := a.isOps()
		switch {
		case err != nil:
			return err
		case !isOps && f.cluster+f.host != "":
			return usage("wrong_scope", "--cluster and --host require an operator token")
		case f.watch:
			return a.watchVMs(cmd.Context(), selection, f.limit)
		case isOps:
			return a.listOpsVMs(cmd.Context(), selection, f.limit)
		}
		p, err := a.project()
		if err != nil {
			return err
		}
		items, err := collect(p.AllVMs(cmd.Context(), selection), f.limit)
		if err != nil {
			return a.about("vm", "", "list").failed(err)
		}
		return showMany(a, vmListing, items)
	}
	return cmd
}

type listVMFlags struct {
	state, zone, name string
	cluster, host     string
	labels            []string
	limit             int
	deleted, watch    bool
	search            *searchFlags
}

func (f *listVMFlags) selection(a *app) (client.ListVMs, error) {
	labels, err := parseSelector("label", f.labels)
	if err != nil {
		return client.ListVMs{}, err
	}
	if f.state != "" && !slices.Contains(hcp.States(), hcp.State(f.state)) {
		return client.ListVMs{}, unknownState(f.state)
	}
	if f.limit < 0 {
		return client.ListVMs{}, usage("invalid_flag", "--limit must be 0 (no limit) or greater")
	}
	order, err := f.search.order(a, f.limit)
	return client.ListVMs{Name: f.name, State: hcp.State(f.state), Zone: f.zone, Cluster: f.cluster, Host: f.host, Labels: labels,
		Deleted: f.deleted, Filter: f.search.filter, OrderBy: order, PageSize: pageSize(f.limit)}, err
}

func unknownState(word string) *failure {
	states := strings.Split(joinWords(hcp.States()), ", ")
	f := usage("unknown_state", "unknown state %q", word)
	if near := suggestWord(word, states); near != "" {
		f.Message += "; did you mean " + near + "?"
	}
	return f
}

func (a *app) listOpsVMs(ctx context.Context, selection client.ListVMs, limit int) error {
	o, err := a.ops()
	if err != nil {
		return err
	}
	selection.Project = a.known.project
	if selection.Host != "" {
		h, err := a.findHost(ctx, o, selection.Cluster, selection.Host)
		if err != nil {
			return a.about("host", selection.Host, "").failed(err)
		}
		selection.Cluster = string(h.Cluster)
	}
	items, err := collect(o.AllVMs(ctx, selection), limit)
	if err != nil {
		return a.about("vm", "", "list").failed(err)
	}
	return showMany(a, opsVMListingFor(items), items)
}

func (a *app) vmGet() *cobra.Command {
	return &cobra.Command{
		Use: "get VM...", Short: "Show VMs, one line each", Args: a.wantArgs(1, -1, "VM"),
		Example:           examples(example{"Look up by name", "vm get web-1"}, example{"Print the full records of two VMs", "vm get web-1 web-2 -o json"}),
		ValidArgsFunction: a.completeMany(a.vmNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			isOps, err := a.isOps()
			switch {
			case err != nil:
				return err
			case isOps:
				items, err := forEach(cmd.Context(), a, unique(args), a.getOpsVM)
				return showPartial(a, opsVMListingFor(items), items, len(args), err)
			}
			if _, err := a.projectFor(args[0]); err != nil {
				return err
			}
			items, err := forEach(cmd.Context(), a, unique(args), a.getVM)
			return showPartial(a, vmListing, items, len(args), err)
		},
	}
}

func (a *app) getVM(ctx context.Context, name string) (hcp.VMView, error) {
	p, err := a.projectFor(name)
	if err != nil {
		return hcp.VMView{}, err
	}
	v, err := p.GetVM(ctx, name)
	if err != nil {
		return v, a.about("vm", name, "get").failed(err)
	}
	return v, nil
}

func (a *app) getOpsVM(ctx context.Context, name string) (v1.OpsVM, error) {
	o, err := a.ops()
	if err != nil {
		return v1.OpsVM{}, err
	}
	id, err := a.opsVM(ctx, o, name)
	if err != nil {
		return v1.OpsVM{}, err
	}
	v, err := o.GetVM(ctx, id)
	if err != nil {
		return v, a.about("vm", name, "get").failed(err)
	}
	return v, nil
}

func (a *app) vmDescribe() *cobra.Command {
	return &cobra.Command{
		Use: "describe VM", Aliases: []string{"show"}, Short: "Show the details of a VM", Args: a.wantArgs(1, 1, "VM"),
		Example:           examples(example{"Show details, including the last job and its error", "vm describe web-1"}, example{"Print the result as YAML", "vm describe web-1 -o yaml"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			isOps, err := a.isOps()
			switch {
			case err != nil:
				return err
			case isOps:
				v, err := a.getOpsVM(cmd.Context(), args[0])
				if err != nil {
					return err
				}
				return showDetails(a, opsVMListing, v, append(vmDetails(a, v.VMView), opsVMDetails(a, v)...))
			}
			v, err := a.getVM(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return showDetails(a, vmListing, v, vmDetails(a, v))
		},
	}
}

func opsVMDetails(a *app, v v1.OpsVM) [][2]string {
	d := [][2]string{{"Org", a.nameAndID(string(v.Org))}, {"Cluster", a.nameAndID(string(v.Cluster))}, {"Pool", v.Pool}, {"Provider name", v.ProviderName}}
	if v.ProviderRef != nil {
		d = append(d, [2]string{"Provider ID", v.ProviderRef.ID}, [2]string{"Host", v.Host})
	}
	if v.HA {
		d = append(d, [2]string{"High availability", "on"})
	}
	return append(d, moveDetails(a, v.Move)...)
}

// showDetails prints name and value lines for people, the whole record otherwise.
func showDetails[T any](a *app, l listing[T], item T, details [][2]string) error {
	if a.isForPeople() {
		return a.describe(a.io.Out, details)
	}
	return showOne(a, l, item)
}
