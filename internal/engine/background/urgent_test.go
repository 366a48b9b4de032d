package background_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/background"
)

// ST5: the restore of a volume waited behind the backups of volumes.
func TestUrgentWorkDoesNotWaitForOtherWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks, w := background.New(clock.Real(), 1), newWorker()
		tasks.Poll("project", "backup", "1", w.work)
		w.want(t, 1, 1)
		tasks.PollUrgent("project", "restore", "1", w.work)
		tasks.PollUrgent("other", "second", "1", w.work)
		w.want(t, 2, 2)
		close(w.release)
		time.Sleep(3 * time.Second)
		w.want(t, 3, 0)
	})
}
