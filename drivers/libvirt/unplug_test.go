package libvirt

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// A guest on a busy host released its volume after the job had failed.
func TestAnUnplugWaitsForASlowGuest(t *testing.T) {
	for _, c := range []struct {
		callTimeout, needs time.Duration
		isRefused          bool
	}{
		{30 * time.Second, 0, false},
		{30 * time.Second, 12 * time.Second, false},
		{30 * time.Second, time.Minute, true},
		{10 * time.Second, 12 * time.Second, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			d, release := &Driver{timeout: c.callTimeout}, time.Now().Add(c.needs)
			err := d.awaitRelease(t.Context(), func() (bool, error) { return time.Now().Before(release), nil })
			if (err != nil) != c.isRefused || err != nil && hcp.AsError(err).Reason != "not_stopped" {
				t.Errorf("%+v: got %v", c, err)
			}
		})
	}
}
