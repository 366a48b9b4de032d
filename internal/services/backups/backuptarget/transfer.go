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
		Store: func(ctx context.Context, content diskcopy.Stream) (string, error) {
			disk.Wrapped = content.Passphrase.Ciphertext
			saved, err := r.Save(ctx, b, disk, content)
			result, _ := json.Marshal(saved) // Strings and numbers always encode.
			return string(result), err
		}}
}

// Saved returns the disk that a SaveRequest has stored.
func Saved(result string) (disk hcp.BackupDisk, err error) {
	err = json.Unmarshal([]byte(result), &disk)
	return disk, err
}

// Reader returns a disk of a backup as the source of a copy.
func Reader(r Repository, disk hcp.BackupDisk) diskcopy.ReadFunc {
	return func(ctx context.Context, receive func(drivers.DiskLayer) error) error {
		ctx, cancel := context.WithCancel(ctx)
		content, out := io.Pipe()
		ended := make(chan error, 1)
		go func() {
			err := r.Load(ctx, disk, out)
			_ = out.CloseWithError(err)
			ended <- err
		}()
		passphrase := drivers.WrappedPassphrase{Key: disk.Key, Ciphertext: disk.Wrapped}
		err := receive(drivers.DiskLayer{Format: r.Format(), Content: content, Passphrase: passphrase})
		cancel()
		_ = content.Close()
		return cmp.Or(err, <-ended)
	}
}
