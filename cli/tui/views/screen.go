package views

import (
	"fmt"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/lotuscloud/hcp/cli/tui/data"
	"github.com/lotuscloud/hcp/cli/tui/model"
	"github.com/lotuscloud/hcp/internal/clock"
)

// The least screen that the dashboard fits on. It is made for 80x24.
const (
	leastWidth  = 60
	leastHeight = 16
)

// Screen is what the terminal shows: Height lines, none wider than Width. cursor is
// where typing goes on, as column and line; ok is false when nothing is typed.
func Screen(s *model.State) (text string, column, line int, ok bool) {
	if s.Width < leastWidth || s.Height < leastHeight {
		words := fmt.Sprintf("The terminal is %dx%d, but the dashboard needs at least %dx%d. Enlarge it, or use hcpctl ui --plain.", s.Width, s.Height, leastWidth, leastHeight)
		return ansi.Wordwrap(words, max(1, s.Width), ""), 0, 0, false
	}
	t := ThemeOf(s.Theme, s.IsASCII)
	var lines []string
	if !s.IsFull {
		lines = append(lines, t.header(s), t.crumbs(s))
	}
	for _, n := range s.Notes() {
		lines = append(lines, t.note(s, n))
	}
	if s.Frame().Source().IsText {
		lines = append(lines, t.text(s, s.Room())...)
	} else {
		lines = append(lines, t.table(s, s.Room())...)
	}
	if !s.IsFull {
		lines = append(lines, t.flash(s), t.footer(s))
	} else if s.Prompt != nil || s.Flash.Text != "" {
		lines[len(lines)-1] = t.flash(s)
	}
	text = strings.Join(lines, "\n")
	if s.Dialog != nil {
		return t.dialog(s, text)
	}
	if s.Prompt != nil {
		line := len(lines) - 2
		if s.IsFull {
			line = len(lines) - 1
		}
		return text, 1 + ansi.StringWidth(s.Prompt.Text), line, true
	}
	return text, 0, 0, false
}

// header says where this is, who looks, and whether what is shown is true now.
func (t Theme) header(s *model.State) string {
	parts := []string{t.title.Render("HCP")}
	for _, badge := range []struct {
		on   bool
		text string
	}{{s.Place.IsProtected, " PROTECTED "}, {s.Place.IsReadOnly, " READ-ONLY "}} {
		if badge.on {
			parts = append(parts, t.badge.Render(badge.text))
		}
	}
	place := s.Place.Project
	if s.Who.IsOps {
		place = "operator"
	}
	for _, text := range []string{s.Place.Context, place} {
		if text != "" {
			parts = append(parts, t.accent.Render(data.Clean(text)))
		}
	}
	switch {
	case s.Trouble != nil:
		parts = append(parts, t.moods[bad].Render(s.Trouble.Text))
	case s.Who.Subject != "":
		parts = append(parts, t.quiet.Render(strings.TrimSpace(s.Who.Subject+" "+strings.Join(s.Who.Roles, ","))))
	}
	state, m := linkText(s)
	right := t.moods[m].Render(t.sign(m) + " " + state)
	if s.Width >= 100 {
		right = t.quiet.Render(s.Place.Server+"  ") + right
	}
	return t.spread(strings.Join(parts, "  "), "  "+right, s.Width)
}

// silentAfter is when a stream that is open and says nothing is no longer believed: it
// beats each 10 s.
const silentAfter = 30 * time.Second

func linkText(s *model.State) (string, mood) {
	silent := s.Now.Sub(s.HeardAt)
	switch {
	case s.Link.Ended && s.Link.Trouble != nil:
		return "not live: " + s.Link.Trouble.Code, bad
	case s.Link.Trouble != nil && s.HeardAt.IsZero():
		return "no response, retrying", warn
	case s.Link.Trouble != nil:
		return "stale " + clock.Coarse(silent) + ", reconnecting", warn
	case !s.Link.Up:
		return "connecting", busy
	case silent > silentAfter:
		return "no updates for " + clock.Coarse(silent), warn
	}
	return "live", good
}

