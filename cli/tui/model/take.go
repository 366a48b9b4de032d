package model

import (
	"encoding/csv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/cli/tui/data"
	"github.com/lotuscloud/hcp/internal/clients/csvcell"
)

// console opens the machine's screen, in a browser or by an address that is told; serial
// is its serial line, in this terminal.
func (s *State) console() []Effect { return s.hcpctl(true, "vm", "console") }

func (s *State) serial() []Effect { return s.hcpctl(false, "vm", "console", "--type", "serial") }

// edit gives the machine as text to the user's editor. The command shows what would change,
// and asks.
func (s *State) edit() []Effect { return s.hcpctl(true, "vm", "edit") }

// hcpctl runs a command on the selected row.
func (s *State) hcpctl(isRead bool, words ...string) []Effect {
	f := s.Frame()
	r, at := f.Row(f.Rows())
	if at < 0 {
		return nil
	}
	return []Effect{Run{Args: append(words, r.ID), IsRead: isRead}}
}

func (s *State) copyID() []Effect {
	f := s.Frame()
	r, at := f.Row(f.Rows())
	if at < 0 {
		return nil
	}
	text := r.ID
	for _, n := range f.Page.Notes {
		if n.Label == data.TraceLabel {
			text = n.Cell.Text
		}
	}
	s.say("copied " + text)
	return []Effect{Copy{Text: text}}
}

// save writes the rows that are here, with all columns and times in full.
func (s *State) save() []Effect {
	f := s.Frame()
	var b strings.Builder
	w := csv.NewWriter(&b)
	var line []string
	for _, c := range f.Source().Columns {
		line = append(line, c.Head)
	}
	_ = w.Write(line) // into memory
	for _, r := range f.Rows() {
		line = line[:0]
		for _, c := range r.Cells {
			text := c.Text
			for _, t := range []time.Time{c.Since, c.Until} {
				if !t.IsZero() {
					text = t.UTC().Format(time.RFC3339)
				}
			}
			line = append(line, csvcell.Escape(text))
		}
		_ = w.Write(line)
	}
	w.Flush()
	return []Effect{Save{Name: f.View, Text: b.String()}}
}
