package diskcopy

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/platform/liveness"
)

type readFunc func([]byte) (int, error)

func (f readFunc) Read(p []byte) (int, error) { return f(p) }

// ST7: a copy reported only whole percents, and took the wait for a lock for a stall.
func TestACopyReportsEveryByteAndOutlastsALock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, live := liveness.Track(t.Context())
		c, enough, reads := New(t.TempDir()), errors.New("enough"), int64(0)
		c.free = func(string) (int64, error) { return reservedBytes, nil }
		slow := readFunc(func([]byte) (int, error) {
			if reads++; reads == 1 {
				live.SetWait("a lock")
				time.Sleep(2 * stallTimeout)
				live.SetWait("")
			} else if reads > 3 {
				return 0, enough
			}
			return 1, nil
		})
		from := source{layers: func(context.Context) []drivers.DiskLayer {
			return []drivers.DiskLayer{{Format: hcp.FormatRaw, Content: slow}}
		}}
		_, err := c.Copy(ctx, Request{From: from, SizeGiB: 1}, func(int) { t.Error("three bytes count as a percent") })
		if !errors.Is(err, enough) || live.Moves() < 3 {
			t.Errorf("the copy ended with %v after %d reports", err, live.Moves())
		}
	})
}
