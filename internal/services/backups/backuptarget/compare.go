package backuptarget

import (
	"context"
	"hash/maphash"
	"io"
	"math"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
)

// saveCompared stores a full read of a disk, and checks that the parent has the same bytes wherever no change was tracked.
// Each backup since the last full read took those bytes from the one before, so it finds their faults unless those were overwritten.
func saveCompared(ctx context.Context, r Repository, b hcp.Backup, disk hcp.BackupDisk, content diskcopy.Stream) (hcp.BackupDisk, error) {
	var changed []drivers.DiskRange
	if err := content.Changes(func(offset int64, data []byte) error {
		changed = append(changed, drivers.DiskRange{Offset: offset, Length: int64(len(data))})
		return nil
	}); err != nil {
		return disk, err
	}
	seed, parent := maphash.MakeSeed(), disk
	parent.Snapshot = disk.Parent.Snapshot
	stored := newRemainder(seed, changed)
	loadErr := r.Load(ctx, parent, stored)
	if loadErr != nil && !HasReason(loadErr, ReasonDamaged) {
		return disk, loadErr
	}
	var read *remainder
	send := content.Send
	content.Changes, content.Send = nil, func(w io.Writer) error {
		read = newRemainder(seed, changed)
		return send(io.MultiWriter(w, read))
	}
	saved, err := r.Save(ctx, b, disk, content)
	switch {
	case err != nil, loadErr != nil:
	case read.sum.Sum64() == stored.sum.Sum64():
		saved.Comparison = hcp.BackupMatched
	default:
		saved.Comparison = hcp.BackupDiffered
		if w, isWatched := r.(watched); isWatched { // The backup may still fail with another disk.
			b.Disks = []hcp.BackupDisk{saved}
			err = w.noteDifferences(ctx, b)
		}
	}
	return saved, err
}

// remainder hashes a disk that is written to it, except for some ranges.
type remainder struct {
	skipped []drivers.DiskRange
	at      int64
	sum     maphash.Hash
}

func newRemainder(seed maphash.Seed, skipped []drivers.DiskRange) *remainder {
	r := &remainder{skipped: skipped}
	r.sum.SetSeed(seed)
	return r
}

func (r *remainder) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		n, next := int64(len(rest)), drivers.DiskRange{Offset: math.MaxInt64}
		if len(r.skipped) > 0 {
			next = r.skipped[0]
		}
		if r.at < next.Offset {
			n = min(n, next.Offset-r.at)
			_, _ = r.sum.Write(rest[:n]) // A hash takes every write.
		} else if left := next.Offset + next.Length - r.at; left <= n {
			n, r.skipped = left, r.skipped[1:]
		}
		rest, r.at = rest[n:], r.at+n
	}
	return len(p), nil
}
