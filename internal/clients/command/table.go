package command

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"syscall"

	"github.com/lotuscloud/hcp/internal/clients/display"
)

const (
	columnGap = "  "
	// minColumn is how far a column is shortened before the last resort: the line wraps.
	minColumn = 8
)

// PrintTable prints without borders. On a terminal it is fitted to the width by
// shortening in the middle what nobody pastes; in a pipe every value is whole.
func PrintTable[T any](a *App, l Listing[T], items []T) error {
	return printWhole(a, untypedListing(l), UntypedItems(items))
}

// table is printed at once, or goes on: rows that come later line up with those
// that stand already.
type table struct {
	a       *App
	columns []Column[any]
	widths  []int // of the widest value so far
	goesOn  bool  // rows come later
	isBegun bool
}

// printWhole prints a table that gets no further rows.
func printWhole(a *App, l Listing[any], items []any) error {
	l.Columns = slices.Clone(l.Columns)
	for i, c := range l.Columns {
		if c.Matters != nil && slices.ContainsFunc(items, c.Matters) {
			l.Columns[i].IsWide = false
		}
	}
	return newTable(a, l, false).print(items)
}

func newTable(a *App, l Listing[any], goesOn bool) *table {
	t := &table{a: a, goesOn: goesOn}
	for _, c := range l.Columns {
		if !c.IsWide || a.Global.Output == FormatWide {
			t.columns = append(t.columns, c)
		}
	}
	return t
}

// print adds rows, the head before the first.
func (t *table) print(items []any) error {
	isFitted := t.a.Term.Out && t.a.Global.Output != FormatWide
	cells := t.cells(items)
	if !t.isBegun {
		t.begin(cells)
		for isFitted && t.dropSpare() {
			cells = t.cells(items)
			t.begin(cells)
		}
	}
	for i, w := range columnWidths(cells, len(t.columns)) {
		t.widths[i] = max(t.widths[i], w)
	}
	widths := slices.Clone(t.widths)
	if isFitted {
		fit(widths, t.kept(), t.a.Term.Width)
	}
	var b bytes.Buffer
	for r, row := range cells {
		isHead := r == 0 && !t.isBegun && !t.a.Global.noHeaders
		for i, cell := range row {
			writeCell(&b, display.Shorten(cell, widths[i]), widths[i], cellStyle{
				colour: cellColour(t.columns[i].State, isHead, cell), paint: t.a.Paints(t.a.Term.Out),
				right: t.columns[i].Right, isLast: i == len(row)-1})
		}
		b.WriteByte('\n')
	}
	t.isBegun = true
	return t.a.Write(b.Bytes())
}

func (t *table) begin(cells [][]string) {
	t.widths = columnWidths(cells, len(t.columns))
	for i, c := range t.columns {
		if t.goesOn {
			t.widths[i] = max(t.widths[i], c.room)
		}
	}
}

func (t *table) cells(items []any) [][]string {
	cells := make([][]string, 0, len(items)+1)
	if !t.isBegun && !t.a.Global.noHeaders {
		head := make([]string, len(t.columns))
		for i, c := range t.columns {
			head[i] = c.Head
		}
		cells = append(cells, head)
	}
	for _, it := range items {
		row := make([]string, len(t.columns))
		for i, c := range t.columns {
			row[i] = display.OrDash(display.Printable(c.Cell(t.a, it)))
			if i == 0 && t.a.Term.Out {
				row[i] = display.ShellQuote(row[i])
			}
		}
		cells = append(cells, row)
	}
	return cells
}

// dropSpare leaves out the last column that may be, if the line does not fit
// however much is shortened.
func (t *table) dropSpare() bool {
	least := slices.Clone(t.widths)
	fit(least, t.kept(), 0)
	if lineWidth(least) <= t.a.Term.Width {
		return false
	}
	for i, c := range slices.Backward(t.columns) {
		if c.spare {
			t.columns = slices.Delete(t.columns, i, i+1)
			return true
		}
	}
	return false
}

// kept says which columns are never shortened: the first is pasted.
func (t *table) kept() []bool {
	keep := make([]bool, len(t.columns))
	for i, c := range t.columns {
		keep[i] = c.Keep || i == 0
	}
	return keep
}

func columnWidths(cells [][]string, n int) []int {
	widths := make([]int, n)
	for _, row := range cells {
		for i, cell := range row {
			widths[i] = max(widths[i], display.Width(cell))
		}
	}
	return widths
}

// fit takes from the widest column that may be shortened until the line fits.
func fit(widths []int, keep []bool, total int) {
	for {
		widest := -1
		for i, w := range widths {
			if !keep[i] && w > minColumn && (widest < 0 || w > widths[widest]) {
				widest = i
			}
		}
		if lineWidth(widths) <= total || widest < 0 {
			return
		}
		widths[widest]--
	}
}

func lineWidth(widths []int) int {
	sum := len(columnGap) * (len(widths) - 1)
	for _, w := range widths {
		sum += w
	}
	return sum
}

type cellStyle struct {
	colour        display.Colour
	paint         bool
	right, isLast bool
}

func cellColour(isState, isHead bool, cell string) display.Colour {
	switch {
	case isHead:
		return display.Faint
	case isState:
		return display.WordColour(cell)
	}
	return display.Plain
}

func writeCell(b *bytes.Buffer, cell string, width int, s cellStyle) {
	pad := strings.Repeat(" ", max(0, width-display.Width(cell)))
	text := s.colour.Paint(cell, s.paint)
	switch {
	case s.right:
		b.WriteString(pad + text)
	case s.isLast:
		b.WriteString(text)
	default:
		b.WriteString(text + pad)
	}
	if !s.isLast {
		b.WriteString(columnGap)
	}
}

func IsBrokenPipe(err error) bool { return errors.Is(err, syscall.EPIPE) }
