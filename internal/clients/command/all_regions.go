package command

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// With --all-regions a command runs once for each region, and what it would print is gathered instead. So a new list
// has the flag without a line of its own.

// AddAllRegions gives the flag to usage and to every command that lists things of a server.
func (a *App) AddAllRegions(cmd *cobra.Command) {
	if slices.Contains([]string{"context", "plugin", "region", "sim"}, cmd.Name()) {
		return
	}
	for _, c := range cmd.Commands() {
		a.AddAllRegions(c)
	}
	isList := cmd.Name() == "list" && !strings.HasPrefix(cmd.Use, "list VM")
	if !isList && !strings.HasPrefix(cmd.CommandPath(), "hcpctl usage") {
		return
	}
	isAll, run := cmd.Flags().Bool("all-regions", false, "merge the results of all regions, and fail if one is missing"), cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case !*isAll:
			return run(cmd, args)
		case len(args) > 0, a.Given("watch"), a.Given("in-region"):
			return failure.Usage("invalid_flag", "--all-regions cannot be combined with arguments, --watch or --in-region")
		}
		return a.inAllRegions(cmd, func() error { return run(cmd, args) })
	}
}

// gathered is what one region has answered.
type gathered struct {
	region  string
	app     *App // knows the names of that region
	listing Listing[any]
	items   []any
}

func (a *App) inAllRegions(cmd *cobra.Command, run func() error) error {
	ctx := cmd.Context()
	regions, err := a.Regions(ctx)
	if err != nil || len(regions) == 0 {
		return cmp.Or(err, noRegions("--all-regions"))
	}
	var answers []*gathered
	var missing []failure.ItemFailure
	start := a.Known
	for _, r := range regions {
		a.Known = start
		err := a.enter(ctx, r)
		g := &gathered{region: r.Name, app: new(*a)}
		g.app.names = g.app.newNameCache(ctx)
		if err == nil {
			err = a.gather(cmd, g, run)
		}
		if err == nil {
			answers = append(answers, g)
			continue
		}
		f := a.ExplainFailure(ctx, err)
		if ctx.Err() != nil || f.Code == hcp.CodeInvalidRequest && !f.Answered { // The command line is wrong.
			return f
		}
		f.Message = "region " + r.Name + ": " + f.Message
		missing = append(missing, failure.ItemFailure{Name: r.Name, Err: f})
	}
	a.Known = start
	if len(answers) > 0 {
		listing, rows := mergeRegions(answers)
		err = ShowMany(a, listing, rows)
	}
	if err != nil || len(missing) == 0 {
		return err
	}
	return incomplete(missing)
}

// gatherTimeout ends the wait for a region that stalls in the middle of its answer.
const gatherTimeout = 5 * time.Minute

func (a *App) gather(cmd *cobra.Command, g *gathered, run func() error) error {
	defer cmd.SetContext(cmd.Context())
	ctx, cancel := context.WithTimeout(cmd.Context(), gatherTimeout)
	defer cancel()
	cmd.SetContext(ctx)
	a.gathering = g
	defer func() { a.gathering = nil }()
	return run()
}

func incomplete(missing []failure.ItemFailure) error {
	var names []string
	for _, m := range missing {
		names = append(names, m.Name)
	}
	return &failure.Error{
		Code:    missing[0].Err.Code,
		Reason:  "regions_missing",
		Message: "the result is incomplete; it lacks these regions: " + strings.Join(names, ", "),
		Try:     "hcpctl region list",
		Items:   missing,
	}
}

// regionalRow is an item of a merged list.
type regionalRow struct {
	from *gathered
	item any
}

// MarshalJSON puts the region before the item's own fields.
func (r regionalRow) MarshalJSON() ([]byte, error) {
	item, err := EncodeJSON(r.item, "")
	fields, isObject := bytes.CutPrefix(item, []byte("{"))
	switch {
	case !isObject:
		fields = fmt.Appendf(nil, `,"value":%s}`, item)
	case !bytes.HasPrefix(fields, []byte("}")):
		fields = append([]byte(","), fields...)
	}
	return fmt.Appendf(nil, `{"in_region":%q%s`, r.from.region, fields), err
}

// name prefers what is unique in the cloud, because the next command could find another resource under the same name.
func (r regionalRow) name() string {
	var unique struct{ LRN, ID string }
	if encoded, err := json.Marshal(r.item); err == nil && json.Unmarshal(encoded, &unique) == nil && unique.LRN+unique.ID != "" {
		return cmp.Or(unique.LRN, unique.ID)
	}
	return r.from.region + "/" + r.from.listing.Name(r.item)
}

// mergeRegions returns a listing with the region and every column that any of the answers has.
func mergeRegions(answers []*gathered) (merged Listing[regionalRow], rows []regionalRow) {
	merged.Noun, merged.Name = answers[0].listing.Noun, regionalRow.name
	merged.Columns = []Column[regionalRow]{{Head: "REGION", Keep: true, Cell: func(_ *App, r regionalRow) string { return r.from.region }}}
	for _, g := range answers {
		for _, item := range g.items {
			rows = append(rows, regionalRow{g, item})
		}
		for _, c := range MapListing(g.listing, func(r regionalRow) any { return r.item }).Columns {
			if slices.ContainsFunc(merged.Columns, func(known Column[regionalRow]) bool { return known.Head == c.Head }) {
				continue
			}
			c.Cell = func(a *App, r regionalRow) string { return r.cell(a, c.Head) }
			merged.Columns = append(merged.Columns, c)
		}
	}
	return merged, rows
}

func (r regionalRow) cell(a *App, head string) string {
	i := findColumn(r.from.listing, head)
	if i < 0 {
		return "-"
	}
	if a.IsForPeople() {
		a = r.from.app
	}
	return r.from.listing.Columns[i].Cell(a, r.item)
}
