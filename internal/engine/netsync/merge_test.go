package netsync

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// NW7: the callers that arrive during a sync share the next one that succeeds, and never the running one.
func TestWaitingSyncsAreMerged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m merger
		var group sync.WaitGroup
		results, failures := make(chan error), make(chan error, 100)
		call := func() {
			if _, _, err := m.do(t.Context(), "sg", func() (backend.Object, bool, error) { return nil, true, <-results }); err != nil {
				failures <- err
			}
		}
		group.Go(call)
		synctest.Wait()
		for range 50 {
			group.Go(call)
		}
		synctest.Wait()
		for _, result := range []error{nil, errors.New("refused"), nil} { // Another number of syncs is a deadlock.
			results <- result
		}
		group.Wait()
		if len(failures) != 1 || m.isBusy("sg") {
			t.Errorf("%d callers failed, want 1; busy is %t", len(failures), m.isBusy("sg"))
		}
	})
}
