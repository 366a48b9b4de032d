package command

import (
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

func TestAnEventWithoutAChangeShowsItsMessageOrReason(t *testing.T) {
	var e v1.Event
	expect := func(want string) {
		t.Helper()
		if got := EventText(e); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	e.Data.Reason = "80_percent"
	expect("80_percent")
	e.Data.Message = "cpu_percent is 97"
	expect("cpu_percent is 97")
	e.Data.Step = "clone"
	expect("step clone")
}
