package inventory

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

func TestLimiterBoundsScansButNotBehindAHypervisorThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Limiter
		var waited atomic.Int32
		admitted := make(chan *Slot, slots+2)
		for range cap(admitted) {
			go func() {
				slot, _ := l.Acquire(func() error { waited.Add(1); return nil })
				admitted <- slot
			}()
		}
		wantAdmitted := func(want int) {
			t.Helper()
			time.Sleep(time.Hour)
			if len(admitted) != want || waited.Load() != 2 {
				t.Fatalf("%d admitted and %d waited, want %d and 2", len(admitted), waited.Load(), want)
			}
		}
		wantAdmitted(slots)
		if _, err := l.Acquire(func() error { return errors.ErrUnsupported }); err == nil {
			t.Error("a scan that failed got a slot")
		}
		hanging, responding := <-admitted, <-admitted
		hanging.ReleaseIfSlow(clock.Real())
		responding.ReleaseIfSlow(clock.Real())()
		wantAdmitted(1)
		hanging.Release()
		wantAdmitted(1)
		responding.Release()
		wantAdmitted(2)
	})
}
