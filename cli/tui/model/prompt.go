package model

import (
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/cli/tui/data"
)

// Prompt is the line that is typed into: a command behind ":", a filter behind "/".
type Prompt struct {
	Sign string
	Text string
	At   int // in the commands typed before, from the end
}

func (s *State) ask(sign, text string) []Effect {
	s.Prompt = &Prompt{Sign: sign, Text: text}
	return nil
}

// typed takes a key of a prompt.
func (s *State) typed(key string) []Effect {
	p := s.Prompt
	switch key {
	case "esc", "ctrl+c", "ctrl+g":
		s.Prompt = nil
	case "enter":
		s.Prompt = nil
		if p.Sign == "/" {
			return s.filter(p.Text)
		}
		if text := strings.TrimSpace(p.Text); text != "" && !slices.Contains(s.Typed, text) {
			s.Typed = append(s.Typed, text)
		}
		return s.command(p.Text)
	case "backspace":
		if r := []rune(p.Text); len(r) > 0 {
			p.Text = string(r[:len(r)-1])
		} else {
			s.Prompt = nil
		}
	case "ctrl+u":
		p.Text = ""
	case "ctrl+w":
		p.Text = p.Text[:strings.LastIndex(strings.TrimRight(p.Text, " "), " ")+1]
	case "tab", "right":
		p.Text += s.Rest()
	case "up", "down":
		if p.Sign == ":" && len(s.Typed) > 0 {
			p.At = max(0, min(p.At+map[string]int{"up": 1, "down": -1}[key], len(s.Typed)))
			p.Text = ""
			if p.At > 0 {
				p.Text = s.Typed[len(s.Typed)-p.At]
			}
		}
	case "space":
		p.Text += " "
	default:
		if len([]rune(key)) == 1 {
			p.Text += key
		}
	}
	return nil
}

func (s *State) paste(text string) {
	text = data.Clean(text)
	switch {
	case s.Prompt != nil:
		s.Prompt.Text += text
	case s.Dialog != nil:
		s.Dialog.Typed += text
	}
}

// Choices are what the last word of the prompt may become.
func (s *State) Choices() []string {
	if s.Prompt == nil {
		return nil
	}
	words := strings.Split(s.Prompt.Text, " ")
	last := words[len(words)-1]
	var all []string
	if s.Prompt.Sign == ":" && len(words) == 1 {
		for _, v := range s.Kinds.Views() {
			if v.Only.Allows(s.Who.IsOps) && v.IsRead() && v.Missing(nil) == "" {
				all = append(all, v.Name)
			}
		}
		all = append(all, "ctx", "help", "project", "quit", "theme")
	} else {
		all = s.choicesOf(words[0])
	}
	return slices.DeleteFunc(all, func(c string) bool { return last != "" && !strings.HasPrefix(c, last) || c == last })
}

// choicesOf are the arguments of a command, or of the filter of the frame.
func (s *State) choicesOf(command string) (all []string) {
	view := s.Frame().Source()
	if s.Prompt.Sign == ":" {
		switch command {
		case "ctx", "context":
			return slices.Clone(s.Place.Contexts)
		case "project":
			return slices.Clone(s.Who.Projects)
		case "theme":
			return Themes()
		}
		v := s.Kinds.Find(command)
		if v == nil {
			return nil
		}
		view = *v
	}
	for _, f := range view.Filters {
		all = append(all, f+"=")
	}
	for _, state := range view.States {
		all = append(all, "state="+state)
	}
	return all
}

// Rest completes the last word with what all choices have in common; with the first of
// them where they have nothing.
func (s *State) Rest() string {
	choices := s.Choices()
	if len(choices) == 0 || s.Prompt.Text == "" {
		return ""
	}
	last := s.Prompt.Text[strings.LastIndex(s.Prompt.Text, " ")+1:]
	common := choices[0]
	for _, c := range choices[1:] {
		for !strings.HasPrefix(c, common) {
			common = common[:len(common)-1]
		}
	}
	if common == last {
		common = choices[0]
	}
	return common[len(last):]
}

// Themes lists the colours to choose from.
func Themes() []string {
	return []string{"default", "dark", "light", "high-contrast", "deuteranopia", "tritanopia", "mono"}
}

// command does what was typed behind ":".
func (s *State) command(line string) []Effect {
	name, args, _ := strings.Cut(strings.TrimSpace(line), " ")
	args = strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(args), "/"))
	switch name {
	case "":
		return nil
	case "q", "quit", "exit":
		return []Effect{Quit{}}
	case "help":
		return s.help()
	case "ctx", "context":
		if args != "" {
			return []Effect{Go{Context: args}}
		}
	case "project":
		if args != "" {
			return []Effect{Go{Project: args}}
		}
	case "theme":
		if !slices.Contains(Themes(), args) {
			s.warn("valid themes are " + strings.Join(Themes(), ", "))
			return nil
		}
		s.Theme = args
		return nil
	}
	v := s.Kinds.Find(name)
	if v == nil {
		s.warn("unknown view " + name + "; press ? to list the views")
		return nil
	}
	q, wrong := v.ParseQuery(args)
	if s.isWarned(wrong) {
		return nil
	}
	return s.open(v.Name, q)
}

// filter changes what the frame selects. What only the text changes needs no server.
func (s *State) filter(typed string) []Effect {
	f := s.Frame()
	q, wrong := f.Source().ParseQuery(typed)
	if s.isWarned(wrong) {
		return nil
	}
	before := f.Wants()
	f.Query, f.Marked, f.Top = q, nil, 0
	f.IsSearched = f.Source().HasNames && !f.IsWhole()
	s.scroll()
	if maps.Equal(before, f.Wants()) {
		return nil
	}
	return s.turn(f, nil, 0)
}
