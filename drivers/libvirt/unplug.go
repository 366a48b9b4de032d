package libvirt

import (
	"context"
	"time"
)

const (
	// releasePatience adds to the five seconds that libvirt waits for a guest, which are too few on a busy host.
	releasePatience = 15 * time.Second
	releasePoll     = 250 * time.Millisecond
)

// awaitRelease waits until the guest has given up a device. libvirt reports an unplug as done even if it has not.
func (d *Driver) awaitRelease(ctx context.Context, isPlugged func() (bool, error)) error {
	patience, cancel := context.WithTimeout(ctx, min(releasePatience, d.timeout/2))
	defer cancel()
	for {
		if is, err := isPlugged(); err != nil || !is {
			return err
		}
		if pause(patience, releasePoll) != nil {
			return notStopped()
		}
	}
}
