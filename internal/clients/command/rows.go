package command

import (
	"bytes"
	"encoding/csv"
	"slices"
	"strings"

	"github.com/itchyny/gojq"

	"github.com/lotuscloud/hcp/internal/clients/csvcell"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// choose applies --columns and --sort to a list: the same for every kind of thing.
func choose(a *App, l Listing[any], items []any) (Listing[any], []any, error) {
	if len(a.Global.Columns) > 0 {
		chosen, err := chooseColumns(a, l)
		if err != nil {
			return l, items, err
		}
		l = chosen
	}
	if a.Global.sort == "" {
		return l, items, nil
	}
	sorted, err := sortItems(a, l, items)
	return l, sorted, err
}

// Heading is how a column is named on a command line: last-job.
func Heading(s string) string {
	return strings.NewReplacer(" ", "-", "_", "-").Replace(strings.ToLower(strings.TrimSpace(s)))
}

func findColumn(l Listing[any], name string) int {
	return slices.IndexFunc(l.Columns, func(c Column[any]) bool { return Heading(c.Head) == Heading(name) })
}

func headings(l Listing[any]) (names []string) {
	for _, c := range l.Columns {
		names = append(names, Heading(c.Head))
	}
	return names
}

func chooseColumns(a *App, l Listing[any]) (Listing[any], error) {
	if !a.IsForPeople() && !a.IsCSV() {
		return l, failure.Usage("invalid_flag", "--columns works only with -o table, wide or csv, not with -o %s", a.Global.Output)
	}
	var chosen []Column[any]
	for _, name := range a.Global.Columns {
		i := findColumn(l, name)
		if i < 0 {
			return l, failure.Usage("unknown_column", "unknown column %q; valid columns are %s", name, strings.Join(headings(l), ", "))
		}
		c := l.Columns[i]
		c.IsWide, c.spare = false, false
		chosen = append(chosen, c)
	}
	l.Columns = chosen
	return l, nil
}

// sortItems orders by a field of the API (created_at, flavor.vcpus) or by a column;
// a minus before the name turns the order round. What has no value comes last.
func sortItems(a *App, l Listing[any], items []any) ([]any, error) {
	name, isDown := strings.CutPrefix(a.Global.sort, "-")
	type keyed struct {
		item any
		key  any
	}
	rows := make([]keyed, len(items))
	path, err := jqPath(name)
	if err != nil {
		return nil, failure.Usage("invalid_flag", "--sort: %v", err)
	}
	code, err := compileJQ(path)
	if err != nil {
		return nil, failure.Usage("invalid_flag", "--sort: %v", err)
	}
	isFound := len(items) == 0
	for i, it := range items {
		document, err := generic(it)
		if err != nil {
			return nil, err
		}
		rows[i].item = it
		if found, err := runJQ(code, document); err == nil && len(found) == 1 && found[0] != nil {
			rows[i].key, isFound = found[0], true
		}
	}
	if at := findColumn(l, name); !isFound && at >= 0 {
		for i, it := range items {
			rows[i].key, isFound = l.Columns[at].Cell(a.inFull(), it), true
		}
	}
	if !isFound {
		return nil, failure.Usage("unknown_column", "unknown sort key %q; use a field from -o json or one of %s", name,
			strings.Join(headings(l), ", "))
	}
	slices.SortStableFunc(rows, func(x, y keyed) int {
		switch {
		case x.key == nil || y.key == nil:
			return gojq.Compare(x.key == nil, y.key == nil)
		case isDown:
			return gojq.Compare(y.key, x.key)
		}
		return gojq.Compare(x.key, y.key)
	})
	sorted := make([]any, len(rows))
	for i, r := range rows {
		sorted[i] = r.item
	}
	return sorted, nil
}

// inFull is an app whose cells hold times, not ages: those compare.
func (a *App) inFull() *App { return &App{Clock: a.Clock, Global: GlobalFlags{Output: formatCSV}} }

// printCSV prints every column, also those of -o wide.
func printCSV(a *App, l Listing[any], items []any, withHeadings bool) error {
	var b bytes.Buffer
	w := csv.NewWriter(&b)
	if withHeadings {
		w.Write(headings(l)) // a bytes.Buffer takes all
	}
	for _, it := range items {
		row := make([]string, len(l.Columns))
		for i, c := range l.Columns {
			row[i] = display.Printable(c.Cell(a, it))
			isPlaceholder := row[i] == "-" && c.Head != "NAME"
			if a.Global.Output == formatCSV && !isPlaceholder && !c.Right {
				row[i] = csvcell.Escape(row[i])
			}
		}
		w.Write(row)
	}
	w.Flush()
	return a.Write(b.Bytes())
}

func printShapedColumns(a *App, items []any) error {
	documents, err := genericItems(items)
	if err != nil {
		return err
	}
	return PrintTable(a, shapedListing(a.shape.columns), documents)
}

func genericItems(items []any) ([]any, error) {
	documents := make([]any, len(items))
	for i, it := range items {
		var err error
		if documents[i], err = generic(it); err != nil {
			return nil, err
		}
	}
	return documents, nil
}
