package tui

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"time"

	tea "charm.land/bubbletea/v2"

	"github.com/lotuscloud/hcp/cli/tui/data"
	"github.com/lotuscloud/hcp/cli/tui/model"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// tape keeps the last messages, so that what went wrong on a screen can be played again.
// It has two halves, each with the state in which it began; when the newer one is full,
// the older one goes.
type tape struct {
	old, fresh half
}

type half struct {
	lines bytes.Buffer
	count int
}

// What a half holds at most: together they are the last 1,000 to 2,000 messages.
const (
	halfMessages = 1000
	halfBytes    = 8 << 20
)

// entry is one line of a recording. The first has the state in place of a message.
type entry struct {
	At   time.Time       `json:"at"`
	Type string          `json:"type"`
	Msg  json.RawMessage `json:"msg"`
}

// startType marks the entry that holds the state.
const startType = "State"

// add keeps a message that comes to the state.
func (t *tape) add(now time.Time, m model.Msg, before *model.State) {
	if t.fresh.count >= halfMessages || t.fresh.lines.Len() >= halfBytes {
		t.old, t.fresh = t.fresh, half{}
	}
	if t.fresh.count == 0 {
		t.fresh.write(now, startType, before)
	}
	t.fresh.write(now, nameOf(m), m)
}

func (h *half) write(now time.Time, name string, v any) {
	raw, err := json.Marshal(v)
	if err == nil {
		raw, err = json.Marshal(entry{now, name, raw})
	}
	if err != nil {
		return // a message that cannot be written is missing in the recording, no more
	}
	h.count++
	h.lines.Write(raw)
	h.lines.WriteByte('\n')
}

// reader is a copy of the recording so far.
func (t *tape) reader() io.Reader {
	return io.MultiReader(bytes.NewReader(bytes.Clone(t.old.lines.Bytes())), bytes.NewReader(bytes.Clone(t.fresh.lines.Bytes())))
}

// messages are all that a recording can hold, by name.
func messages() map[string]reflect.Type {
	all := map[string]reflect.Type{}
	for _, m := range []any{model.Begun{}, model.Resized{}, model.Key{}, model.Pasted{}, model.Click{}, model.Wheel{}, model.Tick{}, model.Arrived{},
		model.Known{}, model.Loaded{}, model.Done{}, model.Told{}, data.Heard{}, data.Link{}} {
		all[nameOf(m)] = reflect.TypeOf(m)
	}
	return all
}

func nameOf(m any) string { return fmt.Sprintf("%T", m) }

// readRecording returns the state in which the recording begins and what came after it.
func readRecording(r io.Reader) (*model.State, []entry, error) {
	bad := func(line int, why string) error {
		return hcp.Errorf(hcp.CodeInvalidRequest, "bad_recording", "invalid dashboard recording at line %d: %s", line, why)
	}
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, halfBytes*4)
	var state *model.State
	entries := []entry{}
	for n := 1; lines.Scan(); n++ {
		var e entry
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			return nil, nil, bad(n, err.Error())
		}
		switch {
		case state == nil && e.Type != startType:
			return nil, nil, bad(n, "the initial state is missing")
		case state == nil:
			if err := json.Unmarshal(e.Msg, &state); err != nil {
				return nil, nil, bad(n, err.Error())
			}
		case e.Type != startType: // that of the second half follows from the first
			entries = append(entries, e)
		}
	}
	if err := lines.Err(); err != nil || state == nil {
		return nil, nil, bad(1, "the file is empty or a line is too long")
	}
	return state, entries, nil
}

// message is what the entry holds; ok is false for one of another version.
func (e entry) message() (m model.Msg, ok bool) {
	kind, has := messages()[e.Type]
	if !has {
		return nil, false
	}
	v := reflect.New(kind)
	if json.Unmarshal(e.Msg, v.Interface()) != nil {
		return nil, false
	}
	return v.Elem().Interface(), true
}

// longestPause cuts short the time in which nobody did anything.
const longestPause = time.Second

// played asks for the next entry.
type played struct{}

// next waits as long as it took then.
func (h *host) next() tea.Cmd {
	if len(h.replay) < 2 {
		return nil
	}
	pause := min(h.replay[1].At.Sub(h.replay[0].At), longestPause)
	return func() tea.Msg {
		done := make(chan struct{})
		h.Clock.AfterFunc(pause, func() { close(done) })
		<-done
		return played{}
	}
}

// play takes the next entry in place of what came: a key of whoever watches only goes on.
func (h *host) play(s *model.State, m model.Msg) tea.Cmd {
	if key, isKey := m.(model.Key); isKey && (key.Name == "q" || key.Name == "ctrl+c" || key.Name == "esc") {
		return tea.Quit
	}
	if _, isSize := m.(model.Resized); isSize || len(h.replay) == 0 {
		return nil
	}
	e := h.replay[0]
	if recorded, ok := e.message(); ok {
		s.Update(e.At, recorded)
	}
	if h.replay = h.replay[1:]; len(h.replay) == 0 {
		s.Update(e.At, model.Told{Text: "end of recording; press q to quit"})
	}
	if _, isKey := m.(model.Key); isKey {
		return nil
	}
	return h.next()
}
