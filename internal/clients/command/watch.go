package command

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// WatchEvery is how often a list is read again. Machines are watched by events
// instead; the other kinds are few, and one read of them is cheap.
const WatchEvery = 2 * time.Second

func WatchFlag(cmd *cobra.Command) *bool {
	return cmd.Flags().BoolP("watch", "w", false, "after listing, watch for changes; with -o json, print one {type, object} line per change")
}

// Watched is one line of `list --watch -o json`.
type Watched[T any] struct {
	Type   string `json:"type"` // initial, changed, deleted
	Object T      `json:"object"`
}

// WatchedRows prints things as they come: in a table that goes on, or one by one.
func WatchedRows[T any](a *App, l Listing[T]) (func(kind string, items ...T) error, error) {
	show, err := watchedUntypedRows(a, untypedListing(l))
	return func(kind string, items ...T) error { return show(kind, UntypedItems(items)) }, err
}

func watchedUntypedRows(a *App, l Listing[any]) (func(kind string, items []any) error, error) {
	stream, err := newUntypedStream(a, l)
	return func(kind string, items []any) error {
		switch a.Global.Output {
		case FormatJSON, FormatJSONLines, formatJQ:
			lines := make([]any, 0, len(items))
			for _, v := range items {
				lines = append(lines, Watched[any]{kind, v})
			}
			return PrintLines(a, lines)
		}
		return stream(items)
	}, err
}

// WatchList shows a list, then what becomes different in it, until Ctrl-C.
func WatchList[T any](ctx context.Context, a *App, noun string, l Listing[T], read func(context.Context) (v1.Page[T], error)) error {
	return watchUntypedList(ctx, a, noun, untypedListing(l), func() ([]any, error) {
		page, err := read(ctx)
		return UntypedItems(page.Items), err
	})
}

func watchUntypedList(ctx context.Context, a *App, noun string, l Listing[any], read func() ([]any, error)) error {
	if len(a.Global.Columns) > 0 {
		chosen, err := chooseColumns(a, l)
		if err != nil {
			return err
		}
		l = chosen
	}
	show, err := watchedUntypedRows(a, l)
	if err != nil {
		return err
	}
	seen := map[string]sight{}
	for kind := "initial"; ; kind = "changed" {
		items, err := read()
		switch {
		case ctx.Err() != nil:
			return a.StreamEnded(ctx, ctx.Err())
		case err != nil && (kind == "initial" || !IsPassing(err)):
			return a.About(noun, "", "list").Failed(err)
		case err != nil:
			a.AwaitRetryAfter(ctx, err)
		default:
			changed, gone := differences(a, l, seen, items)
			if err := show(kind, changed); err != nil {
				return err
			}
			if len(gone) > 0 {
				a.Note("Removed: %s", strings.Join(namesOf(l, gone), ", "))
				if !a.IsForPeople() {
					if err := show("deleted", gone); err != nil {
						return err
					}
				}
			}
		}
		if a.Pause(ctx, WatchEvery); ctx.Err() != nil {
			return a.StreamEnded(ctx, ctx.Err())
		}
	}
}

// sight is a thing as it was last shown.
type sight struct {
	item any
	text string
}

// differences brings seen up to date with what is there now.
func differences(a *App, l Listing[any], seen map[string]sight, now []any) (changed, gone []any) {
	there := make(map[string]bool, len(now))
	for _, it := range now {
		key, text := sightOf(a, l, it)
		there[key] = true
		if seen[key].text != text {
			seen[key] = sight{it, text}
			changed = append(changed, it)
		}
	}
	for key, s := range seen {
		if !there[key] {
			delete(seen, key)
			gone = append(gone, s.item)
		}
	}
	return changed, gone
}

// sightOf is what tells a thing from others, and all that is shown of it. People
// are not told of a change that stands in no column.
func sightOf(a *App, l Listing[any], item any) (key, text string) {
	b, err := json.Marshal(item)
	if err != nil {
		return "", ""
	}
	if key = idOf(item); key == "" {
		key = l.Name(item)
	}
	if !a.IsForPeople() {
		return key, string(b)
	}
	var cells []string
	for _, c := range l.Columns {
		if !c.IsWide || a.Global.Output == FormatWide {
			cells = append(cells, c.Cell(a.inFull(), item))
		}
	}
	return key, strings.Join(cells, "\x00")
}

// WatchJobs shows the newest jobs, then each that comes or moves on.
func (a *App) WatchJobs(ctx context.Context, l client.ListJobs) error {
	isOps, err := a.IsOps()
	if err != nil {
		return err
	}
	if isOps {
		l.Project = a.Known.Project
		return WatchList(ctx, a, "job", OpsJobListing, OfOps(a, func(o *client.Ops, ctx context.Context) (v1.Page[v1.OpsJob], error) {
			return o.ListJobs(ctx, l)
		}))
	}
	return WatchList(ctx, a, "job", JobListing, OfProject(a, func(p *client.Project, ctx context.Context) (v1.Page[hcp.JobView], error) {
		return p.ListJobs(ctx, l)
	}))
}
