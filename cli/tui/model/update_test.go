package model

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cli/tui/data"
	"github.com/lotuscloud/hcp/domain/hcp"
)

var begin = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

// screen plays messages to a state and counts what it asks for.
type screen struct {
	*State
	at    time.Time
	loads []Load
	all   []Effect
}

func newScreen(view string) *screen {
	s := &screen{State: New(begin, Place{Server: "http://hcp", Project: "demo"}, "mono", false), at: begin}
	s.send(Known{Who: data.Identity{Subject: "ann", Actions: map[string]bool{"vm.start": true, "vm.stop": true, "vm.delete": true}}})
	s.send(Begun{View: view})
	return s
}

func (s *screen) send(msgs ...Msg) {
	for _, m := range msgs {
		for _, e := range s.Update(s.at, m) {
			s.all = append(s.all, e)
			if l, is := e.(Load); is {
				s.loads = append(s.loads, l)
			}
		}
	}
}

func (s *screen) keys(names ...string) {
	for _, n := range names {
		s.send(Key{n})
	}
}

// answer gives the last load these rows: "web-1 running".
func (s *screen) answer(next string, rows ...string) {
	p := data.Page{Next: next}
	for _, r := range rows {
		var name, state string
		fmt.Sscan(r, &name, &state)
		cells := make([]data.Cell, 12)
		cells[0].Text, cells[1].Text = name, state
		p.Rows = append(p.Rows, data.Row{ID: "vm_" + name, Name: name, Cells: cells, Refs: map[string]string{"vm": "vm_" + name}})
	}
	last := s.loads[len(s.loads)-1]
	s.send(Loaded{Frame: last.Frame, Ask: last.Ask, Page: p})
}

func event(t hcp.EventType, vm string) data.Heard {
	return data.Heard{Count: 1, Events: []v1.Event{{Type: t, VM: hcp.VMID(vm)}}}
}

func TestTheSelectionFollowsTheRow(t *testing.T) {
	s := newScreen("vms")
	s.answer("", "a running", "b running", "c running")
	s.keys("j")
	for _, c := range []struct {
		what string
		rows []string
		want string
	}{
		{"a new one comes before it", []string{"new creating", "a running", "b running", "c running"}, "vm_b"},
		{"it is gone: its neighbour", []string{"new creating", "a running", "c running"}, "vm_c"},
		{"all are gone but one", []string{"a running"}, "vm_a"},
	} {
		s.keys("ctrl+l")
		s.answer("", c.rows...)
		if s.Frame().Selected != c.want {
			t.Errorf("%s: %s is selected, want %s", c.what, s.Frame().Selected, c.want)
		}
	}
}

func TestWhatHasChangedIsMarkedForAMoment(t *testing.T) {
	s := newScreen("vms")
	s.answer("", "a running")
	if len(s.Frame().Changed) != 0 {
		t.Error("all of the first page is marked")
	}
	s.keys("ctrl+l")
	s.answer("", "a stopped", "b running")
	want := map[Spot]time.Time{SpotOf("vm_a", 1): begin, SpotOf("vm_b", 0): begin}
	if got := s.Frame().Changed; !reflect.DeepEqual(got, want) {
		t.Errorf("marked: %v", got)
	}
	s.at = begin.Add(changedFor)
	s.send(Tick{})
	if len(s.Frame().Changed) != 0 {
		t.Error("the marks stay")
	}
}

// Complaint 10 of users of other dashboards: thousands of objects, and the server is
// hammered. However much happens there is one read a second, and none while nothing does.
func TestRequestsAreBounded(t *testing.T) {
	s := newScreen("vms")
	s.answer("", "a running")
	for range 600 { // a minute of storm
		s.at = s.at.Add(100 * time.Millisecond)
		before := len(s.loads)
		if s.send(event(hcp.EventVMStarted, "vm_a")); len(s.loads) > before {
			s.answer("", "a running")
		}
	}
	if n := len(s.loads); n > 62 || n < 30 {
		t.Errorf("%d reads in a minute of storm", n)
	}
	s.send(Tick{})
	quiet := len(s.loads)
	for range 3600 {
		s.at = s.at.Add(time.Second)
		s.send(Tick{}, data.Link{Up: true}, event(hcp.EventVMStarted, "vm_of_another_page"))
	}
	if n := len(s.loads) - quiet; n > 1 {
		t.Errorf("%d reads in an hour in which nothing on the screen changed", n)
	}
}

