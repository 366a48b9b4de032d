package namedref

import "testing"

// AU4: a stored name hid that it had passed to another volume.
func TestWhatANameMeans(t *testing.T) {
	all := Candidates{
		{ID: "1", Name: "data", IsLeft: true}, {ID: "2", Name: "data"},
		{ID: "3", Name: "logs"}, {ID: "4", Name: "logs"},
		{ID: "5", Name: "café", IsLeft: true},
		{ID: "6", Name: "db"}, {ID: "7", Name: "db", IsIndependent: true},
	}
	for _, c := range []struct{ ref, current, want string }{
		{"data", "1", "2"},
		{"logs", "4", "4"},
		{"logs", "2", ""},
		{"cafe\u0301", "", "5"},
		{"db", "", "7"},
		{"db", "6", "6"},
		{"3", "4", "3"},
		{"gone", "gone", "gone"},
		{"nothing", "2", ""},
	} {
		if got := all.Resolve(c.ref, c.current); got != c.want {
			t.Errorf("%q, which meant %q, means %q; want %q", c.ref, c.current, got, c.want)
		}
	}
	for id, want := range map[string]string{"1": "1", "2": "data", "3": "3", "gone": "gone"} {
		if got := all.Spell(id); got != want {
			t.Errorf("%s is spelled %q, want %q", id, got, want)
		}
	}
	if all.Differs("old", "old", "2") || !all.Differs("new", "old", "2") || !all.Differs("logs", "logs", "2") {
		t.Error("a stored name must keep its meaning only until another volume has it")
	}
}
