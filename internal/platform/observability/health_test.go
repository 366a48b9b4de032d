package observability

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

func TestASlowStatusDelaysNoScrapeAndIsReadRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads atomic.Int64
		var isBroken atomic.Bool
		s := Sources{Clock: clock.Real(), Status: func(context.Context) (Status, error) {
			reads.Add(1)
			if isBroken.Load() {
				return Status{}, errors.New("the database is down")
			}
			time.Sleep(5 * time.Second)
			return Status{}, nil
		}}
		var c statusCache
		if first, second := c.get(s), c.get(s); first != nil || second != nil {
			t.Error("a scrape waited for the whole read")
		}
		for range 90 {
			if c.get(s) == nil {
				t.Fatal("the status is unknown after its read")
			}
			time.Sleep(time.Second)
		}
		if n := reads.Load(); n != 1 {
			t.Errorf("the status was read %d times, want 1", n)
		}
		isBroken.Store(true)
		time.Sleep(maxStatusReuse)
		if c.get(s) != nil {
			t.Error("an old status is reported after a read has failed")
		}
	})
}
