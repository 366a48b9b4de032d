package model

import (
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/cli/tui/data"
)

// State is everything that the screen shows. It can be written as JSON and read again.
type State struct {
	Now           time.Time
	Width, Height int
	Place         Place
	Kinds         data.Kinds
	Who           data.Identity
	Trouble       *data.Trouble // why nothing is known of who looks

	Link    data.Link
	HeardAt time.Time // of the server, at last

	Stack   []Frame // what was gone through to the frame on the screen, the last
	Ahead   []Frame // what was left by going back
	Before  []Frame // the stack before the last command
	LastID  int     // of a frame
	Prompt  *Prompt
	Dialog  *Dialog
	Flash   Flash
	Typed   []string // commands, the newest last
	IsWide  bool     // all columns
	IsFull  bool     // nothing but the table
	Theme   string
	IsASCII bool
	// Beats counts events by seconds, the newest last, for the pulse.
	Beats []int
}

// Place is where the dashboard looks, and what the caller's configuration allows there.
type Place struct {
	Server      string   `json:"server"`
	Context     string   `json:"context,omitempty"`
	Project     string   `json:"project,omitempty"`
	IsReadOnly  bool     `json:"read_only,omitempty"` // no key changes anything
	IsProtected bool     `json:"protected,omitempty"` // what destroys wants the name typed
	HasConsole  bool     `json:"has_console,omitempty"`
	Contexts    []string `json:"contexts,omitempty"`
}

// Frame is one view with what is loaded of it.
type Frame struct {
	ID       int
	View     string
	Kind     *data.Kind // nil in a built-in view
	Scope    data.Query // whose rows: where it was opened from
	Query    data.Query // the filter, as it may be typed again
	Page     data.Page
	Facts    []data.Note // known without asking
	Tokens   []string    // how the pages up to this one began; the first is ""
	Selected string      // id of a row
	Top      int         // first line on the screen
	Marked   map[string]bool
	SortBy   int // column and one; 0: as the server sorts
	IsDown   bool
	Changed  map[Spot]time.Time

	IsStale         bool // to be read again
	Asked, Answered int  // loads; an answer that is not to the last one is too late
	AskedAt         time.Time
	ReadAt          time.Time // zero: another page, or another filter, is on its way
	IsSearched      bool      // there are more than are here: the server looks for the text
	Want            int       // row to select in it
	Trouble         *data.Trouble
}

// Spot is a cell that has changed, as "row id/column".
type Spot string

// Flash is one line for a few seconds.
type Flash struct {
	Text      string
	IsTrouble bool
	At        time.Time
}

// flashFor is how long a flash stays, changedFor how long a changed cell is marked.
const (
	flashFor   = 8 * time.Second
	changedFor = 3 * time.Second
)

// New is the state before anything is known, on its way to the first view.
func New(now time.Time, place Place, theme string, isASCII bool) *State {
	return &State{Now: now, Place: place, Theme: theme, IsASCII: isASCII, Width: 80, Height: 24, Stack: []Frame{{View: "vms"}}}
}

// Frame is what is on the screen; there always is one.
func (s *State) Frame() *Frame { return &s.Stack[len(s.Stack)-1] }

// IsLoading reports whether an answer is on its way.
func (f *Frame) IsLoading() bool { return f.Asked != f.Answered }

// Wants is what the server is asked for. Text is looked for here, unless there is more
// than is here: then the server looks for it in the names.
func (f *Frame) Wants() data.Query {
	q := data.Query{}
	maps.Copy(q, f.Query)
	maps.Copy(q, f.Scope)
	if f.IsSearched && q[data.Text] != "" {
		q[data.Names] = q[data.Text]
	}
	delete(q, data.Text)
	if order := f.order(); order != "" {
		q[data.Order] = order
	}
	return q
}

// order is the server's word for the order of the rows; empty where it has none.
func (f *Frame) order() string {
	if f.SortBy == 0 {
		return ""
	}
	words := f.Source().Columns[f.SortBy-1].Order
	if f.IsDown {
		return words[1]
	}
	return words[0]
}

// IsWhole reports whether the rows here are all that there are.
func (f *Frame) IsWhole() bool { return len(f.Tokens) <= 1 && f.Page.Next == "" && !f.IsSearched }

// Source is the view of the catalogue that the frame shows; a text that was made here
// has one without columns.
func (f *Frame) Source() data.View {
	if f.Kind != nil {
		return f.Kind.View()
	}
	if v := (data.Kinds{}).Find(f.View); v != nil {
		return *v
	}
	return data.View{Name: f.View, IsText: true}
}

// Shows reports whether the column is one for the caller, and wanted.
func (s *State) Shows(c data.Column) bool { return c.Only.Allows(s.Who.IsOps) && (!c.Wide || s.IsWide) }

// Rows are those that the filter lets through, in the order of the screen.
func (f *Frame) Rows() []data.Row {
	rows := f.Page.Rows
	if text := f.Query[data.Text]; text != "" {
		rows = slices.DeleteFunc(slices.Clone(rows), func(r data.Row) bool { return !r.Matches(text) })
	}
	if f.SortBy > 0 {
		rows = slices.Clone(rows)
		slices.SortStableFunc(rows, func(a, b data.Row) int {
			order := a.Cells[f.SortBy-1].Compare(b.Cells[f.SortBy-1])
			if f.IsDown {
				return -order
			}
			return order
		})
	}
	return rows
}

// Row is the selected row of rows and where it is; -1 when there is none.
func (f *Frame) Row(rows []data.Row) (data.Row, int) {
	if len(rows) == 0 {
		return data.Row{}, -1
	}
	i := max(0, slices.IndexFunc(rows, func(r data.Row) bool { return r.ID == f.Selected }))
	return rows[i], i
}

// chosen are the marked rows, or else the selected one.
func (f *Frame) chosen() []data.Row {
	rows := f.Rows()
	marked := slices.DeleteFunc(slices.Clone(rows), func(r data.Row) bool { return !f.Marked[r.ID] })
	if len(marked) > 0 {
		return marked
	}
	if r, i := f.Row(rows); i >= 0 {
		return []data.Row{r}
	}
	return nil
}

// may reports whether the caller has one of the actions.
func (s *State) may(actions []string) bool {
	return slices.ContainsFunc(actions, func(a string) bool { return s.Who.Actions[a] })
}

func (s *State) say(text string)  { s.Flash = Flash{Text: text, At: s.Now} }
func (s *State) warn(text string) { s.Flash = Flash{Text: text, At: s.Now, IsTrouble: true} }
func (s *State) isWarned(w string) bool {
	if w != "" {
		s.warn(w)
	}
	return w != ""
}
