package provider

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
)

// slowRows takes a second for a page of VMs, and counts who reads at once.
type slowRows struct {
	persistence.Store
	now, most atomic.Int32
}

var errNoRows = errors.New("no rows")

func (s *slowRows) ListVMs(context.Context, persistence.VMFilter) ([]hcp.Known, error) {
	s.most.Store(max(s.most.Load(), s.now.Add(1)))
	defer s.now.Add(-1)
	time.Sleep(time.Second)
	return nil, errNoRows
}

// After a start all clusters of a node read their rows at once and held every reader of the
// store: callers waited for seconds, or were refused.
func TestClustersReadTheirRowsOneAfterAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &slowRows{}
		deps := &Deps{Store: store, Clock: clock.Real(), Reading: semaphore.NewWeighted(1), Policy: Policy{CallTimeout: 2 * time.Second}}
		ended := make(chan error)
		const clusters = 10 // the last waits for longer than a read may take
		for range clusters {
			go func() {
				s := sweep{began: time.Now()}
				ended <- (&Actor{deps: deps}).compare(&s, nil, nil)
			}()
		}
		for range clusters {
			if err := <-ended; !errors.Is(err, errNoRows) {
				t.Errorf("a read ended with %v", err)
			}
		}
		if got := store.most.Load(); got != 1 {
			t.Errorf("%d clusters read at once, want 1", got)
		}
	})
}