// A job that tried again and failed left no event: the countdown stood at "now" for good.
func TestACountdownThatIsOverIsLookedAt(t *testing.T) {
	s := newScreen("jobs")
	last := s.loads[len(s.loads)-1]
	s.send(Loaded{Frame: last.Frame, Ask: last.Ask, Page: data.Page{Notes: []data.Note{{Cell: data.Cell{Until: begin.Add(5 * time.Second)}}}}})
	for second := range 9 {
		s.at = begin.Add(time.Duration(second) * time.Second)
		if s.send(Tick{}); len(s.loads) > 1 != (second >= 5) {
			t.Errorf("after %d s there were %d reads", second, len(s.loads))
		}
	}
	if len(s.loads) != 2 {
		t.Errorf("%d reads while the answer is on its way", len(s.loads))
	}
}

func TestALostStreamLeavesTheRows(t *testing.T) {
	s := newScreen("vms")
	s.send(data.Link{Up: true})
	s.answer("", "a running")
	trouble := &data.Trouble{Code: "UNAVAILABLE", Text: "no answer"}
	s.send(data.Link{Trouble: trouble})
	s.keys("ctrl+l")
	last := s.loads[len(s.loads)-1]
	s.send(Loaded{Frame: last.Frame, Ask: last.Ask, Trouble: trouble})
	if len(s.Frame().Rows()) != 1 || s.Frame().Trouble == nil {
		t.Error("the rows are gone, or nobody says that they are old")
	}
	reads := len(s.loads)
	s.at = s.at.Add(2 * time.Second)
	s.send(data.Link{Up: true})
	s.at = s.at.Add(againAfter)
	s.send(Tick{})
	if len(s.loads) == reads {
		t.Error("what was missed is not read when the stream is back")
	}
}

// An answer that comes late belongs to a page that nobody looks at any more.
func TestALateAnswerIsDropped(t *testing.T) {
	s := newScreen("vms")
	old := s.loads[len(s.loads)-1]
	s.keys("/")
	s.send(Pasted{"stopped"})
	s.keys("enter")
	s.answer("", "b stopped")
	s.send(Loaded{Frame: old.Frame, Ask: old.Ask, Page: data.Page{Text: "late"}})
	if rows := s.Frame().Rows(); len(rows) != 1 || rows[0].Name != "b" {
		t.Errorf("it shows %v", rows)
	}
}

func TestCommands(t *testing.T) {
	for _, c := range []struct {
		typed string
		want  Load
		flash string
	}{
		{typed: "jobs state=failed", want: Load{View: "jobs", Query: data.Query{"state": "failed"}}},
		{typed: "job-list failed", want: Load{View: "jobs", Query: data.Query{"state": "failed"}}},
		{typed: "vms -l tier=web", want: Load{View: "vms", Query: data.Query{"label": "tier=web"}}},
		{typed: "vms tier=web", want: Load{View: "vms", Query: data.Query{"label": "tier=web"}}},
		{typed: "vms /web", want: Load{View: "vms", Query: data.Query{}}},
		{typed: "jobs colour=red", flash: "jobs cannot be filtered by colour; valid filters are state, kind, vm, project, cluster"},
		{typed: "nonsense", flash: "unknown view nonsense; press ? to list the views"},
		{typed: "theme pink", flash: "valid themes are default, dark, light, high-contrast, deuteranopia, tritanopia, mono"},
	} {
		s := newScreen("zones")
		s.loads = nil
		s.keys(":")
		s.send(Pasted{c.typed})
		s.keys("enter")
		if c.flash != "" {
			if s.Flash.Text != c.flash || len(s.loads) > 0 {
				t.Errorf(":%s says %q", c.typed, s.Flash.Text)
			}
			continue
		}
		if len(s.loads) != 1 || s.loads[0].View != c.want.View || !reflect.DeepEqual(s.loads[0].Query, c.want.Query) {
			t.Errorf(":%s asks for %+v", c.typed, s.loads)
		}
	}
}

