package backuptarget

import (
	"cmp"
	"context"
	"encoding/json"
	"io"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
)

// SaveRequest returns the copy of a disk into a repository. Pass its result to Saved.
func SaveRequest(r Repository, b hcp.Backup, disk hcp.BackupDisk, from diskcopy.ReadFunc) diskcopy.Request {
	return diskcopy.Request{From: from, Volume: string(disk.Volume), SizeGiB: disk.SizeGiB, Format: r.Format(), IsEncrypted: disk.Key != "",
		Raw: new(RawRead(b)),
		Store: func(ctx context.Context, content diskcopy.Stream) (string, error) {
			disk.Wrapped, disk.Point = content.Passphrase.Ciphertext, content.Point
			saved, err := saveDisk(ctx, r, b, disk, content)
			result, _ := json.Marshal(saved) // Strings and numbers always encode.
			return string(result), err
		}}
}

// RawRead returns what a backup asks of the driver.
func RawRead(b hcp.Backup) drivers.RawRead {
	ask := drivers.RawRead{TracksChanges: b.TracksChanges, NeedsWhole: b.Compares, Since: map[string]string{}}
	for _, disk := range b.Disks {
		ask.Since[string(disk.Volume)] = disk.Parent.Point
	}
	return ask
}

// saveDisk reads the whole disk if its parent cannot be used. If the source has only the changes, it gives ReasonNoParent.
func saveDisk(ctx context.Context, r Repository, b hcp.Backup, disk hcp.BackupDisk, content diskcopy.Stream) (hcp.BackupDisk, error) {
	if content.Changes == nil {
		return r.Save(ctx, b, disk, content)
	}
	if b.Compares && content.Send != nil {
		if content.Since != disk.Parent.Point || lacksSnapshot(ctx, r, disk.Parent.Snapshot) {
			content.Changes = nil
			return r.Save(ctx, b, disk, content)
		}
		return saveCompared(ctx, r, b, disk, content)
	}
	saved, err := r.Save(ctx, b, disk, content)
	if !HasReason(err, ReasonNoParent) && !HasReason(err, ReasonDamaged) {
		saved.WholeAt = disk.Parent.WholeAt
		return saved, err
	}
	if content.Send == nil {
		return saved, noParent(err)
	}
	content.Changes = nil
	return r.Save(ctx, b, disk, content)
}

// Saved returns the disk that a SaveRequest has stored.
func Saved(result string) (disk hcp.BackupDisk, err error) {
	err = json.Unmarshal([]byte(result), &disk)
	return disk, err
}

// Reader returns a disk of a backup as the source of a copy.
func Reader(r Repository, disk hcp.BackupDisk) diskcopy.ReadFunc {
	return func(ctx context.Context, receive func(drivers.DiskLayer) error) error {
		passphrase := drivers.WrappedPassphrase{Key: disk.Key, Ciphertext: disk.Wrapped}
		if _, isAsked := drivers.RawReadOf(ctx); isAsked && r.Format() == hcp.FormatRaw {
			return receive(drivers.DiskLayer{Raw: rawDisk(ctx, r, disk), Passphrase: passphrase})
		}
		ctx, cancel := context.WithCancel(ctx)
		content, out := io.Pipe()
		ended := make(chan error, 1)
		go func() {
			err := r.Load(ctx, disk, out)
			_ = out.CloseWithError(err)
			ended <- err
		}()
		err := receive(drivers.DiskLayer{Format: r.Format(), Content: content, Passphrase: passphrase})
		cancel()
		_ = content.Close()
		return cmp.Or(err, <-ended)
	}
}

func rawDisk(ctx context.Context, r Repository, disk hcp.BackupDisk) *drivers.RawDisk {
	return &drivers.RawDisk{Size: hcp.StoredBytes(disk.SizeGiB, disk.Key != ""), Holes: r.Holes(ctx, disk),
		Read: func(visit func(int64, []byte) error) error {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			return r.Load(ctx, disk, &visitor{visit: visit, stop: cancel})
		}}
}

// visitor passes on what is written to it. Once a visit has failed, it stops the writer and discards the rest, because a
// restic whose output breaks would leave its lock.
type visitor struct {
	visit    func(int64, []byte) error
	stop     func()
	offset   int64
	isFailed bool
}

func (v *visitor) Write(p []byte) (int, error) {
	if !v.isFailed && v.visit(v.offset, p) != nil {
		v.isFailed = true
		v.stop()
	}
	v.offset += int64(len(p))
	return len(p), nil
}
