package model

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/cli/tui/data"
	"github.com/lotuscloud/hcp/internal/text/yamltext"
)

// helpView and yamlView are texts that are made here.
const (
	helpView = "help"
	yamlView = "yaml"
	factView = "facts"
)

// deepest bounds the way back.
const deepest = 20

// push puts a frame on the screen, above the one that is there.
func (s *State) push(f Frame) []Effect {
	s.LastID++
	f.ID = s.LastID
	if v := s.Kinds.Find(f.View); v != nil {
		f.Kind = v.Kind
	}
	s.Stack = append(s.Stack, f)
	s.Stack = slices.Delete(s.Stack, 0, max(0, len(s.Stack)-deepest))
	s.Ahead = nil
	return s.load(s.Frame())
}

// open begins a new way at a view.
func (s *State) open(view string, q data.Query) []Effect {
	if s.Stack[0].ID != 0 { // that of the very beginning shows nothing
		s.Before = s.Stack
	}
	s.Stack = nil
	return s.push(Frame{View: view, Query: q})
}

// enter goes to what lies behind the selected row.
func (s *State) enter() []Effect {
	f := s.Frame()
	r, at := f.Row(f.Rows())
	if at < 0 {
		return nil
	}
	if f.View == "projects" && !s.Who.IsOps {
		return []Effect{Go{Project: r.Name}}
	}
	v, q, ok := f.Source().Behind(r, s.Who.IsOps)
	if !ok {
		return s.describe()
	}
	return s.push(Frame{View: v.Name, Scope: q, Facts: s.crumb(r)})
}

// crumb says under a view whose it is: an id in the query tells nobody anything.
func (s *State) crumb(r data.Row) []data.Note {
	f := s.Frame()
	if len(f.Source().Columns) == 0 || f.View == "jobs" || f.View == "job" {
		return nil // the view behind tells it
	}
	noun := strings.TrimSuffix(f.View, "s")
	if f.Kind != nil {
		noun = f.Kind.Noun
	}
	return []data.Note{{Label: "Resource", Cell: data.Cell{Text: noun + " " + r.Name}}}
}

// back leaves the frame; what it showed can be gone to again.
func (s *State) back() []Effect {
	f := s.Frame()
	if len(f.Query[data.Text]) > 0 && len(s.Stack) == 1 { // esc takes the filter away first
		return s.filter("")
	}
	if len(s.Stack) < 2 {
		return nil
	}
	s.Ahead = append(s.Ahead, *f)
	s.Stack = s.Stack[:len(s.Stack)-1]
	return s.again()
}

func (s *State) forward() []Effect {
	if len(s.Ahead) == 0 {
		return nil
	}
	s.Stack = append(s.Stack, s.Ahead[len(s.Ahead)-1])
	s.Ahead = s.Ahead[:len(s.Ahead)-1]
	return s.again()
}

// swap goes to the view before the last command, and back.
func (s *State) swap() []Effect {
	if len(s.Before) == 0 {
		return nil
	}
	s.Stack, s.Before = s.Before, s.Stack
	return s.again()
}

// again reads what was left some time ago; it shows its old rows until then.
func (s *State) again() []Effect {
	f := s.Frame()
	s.scroll()
	return s.load(f)
}

// describe tells all of the selected row, and why it is where it is.
func (s *State) describe() []Effect {
	f := s.Frame()
	r, at := f.Row(f.Rows())
	if at < 0 {
		return nil
	}
	var facts []data.Note
	for i, c := range f.Source().Columns {
		if cell := r.Cells[i]; cell != (data.Cell{}) && cell.Bar == nil && !c.State {
			facts = append(facts, data.Note{Label: title(c.Head), Cell: cell})
		}
	}
	switch {
	case f.View == "vms" || f.Kind != nil:
		return s.push(Frame{View: "story", Scope: data.Query{"vm": r.ID}, Facts: facts})
	case f.View == "jobs" || f.View == "job":
		return s.push(Frame{View: "story", Scope: data.Query{"job": r.Refs["job"]}})
	}
	return s.push(Frame{View: factView, Facts: facts, Page: data.Page{Text: yamlOf(r)}})
}

func title(head string) string { return head[:1] + strings.ToLower(head[1:]) }

func (s *State) yaml() []Effect {
	f := s.Frame()
	r, at := f.Row(f.Rows())
	if at < 0 {
		return nil
	}
	return s.push(Frame{View: yamlView, Facts: s.crumb(r), Page: data.Page{Text: yamlOf(r)}})
}

// yamlOf is the row as the API shows it.
func yamlOf(r data.Row) string {
	if !json.Valid(r.Doc) {
		return "no details available"
	}
	b, err := yamltext.FromJSON(r.Doc)
	if err != nil {
		return "cannot convert to YAML: " + err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(b)), "\n")
	for i := range lines {
		lines[i] = data.Clean(lines[i])
	}
	return strings.Join(lines, "\n")
}

// belongs opens another view of what the selected row refers to.
func (s *State) belongs(view, by string) []Effect {
	f := s.Frame()
	r, at := f.Row(f.Rows())
	if at < 0 || r.Refs[by] == "" {
		return nil
	}
	return s.push(Frame{View: view, Scope: data.Query{by: r.Refs[by]}, Facts: s.crumb(r)})
}
