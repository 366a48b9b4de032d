package cli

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

// watchEvery is how often a list is read again. Machines are watched by events
// instead; the other kinds are few, and one read of them is cheap.
const watchEvery = 2 * time.Second

func watchFlag(cmd *cobra.Command) *bool {
	return cmd.Flags().BoolP("watch", "w", false, "after listing, watch for changes; with -o json, print one {type, object} line per change")
}

// watched is one line of `list --watch -o json`.
type watched[T any] struct {
	Type   string `json:"type"` // initial, changed, deleted
	Object T      `json:"object"`
}

// watchedRows prints things as they come: in a table that goes on, or one by one.
func watchedRows[T any](a *app, l listing[T]) (func(kind string, items ...T) error, error) {
	show, err := watchedUntypedRows(a, untypedListing(l))
	return func(kind string, items ...T) error { return show(kind, untypedItems(items)) }, err
}

func watchedUntypedRows(a *app, l listing[any]) (func(kind string, items []any) error, error) {
	stream, err := newUntypedStream(a, l)
	return func(kind string, items []any) error {
		switch a.global.output {
		case formatJSON, formatJSONLines, formatJQ:
			lines := make([]any, 0, len(items))
			for _, v := range items {
				lines = append(lines, watched[any]{kind, v})
			}
			return printLines(a, lines)
		}
		return stream(items)
	}, err
}

// watchList shows a list, then what becomes different in it, until Ctrl-C.
func watchList[T any](ctx context.Context, a *app, noun string, l listing[T], read func(context.Context) (v1.Page[T], error)) error {
	return watchUntypedList(ctx, a, noun, untypedListing(l), func() ([]any, error) {
		page, err := read(ctx)
		return untypedItems(page.Items), err
	})
}

func watchUntypedList(ctx context.Context, a *app, noun string, l listing[any], read func() ([]any, error)) error {
	if len(a.global.columns) > 0 {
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
			return a.streamEnded(ctx, ctx.Err())
		case err != nil && (kind == "initial" || !isPassing(err)):
			return a.about(noun, "", "list").failed(err)
		case err != nil:
			a.awaitRetryAfter(ctx, err)
		default:
			changed, gone := differences(a, l, seen, items)
			if err := show(kind, changed); err != nil {
				return err
			}
			if len(gone) > 0 {
				a.note("Removed: %s", strings.Join(namesOf(l, gone), ", "))
				if !a.isForPeople() {
					if err := show("deleted", gone); err != nil {
						return err
					}
				}
			}
		}
		if a.pause(ctx, watchEvery); ctx.Err() != nil {
			return a.streamEnded(ctx, ctx.Err())
		}
	}
}

// sight is a thing as it was last shown.
type sight struct {
	item any
	text string
}

// differences brings seen up to date with what is there now.
func differences(a *app, l listing[any], seen map[string]sight, now []any) (changed, gone []any) {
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
func sightOf(a *app, l listing[any], item any) (key, text string) {
	b, err := json.Marshal(item)
	if err != nil {
		return "", ""
	}
	if key = idOf(item); key == "" {
		key = l.name(item)
	}
	if !a.isForPeople() {
		return key, string(b)
	}
	var cells []string
	for _, c := range l.columns {
		if !c.isWide || a.global.output == formatWide {
			cells = append(cells, c.cell(a.inFull(), item))
		}
	}
	return key, strings.Join(cells, "\x00")
}

// watchJobs shows the newest jobs, then each that comes or moves on.
func (a *app) watchJobs(ctx context.Context, l client.ListJobs) error {
	isOps, err := a.isOps()
	if err != nil {
		return err
	}
	if isOps {
		l.Project = a.known.project
		return watchList(ctx, a, "job", opsJobListing, ofOps(a, func(o *client.Ops, ctx context.Context) (v1.Page[v1.OpsJob], error) { return o.ListJobs(ctx, l) }))
	}
	return watchList(ctx, a, "job", jobListing, ofProject(a, func(p *client.Project, ctx context.Context) (v1.Page[hcp.JobView], error) { return p.ListJobs(ctx, l) }))
}
