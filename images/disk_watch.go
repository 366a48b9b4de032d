package images

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/lotuscloud/hcp/internal/compute/imagereplica"
)

const (
	diskCheckEvery = 30 * time.Second
	// hungAfter is how many checks in a row must find a probe unanswered. A count, unlike a time, ignores a pause of the process.
	hungAfter = 4
)

var errHung = errors.New("the disk of images.dir does not respond")

// touchDir returns once the directory's disk has served a write, which no cache can answer. Only its duration matters.
func (k *Keeper) touchDir() {
	_ = os.Chtimes(k.deps.Dir, k.deps.Clock.Now(), time.Time{})
	_ = syncPath(k.deps.Dir)
}

func (k *Keeper) isDiskHung() bool { return k.unanswered.Load() > hungAfter }

// checkDisk takes this node off the holders of its files while its disk hangs, so that other nodes replace the copies.
// It runs beside look, which hangs with the disk. The node verifies the files and is listed again once the disk responds.
func (k *Keeper) checkDisk(ctx context.Context, probe func()) error {
	k.unanswered.Add(1)
	k.begin("probe the disk", func() {
		probe()
		k.unanswered.Store(0)
	})
	if !k.isDiskHung() || !k.running(ctx).Has(k.deps.Node) {
		return nil
	}
	all, err := k.list(ctx)
	if err != nil {
		return err
	}
	for _, i := range all {
		if i.File.IsWhole() && imagereplica.Holds(i.File, k.deps.Node) {
			_ = k.recordFailure(ctx, i.ID, errHung) // It returns the cause.
		}
	}
	return errHung
}
