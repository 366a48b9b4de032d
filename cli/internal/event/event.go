package cli

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (a *app) eventCommands() *cobra.Command {
	return a.group("event", "List, watch and consume events", a.eventWatch(), a.eventList(), a.eventConsumerCommands())
}

// watchFunc streams events of the project, or of all with an operator's token.
type watchFunc func(ctx context.Context, w client.WatchEvents, yield func(client.Received) error) error

func (a *app) eventStream() (watchFunc, error) {
	isOps, err := a.isOps()
	if err != nil {
		return nil, err
	}
	if isOps {
		o, err := a.ops()
		if err != nil {
			return nil, err
		}
		return o.WatchEvents, nil
	}
	p, err := a.project()
	if err != nil {
		return nil, err
	}
	return p.WatchEvents, nil
}

// enough ends a stream that has given what was wanted.
var errEnough = errors.New("enough")

func (a *app) eventWatch() *cobra.Command {
	cmd := &cobra.Command{
		Use: "watch", Short: "Stream events until interrupted", Args: a.wantArgs(0, 0, ""),
		Long: "Stream events as they happen. If the connection drops, the stream resumes where it stopped, with no lost or duplicate events. With -o json, " +
			"each event is printed on one line.",
		Example: examples(example{"Watch all events in the project", "event watch"},
			example{"Watch job failures as JSON", "event watch --type job.failed --type job.needs_attention -o json"},
			example{"Show the next ten events of one VM", "event watch --vm web-1 --count 10"}),
	}
	var w client.WatchEvents
	types := cmd.Flags().StringArray("type", nil, "filter by event type, for example vm.started (repeatable)")
	cmd.Flags().StringVar(&w.VM, "vm", "", "filter by VM")
	cmd.Flags().StringVar(&w.Target, "target", "", "filter by the ID or LRN of a resource")
	cmd.Flags().StringVar(&w.Cursor, "cursor", "", "resume after this cursor")
	count := cmd.Flags().Int("count", 0, "exit after this many events (0 for no limit)")
	a.completeFlag(cmd, "vm", a.vmNames)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		for _, t := range *types {
			w.Types = append(w.Types, hcp.EventType(t))
		}
		stream, err := a.eventStream()
		if err != nil {
			return err
		}
		if w.VM, err = a.vmFilter(cmd.Context(), w.VM); err != nil {
			return err
		}
		show, err := newStream(a, eventListing)
		if err != nil {
			return err
		}
		if a.isForPeople() && len(a.global.columns) == 0 {
			show = func(events ...v1.Event) error { return a.printEvent(events[0]) }
		}
		seen := 0
		err = stream(cmd.Context(), w, func(r client.Received) error {
			if err := show(r.Event); err != nil {
				return err
			}
			if seen++; *count > 0 && seen >= *count {
				return errEnough
			}
			return nil
		})
		return a.streamEnded(cmd.Context(), err)
	}
	return cmd
}

// printEvent writes one event at once: nobody waits for a table to be complete.
func (a *app) printEvent(e v1.Event) error {
	name := e.Data.Name
	if name == "" {
		name = e.Subject
	}
	line := rfc3339(e.Time) + "  " + string(e.Type) + "  " + name
	if text := eventText(e); text != "" {
		line += "  " + text
	}
	return a.write([]byte(printable(line) + "\n"))
}

// streamEnded tells an end that was asked for from one that was not.
func (a *app) streamEnded(ctx context.Context, err error) error {
	switch {
	case err == nil || errors.Is(err, errEnough):
		return nil
	case ctx.Err() != nil:
		return &failure{Code: codeInterrupted, Message: "the watch was interrupted; running jobs are not affected"}
	}
	return a.about("event", "", "watch").failed(err)
}

func (a *app) eventList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List events, newest first", Args: a.wantArgs(0, 0, ""),
		Long: "List the events of the project or of one VM, newest first. With an operator token, list the events of all projects. To stream new events, use event watch.",
		Example: examples(example{"List the last 50 events", "event list"}, example{"List the events of one VM", "event list --vm web-1"},
			example{"List all job failures as JSON Lines", "event list --type job.failed --limit 0 -o jsonl"}),
	}
	vm := cmd.Flags().String("vm", "", "filter by VM")
	types := cmd.Flags().StringArray("type", nil, "filter by event type (repeatable)")
	limit := cmd.Flags().Int("limit", 50, "maximum number of results (0 for no limit)")
	a.completeFlag(cmd, "vm", a.vmNames)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *limit < 0 {
			return usage("invalid_flag", "--limit must be 0 (no limit) or greater")
		}
		var events []v1.Event
		var err error
		if *vm != "" {
			events, err = a.vmEvents(cmd.Context(), *vm, *types, *limit)
		} else {
			events, err = a.allEvents(cmd.Context(), "", *types, *limit)
		}
		if err != nil {
			return err
		}
		return showMany(a, eventListing, events)
	}
	return cmd
}

