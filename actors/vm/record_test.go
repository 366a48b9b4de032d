package vm

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestEveryChangeOfTheStateStandsOnAnEvent(t *testing.T) {
	// A VM was starting, and the last that any event had said of it was stopped.
	for verb, from := range map[hcp.Verb]hcp.Power{hcp.VerbStart: hcp.PowerStopped, hcp.VerbStop: hcp.PowerRunning, hcp.VerbReboot: hcp.PowerRunning, hcp.VerbDelete: hcp.PowerStopped} {
		c := newCore()
		st := at(hcp.LifecycleActive, from)
		check := func(before, after State, events []hcp.Event) {
			was, is := before.VM.State(), after.VM.State()
			if was == is {
				return
			}
			for _, e := range events {
				if e.Data.OldState == was && e.Data.NewState == is {
					return
				}
			}
			t.Errorf("%s: no event says %s -> %s", verb, was, is)
		}
		d, err := c.Accept(st, hcp.Command{Verb: verb}, t0)
		if err != nil {
			t.Fatal(err)
		}
		check(st, d.State, d.Commit.Events)
		for st = d.State; st.Running != nil; st = d.State {
			if d = c.Advance(st, *st.Running, results(c, st), t0); d.Commit != nil {
				check(st, d.State, d.Commit.Events)
			}
		}
	}
}
