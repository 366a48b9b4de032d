package load

import (
	"fmt"
	"slices"
	"strings"
)

// A page of documentation has places that the benchmark writes, each between two
// comments that a reader does not see. The benchmark leaves the rest unchanged.
func marks(name string) (begin, end string) {
	return "<!-- make bench writes " + name + " -->\n", "<!-- end of " + name + " -->"
}

// place is what stands at a place of the page.
func place(page, name string) (string, error) {
	begin, end := marks(name)
	_, rest, begins := strings.Cut(page, begin)
	text, _, ends := strings.Cut(rest, end)
	if !begins || !ends {
		return "", fmt.Errorf("the page has no place %q: it wants the lines %q and %q", name, strings.TrimSpace(begin), end)
	}
	return text, nil
}

// replace puts text there.
func replace(page, name, text string) (string, error) {
	old, err := place(page, name)
	if err != nil {
		return "", err
	}
	begin, end := marks(name)
	return strings.Replace(page, begin+old+end, begin+text+end, 1), nil
}

const baselineHeader = "| Sections | System | Flushes/s (1, 64 writers) | Loopback requests/s | Store alone, creates/s (1, 16, 64 writers) |\n" +
	"|---|---|---|---|---|\n"

// withBaseline returns the baseline table with a section moved to the row of the current run, whose
// measurements are cells. The table has one row for each run that still has a section on the page.
func withBaseline(table, section, cells string) string {
	var b strings.Builder
	b.WriteString(baselineHeader)
	placed := false
	for row := range strings.Lines(strings.TrimPrefix(table, baselineHeader)) {
		list, measured, _ := strings.Cut(strings.Trim(row, "| \n"), " | ")
		names := slices.DeleteFunc(strings.Split(list, ", "), func(name string) bool { return name == section })
		if measured == cells {
			names, placed = append(names, section), true
		}
		if len(names) > 0 {
			fmt.Fprintf(&b, "| %s | %s |\n", strings.Join(names, ", "), measured)
		}
	}
	if !placed {
		fmt.Fprintf(&b, "| %s | %s |\n", section, cells)
	}
	return b.String()
}
