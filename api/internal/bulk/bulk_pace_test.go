package bulk

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/rest"
)

// CP11: the parallel items of one bulk request delayed the writes of every other project.
func TestBulkItemsOverlapOnlyWhenAloneOrLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &rest.Server{Deps: rest.Deps{Clock: clock.Real(), Limits: rest.Limits{Command: 10 * time.Second}}}
		// waited starts three items and returns how much fake time that took.
		waited := func(itemsFinish bool) time.Duration {
			s.Activity.Note("own", s.Clock.Mono())
			began, pace := s.Clock.Mono(), newBulkPace(&rest.Call{Server: s, Project: hcp.Project{ID: "own"}})
			for range 3 {
				if done := pace.next(); itemsFinish {
					done()
				}
			}
			return s.Clock.Mono() - began
		}
		if d := waited(false); d != 0 {
			t.Errorf("on an idle node, the items waited %v", d)
		}
		s.Activity.Note("other", s.Clock.Mono())
		if d := waited(true); d != 0 {
			t.Errorf("behind finished items, the items waited %v", d)
		}
		if d := waited(false); d != 50*time.Millisecond {
			t.Errorf("behind stuck items, the items waited %v; want 25ms each", d)
		}
		s.Pause(t.Context(), rest.ActiveFor)
		if d := waited(false); d != 0 {
			t.Errorf("after the other project has left, the items waited %v", d)
		}
	})
}
