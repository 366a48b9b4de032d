package cli

import (
	"bytes"
	"encoding/csv"
	"slices"
	"strings"

	"github.com/itchyny/gojq"

	"github.com/lotuscloud/hcp/cli/internal/csvcell"
)

// choose applies --columns and --sort to a list: the same for every kind of thing.
func choose(a *app, l listing[any], items []any) (listing[any], []any, error) {
	if len(a.global.columns) > 0 {
		chosen, err := chooseColumns(a, l)
		if err != nil {
			return l, items, err
		}
		l = chosen
	}
	if a.global.sort == "" {
		return l, items, nil
	}
	sorted, err := sortItems(a, l, items)
	return l, sorted, err
}

// heading is how a column is named on a command line: last-job.
func heading(s string) string {
	return strings.NewReplacer(" ", "-", "_", "-").Replace(strings.ToLower(strings.TrimSpace(s)))
}

func findColumn(l listing[any], name string) int {
	return slices.IndexFunc(l.columns, func(c column[any]) bool { return heading(c.head) == heading(name) })
}

func headings(l listing[any]) (names []string) {
	for _, c := range l.columns {
		names = append(names, heading(c.head))
	}
	return names
}

func chooseColumns(a *app, l listing[any]) (listing[any], error) {
	if !a.isForPeople() && !a.isCSV() {
		return l, usage("invalid_flag", "--columns works only with -o table, wide or csv, not with -o %s", a.global.output)
	}
	var chosen []column[any]
	for _, name := range a.global.columns {
		i := findColumn(l, name)
		if i < 0 {
			return l, usage("unknown_column", "unknown column %q; valid columns are %s", name, strings.Join(headings(l), ", "))
		}
		c := l.columns[i]
		c.isWide, c.spare = false, false
		chosen = append(chosen, c)
	}
	l.columns = chosen
	return l, nil
}

// sortItems orders by a field of the API (created_at, flavor.vcpus) or by a column;
// a minus before the name turns the order round. What has no value comes last.
func sortItems(a *app, l listing[any], items []any) ([]any, error) {
	name, isDown := strings.CutPrefix(a.global.sort, "-")
	type keyed struct {
		item any
		key  any
	}
	rows := make([]keyed, len(items))
	path, err := jqPath(name)
	if err != nil {
		return nil, usage("invalid_flag", "--sort: %v", err)
	}
	code, err := compileJQ(path)
	if err != nil {
		return nil, usage("invalid_flag", "--sort: %v", err)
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
			rows[i].key, isFound = l.columns[at].cell(a.inFull(), it), true
		}
	}
	if !isFound {
		return nil, usage("unknown_column", "unknown sort key %q; use a field from -o json or one of %s", name, strings.Join(headings(l), ", "))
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
func (a *app) inFull() *app { return &app{clock: a.clock, global: globalFlags{output: formatCSV}} }

// printCSV prints every column, also those of -o wide.
func printCSV(a *app, l listing[any], items []any, withHeadings bool) error {
	var b bytes.Buffer
	w := csv.NewWriter(&b)
	if withHeadings {
		w.Write(headings(l)) // a bytes.Buffer takes all
	}
	for _, it := range items {
		row := make([]string, len(l.columns))
		for i, c := range l.columns {
			row[i] = printable(c.cell(a, it))
			isPlaceholder := row[i] == "-" && c.head != "NAME"
			if a.global.output == formatCSV && !isPlaceholder && !c.right {
				row[i] = csvcell.Escape(row[i])
			}
		}
		w.Write(row)
	}
	w.Flush()
	return a.write(b.Bytes())
}

func printShapedColumns(a *app, items []any) error {
	documents, err := genericItems(items)
	if err != nil {
		return err
	}
	return printTable(a, shapedListing(a.shape.columns), documents)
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
