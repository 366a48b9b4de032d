package metering

import (
	"fmt"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/metering/coverage"
)

// Reports were final during the grace after midnight, before the day's intervals were closed, and never final
// once the last VM was gone.
func TestADayIsSettledOnceItsIntervalsAreClosed(t *testing.T) {
	w := newWorld(t)
	midnight := noon.Add(12 * time.Hour)
	progress := func() Coverage { return must(Progress(t.Context(), w.store, w.clock.now))(w) }
	w.skip(12*time.Hour - time.Minute)
	vm := w.create()
	w.pass(time.Minute + time.Second)
	w.create()
	w.settle()
	if got := progress(); !got.Through.After(midnight) || !got.Settled.Before(midnight) {
		t.Errorf("during the grace: %+v", got)
	}
	w.pass(grace)
	if got := progress(); !got.Settled.Equal(midnight) || !w.intervals()[string(vm.ID)][0].End.Equal(midnight) {
		t.Errorf("after the grace: %+v", got)
	}
}

// Nothing told a report that its range had a gap, once metering was enabled again.
func TestTheGapsOfMeteringAreRemembered(t *testing.T) {
	w := newWorld(t)
	w.create()
	for _, isDisabled := range []bool{false, true, false, false, true, false} {
		w.config.Disabled = isDisabled
		w.restart()
		w.pass(time.Minute)
	}
	var got []time.Duration
	for _, gap := range must(Progress(t.Context(), w.store, w.clock.now))(w).Gaps {
		got = append(got, gap.From.Sub(noon), gap.To.Sub(noon))
	}
	if want := "[1m0s 2m0s 4m0s 5m0s]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

// A month that was closed again after a restore looked complete, although the changes since the backup were lost.
func TestTheTimeSinceABackupIsAGap(t *testing.T) {
	w := newWorld(t)
	w.create()
	w.pass(time.Minute)
	w.skip(48 * time.Hour)
	w.faulty.generation = "restored"
	beforeTheMeterRuns := must(Progress(t.Context(), w.faulty, w.clock.now))(w).Gaps
	w.restart()
	w.pass(5 * time.Minute)
	for _, gaps := range [][]coverage.Gap{beforeTheMeterRuns, must(Progress(t.Context(), w.faulty, w.clock.now))(w).Gaps} {
		if len(gaps) != 1 || !gaps[0].IsRestore || gaps[0].From.Sub(noon) != time.Minute || gaps[0].To.Sub(noon) != 48*time.Hour+time.Minute {
			t.Errorf("got %v, want the two days since the backup", gaps)
		}
	}
}

func TestIdleTimeIsSettledUnlessAnEventIsUnread(t *testing.T) {
	w := newWorld(t)
	w.skip(48 * time.Hour)
	want := w.clock.now.Add(-grace)
	for range 2 {
		if got := must(Progress(t.Context(), w.store, w.clock.now))(w); !got.Settled.Equal(want) || !got.Through.Equal(want) {
			t.Errorf("got %+v, want both times to be %s", got, want)
		}
		w.create()
		w.skip(48 * time.Hour)
	}
}

func TestALateEventDoesNotChangeSettledIdleTime(t *testing.T) {
	w := newWorld(t)
	w.pass(time.Hour)
	settled := must(Progress(t.Context(), w.store, w.clock.now))(w).Settled
	w.skip(-time.Minute) // on another node
	vm := w.create()
	w.skip(time.Minute)
	w.settle()
	if start := w.intervals()[string(vm.ID)][0].Start; !settled.Equal(w.clock.now.Add(-grace)) || start.Before(settled) {
		t.Errorf("usage was settled through %s, and an interval begins at %s", settled, start)
	}
}
