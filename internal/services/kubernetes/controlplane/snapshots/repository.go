// Package snapshots keeps encrypted snapshots of etcd in an S3 bucket, one object each. It never has a whole snapshot in
// memory, and ignores objects that it has not named. Start reading at Repository.Save.
package snapshots

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/bucket"
)

const folder = "etcd/"

// Repository is a bucket and the way to it.
type Repository struct {
	k8s.Repository
	Endpoint string
	Client   *http.Client
	Clock    clock.Clock
}

// Save stores what snapshot writes, by way of a file at the path spool. It checks the backup before and after the upload.
func (r Repository) Save(ctx context.Context, name, spool string, source Source, snapshot func(io.Writer) error) error {
	file, err := os.OpenFile(spool, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer func() { _, _ = file.Close(), os.Remove(spool) }()
	if err := seal(file, r.Passphrase, name, source, snapshot); err != nil {
		return fmt.Errorf("taking a snapshot of etcd: %w", err)
	}
	size, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	if _, err := unseal(io.NewSectionReader(file, 0, size), r.Passphrase, name, io.Discard); err != nil {
		return err
	}
	if err := r.bucket().Put(ctx, folder+name, io.NewSectionReader(file, 0, size)); err != nil {
		return err
	}
	if _, err = r.Load(ctx, name, io.Discard); err != nil {
		_ = r.Delete(ctx, name) // If it stays, the store has at least confirmed its checksum.
		return fmt.Errorf("reading the new backup back: %w", err)
	}
	return nil
}

// Load writes the database of a backup, which is good only if there is no error. It needs no right to write or list.
func (r Repository) Load(ctx context.Context, name string, database io.Writer) (source Source, err error) {
	err = r.bucket().Get(ctx, folder+name, func(body io.Reader) error {
		source, err = unseal(body, r.Passphrase, name, database)
		return err
	})
	return source, err
}

// Delete removes a backup.
func (r Repository) Delete(ctx context.Context, name string) error {
	return r.bucket().Delete(ctx, folder+name)
}

// List returns the backups, oldest first.
func (r Repository) List(ctx context.Context) (backups []k8s.Backup, _ error) {
	objects, err := r.bucket().List(ctx, folder)
	for _, object := range objects {
		if backup, isOurs := parseName(strings.TrimPrefix(object.Key, folder)); isOurs {
			backup.Bytes = object.Size
			backups = append(backups, backup)
		}
	}
	return backups, err
}

func (r Repository) bucket() bucket.Bucket {
	return bucket.Bucket{
		Name: r.Bucket, Region: r.Region, AccessKey: r.AccessKey, SecretKey: r.SecretKey,
		Endpoint: r.Endpoint, Client: r.Client, Clock: r.Clock,
	}
}
