package cli

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"syscall"
)

const (
	columnGap = "  "
	// minColumn is how far a column is shortened before the last resort: the line wraps.
	minColumn = 8
)

// printTable prints without borders. On a terminal it is fitted to the width by
// shortening in the middle what nobody pastes; in a pipe every value is whole.
func printTable[T any](a *app, l listing[T], items []T) error {
	return newTable(a, untypedListing(l), false).print(untypedItems(items))
}

// table is printed at once, or goes on: rows that come later line up with those
// that stand already.
type table struct {
	a       *app
	columns []column[any]
	widths  []int // of the widest value so far
	goesOn  bool  // rows come later
	isBegun bool
}

func newTable(a *app, l listing[any], goesOn bool) *table {
	t := &table{a: a, goesOn: goesOn}
	for _, c := range l.columns {
		if !c.isWide || a.global.output == formatWide {
			t.columns = append(t.columns, c)
		}
	}
	return t
}

// print adds rows, the head before the first.
func (t *table) print(items []any) error {
	isFitted := t.a.term.out && t.a.global.output != formatWide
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
		fit(widths, t.kept(), t.a.term.width)
	}
	var b bytes.Buffer
	for r, row := range cells {
		isHead := r == 0 && !t.isBegun && !t.a.global.noHeaders
		for i, cell := range row {
			writeCell(&b, shorten(cell, widths[i]), widths[i], cellStyle{
				colour: cellColour(t.columns[i].state, isHead, cell), paint: t.a.paints(t.a.term.out),
				right: t.columns[i].right, isLast: i == len(row)-1})
		}
		b.WriteByte('\n')
	}
	t.isBegun = true
	return t.a.write(b.Bytes())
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
	if !t.isBegun && !t.a.global.noHeaders {
		head := make([]string, len(t.columns))
		for i, c := range t.columns {
			head[i] = c.head
		}
		cells = append(cells, head)
	}
	for _, it := range items {
		row := make([]string, len(t.columns))
		for i, c := range t.columns {
			row[i] = orDash(printable(c.cell(t.a, it)))
			if i == 0 && t.a.term.out {
				row[i] = shellQuote(row[i])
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
	if lineWidth(least) <= t.a.term.width {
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
		keep[i] = c.keep || i == 0
	}
	return keep
}

func columnWidths(cells [][]string, n int) []int {
	widths := make([]int, n)
	for _, row := range cells {
		for i, cell := range row {
			widths[i] = max(widths[i], displayWidth(cell))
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
	colour        colour
	paint         bool
	right, isLast bool
}

func cellColour(isState, isHead bool, cell string) colour {
	switch {
	case isHead:
		return faint
	case isState:
		return wordColour(cell)
	}
	return plain
}

func writeCell(b *bytes.Buffer, cell string, width int, s cellStyle) {
	pad := strings.Repeat(" ", max(0, width-displayWidth(cell)))
	text := s.colour.paint(cell, s.paint)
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

func isBrokenPipe(err error) bool { return errors.Is(err, syscall.EPIPE) }