// vmEvents reads the journal of one VM; the type is chosen here.
func (a *app) vmEvents(ctx context.Context, vm string, types []string, limit int) ([]v1.Event, error) {
	if isOps, _ := a.isOps(); isOps { // Otherwise projectFor reports the error.
		id, err := a.vmFilter(ctx, vm)
		if err != nil {
			return nil, err
		}
		return a.allEvents(ctx, id, types, limit)
	}
	p, err := a.projectFor(vm)
	if err != nil {
		return nil, err
	}
	var events []v1.Event
	for e, err := range client.All(func(token string) (v1.Page[v1.Event], error) { return p.HistoryVM(ctx, vm, pageSize(limit), token) }) {
		if err != nil {
			return nil, a.about("vm", vm, "").failed(err)
		}
		if len(types) > 0 && !slices.Contains(types, string(e.Type)) {
			continue
		}
		if events = append(events, e); limit > 0 && len(events) >= limit {
			break
		}
	}
	return events, nil
}

func (a *app) allEvents(ctx context.Context, vm string, types []string, limit int) ([]v1.Event, error) {
	l := client.ListEvents{VM: vm, PageSize: pageSize(limit)}
	for _, t := range types {
		l.Types = append(l.Types, hcp.EventType(t))
	}
	isOps, err := a.isOps()
	if err != nil {
		return nil, err
	}
	var list func() (v1.Page[v1.Event], error)
	if isOps {
		o, err := a.ops()
		if err != nil {
			return nil, err
		}
		list = func() (v1.Page[v1.Event], error) { return o.ListEvents(ctx, l) }
	} else {
		p, err := a.project()
		if err != nil {
			return nil, err
		}
		list = func() (v1.Page[v1.Event], error) { return p.ListEvents(ctx, l) }
	}
	events, err := collect(client.All(func(token string) (v1.Page[v1.Event], error) {
		l.PageToken = token
		return list()
	}), limit)
	if err != nil {
		return nil, a.about("event", "", "list").failed(err)
	}
	return events, nil
}

// watchVMs shows the list, then each VM again when an event names it.
func (a *app) watchVMs(ctx context.Context, selection client.ListVMs, limit int) error {
	p, err := a.project()
	if err != nil {
		return err
	}
	printRows, err := watchedRows(a, vmListing)
	if err != nil {
		return err
	}
	printedAs := map[hcp.VMID]string{} // the type of each VM's last row
	show := func(kind string, vms ...hcp.VMView) error {
		for _, v := range vms {
			printedAs[v.ID] = kind
		}
		return printRows(kind, vms...)
	}
	showList := sync.OnceValue(func() error {
		items, err := collect(p.AllVMs(ctx, selection), limit)
		if err != nil {
			return a.about("vm", "", "list").failed(err)
		}
		return show("initial", items...)
	})
	// The list is read once the stream is open, so that no change falls between the two.
	streaming, stop := context.WithCancel(ctx)
	defer stop()
	heard := func(error) {
		if showList() != nil {
			stop()
		}
	}
	err = p.WatchEvents(streaming, client.WatchEvents{Heard: heard}, func(r client.Received) error {
		if r.Event.VM == "" || streaming.Err() != nil {
			return nil
		}
		v, err := p.GetVM(ctx, string(r.Event.VM))
		if isMissing(err) {
			switch printedAs[r.Event.VM] {
			case "deleted":
				return nil
			case "": // The VM was never printed, so it may be outside the selection.
				l := only(selection, r.Event.VM)
				l.Deleted = true
				if selected, err := p.ListVMs(ctx, l); err != nil || len(selected.Items) == 0 {
					return err
				}
			}
			return show("deleted", hcp.VMView{ID: r.Event.VM, Name: r.Event.Data.Name, State: hcp.StateDeleted, Lifecycle: hcp.LifecycleDeleted, CreatedAt: r.Event.Time})
		}
		if err != nil {
			return err
		}
		now, err := p.ListVMs(ctx, only(selection, v.ID))
		if err != nil || len(now.Items) == 0 {
			return err
		}
		return show("changed", now.Items...)
	})
	if err := showList(); err != nil {
		return err
	}
	return a.streamEnded(ctx, err)
}

// only asks whether the selection has that VM.
func only(l client.ListVMs, id hcp.VMID) client.ListVMs {
	filter := "id = " + string(id)
	if l.Filter != "" {
		filter += " AND (" + l.Filter + ")"
	}
	l.Filter = filter
	return l
}
