package tui

import (
	"fmt"
	"testing"

	"github.com/lotuscloud/hcp/cli/tui/data"
	"github.com/lotuscloud/hcp/cli/tui/model"
)

// allKeys are those of a keyboard, as Bubble Tea names them.
func allKeys() []string {
	keys := []string{"enter", "esc", "tab", "space", "backspace", "delete", "up", "down", "left", "right", "home", "end", "pgup", "pgdown", "f1", "f5", "ctrl+space"}
	for r := '!'; r <= '~'; r++ {
		keys = append(keys, string(r))
	}
	for r := 'a'; r <= 'z'; r++ {
		keys = append(keys, "ctrl+"+string(r), "alt+"+string(r))
	}
	return keys
}

// Complaint 8 of users of other dashboards: one key deleted in production, and a dialog
// had OK under Enter. Every key in every view, and Enter after it, sends nothing but reads.
func TestNoKeyChangesAnythingByItself(t *testing.T) {
	for _, isOps := range []bool{false, true} {
		s := newServer(t, 3)
		l := sit(t, s, isOps, model.Place{})
		dialogs := 0
		for _, v := range data.Views() {
			for _, key := range allKeys() {
				l.state.Prompt, l.state.Dialog = nil, nil
				l.take(model.Begun{View: v.Name + " " + map[bool]string{true: "job=job_1"}[v.Name == "job"]})
				l.keys(key)
				if l.state.Dialog != nil {
					dialogs++
				}
				l.keys("enter")
				if n := len(s.seen) - s.asked("GET"); n > 0 {
					t.Fatalf("%s in %s changed something: %v", key, v.Name, s.seen)
				}
				s.mu.Lock()
				s.seen = nil // Otherwise each key would search the requests of all earlier ones.
				s.mu.Unlock()
			}
		}
		if dialogs < 4 {
			t.Errorf("only %d keys asked anything: the test does not reach what changes things", dialogs)
		}
	}
}

// What a dialog's button says is what it does, to the row that was selected, once.
func TestAButtonDoesWhatItSays(t *testing.T) {
	for _, c := range []struct {
		view string
		keys []string
		want string
	}{
		{"vms", []string{"j", "s", "right", "enter"}, "POST /v1/projects/demo/vms/vm_1/stop"},
		{"vms", []string{"s", "tab", "tab", "enter"}, "POST /v1/projects/demo/vms/vm_0/reboot"},
		{"vms", []string{"ctrl+d", "right", "enter"}, "DELETE /v1/projects/demo/vms/vm_0"},
		{"jobs", []string{"x", "right", "enter"}, "POST /v1/projects/demo/jobs/job_1/cancel"},
		{"job job=job_1", []string{"r", "right", "enter"}, "POST /v1/projects/demo/jobs/job_1/retry"},
	} {
		t.Run(fmt.Sprint(c.view, c.keys), func(t *testing.T) {
			s := newServer(t, 3)
			l := sit(t, s, false, model.Place{})
			l.take(model.Begun{View: c.view})
			l.keys(c.keys...)
			if s.asked(c.want) != 1 || len(s.seen)-s.asked("GET") != 1 {
				t.Errorf("want one %s in %v", c.want, s.seen)
			}
		})
	}
}

func TestMarkedRowsGoTogether(t *testing.T) {
	s := newServer(t, 5)
	l := sit(t, s, false, model.Place{})
	l.take(model.Begun{View: "vms"})
	l.keys("space", "j", "space", "s", "right", "enter")
	if s.asked("POST /v1/projects/demo/vms/vm_0/start") != 1 || s.asked("POST /v1/projects/demo/vms/vm_2/start") != 1 || s.asked("POST") != 2 {
		t.Error(s.seen)
	}
}

// A place that is read-only has none of the keys; a protected one wants the name typed.
func TestAPlaceMayForbid(t *testing.T) {
	s := newServer(t, 3)
	l := sit(t, s, false, model.Place{IsReadOnly: true})
	l.take(model.Begun{View: "vms"})
	for _, key := range []string{"s", "ctrl+d", "c"} {
		if l.keys(key); l.state.Dialog != nil {
			t.Errorf("%s opens %q", key, l.state.Dialog.Title)
		}
	}
	l = sit(t, s, false, model.Place{IsProtected: true})
	l.take(model.Begun{View: "vms"})
	if l.keys("ctrl+d", "right", "enter"); s.asked("DELETE") != 0 || l.state.Dialog == nil {
		t.Errorf("a protected place let go of a machine: %v", s.seen)
	}
	if l.keys("w", "e", "b", "-", "0", "enter"); s.asked("DELETE") != 1 {
		t.Errorf("the name was typed, and nothing was deleted: %v", s.seen)
	}
}

// 20,000 machines are looked at page by page: never more rows here, nor requests, than the
// screen is about.
func TestManyMachinesStayAtTheServer(t *testing.T) {
	s := newServer(t, 20000)
	l := sit(t, s, false, model.Place{})
	before := len(s.seen)
	l.take(model.Begun{View: "vms"})
	for range 3*data.PageSize - 1 {
		l.keys("j")
		if n := len(l.state.Frame().Page.Rows); n > data.PageSize {
			t.Fatalf("%d rows are held", n)
		}
	}
	if f := l.state.Frame(); f.Selected != fmt.Sprintf("vm_%d", 3*data.PageSize-1) {
		t.Errorf("after %d rows down it is at %s", 3*data.PageSize-1, f.Selected)
	}
	if n := len(s.seen) - before; n != 3 {
		t.Errorf("%d requests for three pages", n)
	}
	for range data.PageSize {
		l.keys("k")
	}
	if f := l.state.Frame(); f.Selected != fmt.Sprintf("vm_%d", 2*data.PageSize-1) {
		t.Errorf("a page up again it is at %s", f.Selected)
	}
}
