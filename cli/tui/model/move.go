package model

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/lotuscloud/hcp/cli/tui/data"
)

// Room is how many lines the frame has for its rows or its text: the whole screen but
// for header, title, notes, headings and footer.
func (s *State) Room() int {
	f := s.Frame()
	lines := s.Height - 4 // header, title, flash, keys
	if s.IsFull {
		lines = s.Height - 1
	}
	lines -= len(s.Notes())
	if !f.Source().IsText {
		lines-- // headings
	}
	return max(1, lines)
}

// Notes are the lines above the rows, as many as the screen can spare.
func (s *State) Notes() (lines []data.Note) {
	f := s.Frame()
	for _, n := range slices.Concat(f.Facts, f.Page.Notes) {
		for i, text := range strings.Split(ansi.Wordwrap(n.Cell.Text, s.Width-NoteIndent-1, ""), "\n") {
			part := n
			part.Cell.Text = text
			if i > 0 {
				part.Label = ""
			}
			lines = append(lines, part)
		}
	}
	if f.View == "pulse" {
		lines = append(lines, data.Note{Label: "Events", Cell: data.Cell{Text: s.pace()}})
	}
	return lines[:min(len(lines), max(1, s.Height*2/5))]
}

// NoteIndent is where the text of a note begins.
const NoteIndent = 13

// lines is how much there is to scroll through.
func (s *State) lines() int {
	f := s.Frame()
	if f.Source().IsText {
		return len(s.Lines())
	}
	return len(f.Rows())
}

// Lines are those of a text, wrapped to the screen.
func (s *State) Lines() []string {
	text := s.Frame().Page.Text
	if s.Frame().View == helpView {
		text = s.helpText()
	}
	var lines []string
	for line := range strings.SplitSeq(text, "\n") {
		lines = append(lines, hang(line, s.Width-4)...)
	}
	return lines
}

// hang wraps a line of label and text, so that what goes on stands under the text.
func hang(line string, width int) []string {
	indent := 0
	if at := strings.LastIndex(line[:min(len(line), 28)], "  "); at >= 0 {
		indent = at + 2
	}
	parts := strings.Split(ansi.Wordwrap(line[indent:], width-indent, ""), "\n")
	for i := range parts {
		parts[i] = strings.Repeat(" ", indent) + parts[i]
	}
	parts[0] = line[:indent] + parts[0][indent:]
	return parts
}

// pace draws the events of the last minute, two seconds a sign.
func (s *State) pace() string {
	signs, sum := []rune("▁▂▃▄▅▆▇█"), 0
	if s.IsASCII {
		signs = []rune("_.-=+*#@")
	}
	var line []rune
	for i := 1; i < len(s.Beats); i += 2 {
		n := s.Beats[i-1] + s.Beats[i]
		line = append(line, signs[min(bits.Len(uint(n)), len(signs)-1)])
		sum += n
	}
	return fmt.Sprintf("%s %d in the last minute", string(line), sum)
}

// move goes down by n rows, up when n is negative; past the end comes the next page.
func (s *State) move(n int) []Effect {
	f := s.Frame()
	if f.Source().IsText {
		f.Top = max(0, min(f.Top+n, s.lines()-s.Room()))
		return nil
	}
	rows := f.Rows()
	_, at := f.Row(rows)
	switch {
	case at < 0 || f.ReadAt.IsZero(): // one page at a time, however long the key is held
		return nil
	case n > 0 && at == len(rows)-1 && f.Page.Next != "":
		return s.turn(f, append(slices.Clone(f.Tokens), f.Page.Next), 0)
	case n < 0 && at == 0 && len(f.Tokens) > 1:
		return s.turn(f, f.Tokens[:len(f.Tokens)-1], data.PageSize)
	}
	f.Selected = rows[max(0, min(at+n, len(rows)-1))].ID
	s.scroll()
	return nil
}

// turn reads another page, whose rows take the place of those that are here; want is
// the row to select there.
func (s *State) turn(f *Frame, tokens []string, want int) []Effect {
	f.Tokens, f.Want, f.ReadAt = tokens, want, time.Time{}
	return s.load(f)
}

// scroll brings the selected row onto the screen.
func (s *State) scroll() {
	f := s.Frame()
	if f.Source().IsText {
		f.Top = max(0, min(f.Top, s.lines()-s.Room()))
		return
	}
	rows := f.Rows()
	_, at := f.Row(rows)
	room := s.Room()
	f.Top = max(0, min(f.Top, at, len(rows)-room))
	if at >= f.Top+room {
		f.Top = at - room + 1
	}
}

func (s *State) top() []Effect { return s.move(-min(s.lines(), s.at())) }

func (s *State) bottom() []Effect { return s.move(max(0, s.lines()-1-s.at())) }

// at is the selected row, or the first line of a text.
func (s *State) at() int {
	f := s.Frame()
	if f.Source().IsText {
		return f.Top
	}
	_, at := f.Row(f.Rows())
	return at
}

func (s *State) mark() []Effect {
	f := s.Frame()
	r, at := f.Row(f.Rows())
	if at < 0 {
		return nil
	}
	if f.Marked == nil {
		f.Marked = map[string]bool{}
	}
	if f.Marked[r.ID] {
		delete(f.Marked, r.ID)
	} else {
		f.Marked[r.ID] = true
	}
	if at == len(f.Rows())-1 {
		return nil // the next page would let go of the marks
	}
	return s.move(1)
}

// markRange marks from the nearest marked row above, or the first, to the selected one.
func (s *State) markRange() []Effect {
	f := s.Frame()
	rows := f.Rows()
	_, at := f.Row(rows)
	from := at
	for from > 0 && !f.Marked[rows[from].ID] {
		from--
	}
	if f.Marked == nil {
		f.Marked = map[string]bool{}
	}
	for _, r := range rows[max(from, 0) : at+1] {
		f.Marked[r.ID] = true
	}
	return nil
}

// click selects the row of a line of the screen.
func (s *State) click(line int) {
	f := s.Frame()
	first := s.Height - s.Room() - 2
	if s.IsFull {
		first = s.Height - s.Room()
	}
	rows := f.Rows()
	if i := f.Top + line - first; s.Dialog == nil && line >= first && i < len(rows) && i >= 0 {
		f.Selected = rows[i].ID
	}
}

// sort goes to the next column, and behind the last back to the server's order.
func (s *State) sort() []Effect {
	f := s.Frame()
	before, columns := f.order(), f.Source().Columns
	for f.SortBy = (f.SortBy + 1) % (len(columns) + 1); f.SortBy > 0 && !s.Shows(columns[f.SortBy-1]); {
		f.SortBy = (f.SortBy + 1) % (len(columns) + 1)
	}
	f.IsDown = false
	return s.ordered(before)
}

func (s *State) reverse() []Effect {
	f := s.Frame()
	if f.SortBy == 0 {
		s.say("press S to choose a sort column first")
		return nil
	}
	before := f.order()
	f.IsDown = !f.IsDown
	return s.ordered(before)
}

// ordered reads the list anew if the server sorts it; else the rows that are here are.
func (s *State) ordered(before string) []Effect {
	f := s.Frame()
	if f.order() != before && !f.IsWhole() {
		return s.turn(f, nil, 0)
	}
	s.scroll()
	return nil
}