// Words were looked for in the hundred rows that were here, and 19,900 were not.
func TestWordsAreLookedForWhereTheRowsAre(t *testing.T) {
	filter := func(s *screen, typed string) {
		s.keys("/", "ctrl+u")
		s.send(Pasted{typed})
		s.keys("enter")
	}
	s := newScreen("vms")
	s.answer("", "a running", "b stopped")
	if filter(s, "b"); len(s.loads) != 1 || len(s.Frame().Rows()) != 1 {
		t.Errorf("all rows are here, and the server is asked: %+v", s.loads[1:])
	}
	s = newScreen("vms")
	s.answer("more", "a running", "b stopped")
	for _, c := range []struct {
		typed string
		want  data.Query
	}{
		{"b !old", data.Query{data.Names: "b !old"}},
		{"vcpus > 1 AND labels.tier = web", data.Query{data.Expression: "vcpus > 1 AND labels.tier = web"}},
		{"b state=running", data.Query{data.Names: "b", "state": "running"}},
	} {
		filter(s, c.typed)
		if got := s.loads[len(s.loads)-1].Query; !reflect.DeepEqual(got, c.want) {
			t.Errorf("/%s asks for %v, want %v", c.typed, got, c.want)
		}
		s.answer("", "b running")
	}
	s = newScreen("vms b") // what is more shows only when the first page is here
	s.answer("more", "a running")
	if got := s.loads[len(s.loads)-1].Query; got[data.Names] != "b" {
		t.Errorf("the server is asked for %v", got)
	}
}

func TestALongListIsSortedByTheServer(t *testing.T) {
	s := newScreen("vms")
	s.answer("more", "b running", "a running")
	for _, c := range []struct{ key, want string }{{"S", "name"}, {"R", "name desc"}} {
		s.keys(c.key)
		if got := s.loads[len(s.loads)-1].Query[data.Order]; got != c.want {
			t.Errorf("after %s the order is %q, want %q", c.key, got, c.want)
		}
		s.answer("more", "b running", "a running")
	}
}

func TestCompletion(t *testing.T) {
	for _, c := range []struct{ typed, want string }{
		{"j", "jobs"}, {"jobs st", "jobs state="}, {"jobs state=f", "jobs state=failed"}, {"theme h", "theme high-contrast"}, {"xyz", "xyz"},
	} {
		s := newScreen("vms")
		s.keys(":")
		s.send(Pasted{c.typed})
		if s.keys("tab"); s.Prompt.Text != c.want {
			t.Errorf("%q becomes %q, want %q", c.typed, s.Prompt.Text, c.want)
		}
	}
}

func TestTheWayThereAndBack(t *testing.T) {
	s := newScreen("vms")
	s.answer("", "a running", "b running")
	at := func(want string) {
		t.Helper()
		if got := s.Frame().View; got != want {
			t.Fatalf("it is in %s, want %s", got, want)
		}
	}
	s.keys("j", "enter")
	at("jobs")
	if got := s.Frame().Wants()["vm"]; got != "vm_b" {
		t.Errorf("the jobs are those of %s", got)
	}
	s.keys("?")
	at("help")
	s.keys("?")
	at("jobs")
	s.keys("esc")
	at("vms")
	s.keys("]")
	at("jobs")
	s.keys(":", "z", "o", "n", "e", "s", "enter")
	at("zones")
	s.keys("-")
	at("jobs")
	s.keys("-")
	at("zones")
}

func TestSorting(t *testing.T) {
	s := newScreen("vms")
	s.answer("", "b running", "a stopped", "c running")
	order := func() (names string) {
		for _, r := range s.Frame().Rows() {
			names += r.Name
		}
		return names
	}
	for _, c := range []struct{ key, want string }{{"S", "abc"}, {"R", "cba"}, {"S", "bca"}} {
		if s.keys(c.key); order() != c.want {
			t.Errorf("after %s: %s, want %s", c.key, order(), c.want)
		}
	}
}

// The state is plain data: a recording begins with it.
func TestTheStateGoesThroughJSON(t *testing.T) {
	s := newScreen("vms")
	s.answer("more", "a running")
	s.keys("ctrl+l")
	s.answer("more", "a stopped")
	s.keys("space", "s")
	raw, err := json.Marshal(s.State)
	if err != nil {
		t.Fatal(err)
	}
	var again *State
	if err := json.Unmarshal(raw, &again); err != nil || !reflect.DeepEqual(again, s.State) {
		t.Errorf("%v: it comes back as something else:\n%+v\n%+v", err, again, s.State)
	}
}