// crumbs is the way to the view, its filter, and how much of it is here.
func (t Theme) crumbs(s *model.State) string {
	var way []string
	for _, f := range s.Stack[:len(s.Stack)-1] {
		way = append(way, f.View)
	}
	f := s.Frame()
	left := t.quiet.Render(strings.Join(append(way, ""), t.choose(" › ", " > "))) + t.title.Render(f.View)
	if q := f.Query.String(); q != "" {
		left += "  " + t.accent.Render("/"+q)
	}
	return t.spread(left, "  "+t.quiet.Render(t.amount(s)), s.Width)
}

func (t Theme) amount(s *model.State) string {
	f := s.Frame()
	var parts []string
	switch {
	case f.Trouble != nil && !f.ReadAt.IsZero():
		return "out of date: " + f.Trouble.Text
	case f.ReadAt.IsZero() && f.IsLoading():
		return "reading"
	case f.Source().IsText:
		if n := len(s.Lines()); n > s.Room() {
			return fmt.Sprintf("%d%%", min(100, (f.Top+s.Room())*100/n))
		}
		return ""
	}
	if n := len(f.Marked); n > 0 {
		parts = append(parts, fmt.Sprintf("%d marked", n))
	}
	before := (len(f.Tokens) - 1) * data.PageSize
	count := fmt.Sprintf("%d", len(f.Rows()))
	if before > 0 {
		count = fmt.Sprintf("%d to %d", before+1, before+len(f.Page.Rows))
	}
	if f.Page.Next != "" {
		count += ", more below"
	}
	parts = append(parts, count)
	if f.SortBy > 0 && !f.IsWhole() && f.Source().Columns[f.SortBy-1].Order[0] == "" {
		parts = append(parts, "sorted within this page")
	}
	if len(f.Source().Follows) == 0 && !f.ReadAt.IsZero() {
		parts = append(parts, "read "+clock.Coarse(s.Now.Sub(f.ReadAt))+" ago")
	}
	return strings.Join(parts, ", ")
}

func (t Theme) note(s *model.State, n data.Note) string {
	width := max(model.NoteIndent-2, len(n.Label)+1) // The name of a kind's field may be longer than the indent.
	return t.cut("  "+t.quiet.Render(t.fit(n.Label, width, false))+textOf(n.Cell, s.Now), s.Width)
}

// text draws exactly room lines of a text.
func (t Theme) text(s *model.State, room int) []string {
	f := s.Frame()
	all := s.Lines()
	if f.Trouble != nil && f.Page.Text == "" {
		all = strings.Split(ansi.Wordwrap(f.Trouble.String(), s.Width-4, ""), "\n")
	}
	var lines []string
	for _, l := range all[min(f.Top, len(all)):min(len(all), f.Top+room)] {
		lines = append(lines, t.cut("  "+l, s.Width))
	}
	for len(lines) < room {
		lines = append(lines, "")
	}
	return lines
}

// flash is the line for what was said last, and for what is typed.
func (t Theme) flash(s *model.State) string {
	if p := s.Prompt; p != nil {
		left := t.accent.Render(p.Sign) + p.Text + t.quiet.Render(s.Rest())
		return t.cut(left+t.quiet.Render("   "+strings.Join(s.Choices(), " ")), s.Width)
	}
	if s.Flash.IsTrouble {
		return t.moods[bad].Render(t.cut(t.sign(bad)+" "+s.Flash.Text, s.Width))
	}
	return t.quiet.Render(t.cut(s.Flash.Text, s.Width))
}

// footer shows the keys that do something here, as many as there is room for.
func (t Theme) footer(s *model.State) string {
	const help = "? help"
	var b strings.Builder
	for _, k := range s.Keys() {
		if k.Short == "" || k.Short == "help" || k.Short == "back" && len(s.Stack) == 1 {
			continue
		}
		next := t.title.Render(k.Keys[0]) + " " + t.quiet.Render(k.Short) + "  "
		if ansi.StringWidth(b.String())+ansi.StringWidth(next) > s.Width-len(help) {
			break
		}
		b.WriteString(next)
	}
	return t.spread(b.String(), t.title.Render("?")+t.quiet.Render(" help"), s.Width)
}
