// Package snapshots keeps encrypted snapshots of etcd in an S3 bucket, one object each. It never has a whole snapshot in
// memory, and ignores objects that it has not named. Start reading at Repository.Save.
package snapshots

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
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
	if err := r.do(ctx, http.MethodPut, objectPath(name), io.NewSectionReader(file, 0, size), nil); err != nil {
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
	err = r.do(ctx, http.MethodGet, objectPath(name), nil, func(body io.Reader) error {
		source, err = unseal(body, r.Passphrase, name, database)
		return err
	})
	return source, err
}

// Delete removes a backup.
func (r Repository) Delete(ctx context.Context, name string) error {
	return r.do(ctx, http.MethodDelete, objectPath(name), nil, nil)
}

// List returns the backups, oldest first.
func (r Repository) List(ctx context.Context) (backups []k8s.Backup, _ error) {
	for query := (url.Values{"prefix": {folder}}); ; {
		var page struct {
			IsTruncated bool
			Contents    []struct {
				Key  string
				Size int64
			}
		}
		err := r.do(ctx, http.MethodGet, "?"+query.Encode(), nil, func(body io.Reader) error { return xml.NewDecoder(body).Decode(&page) })
		if err != nil {
			return nil, err
		}
		for _, object := range page.Contents {
			if backup, isOurs := parseName(strings.TrimPrefix(object.Key, folder)); isOurs {
				backup.Bytes = object.Size
				backups = append(backups, backup)
			}
			query.Set("marker", object.Key)
		}
		if !page.IsTruncated || len(page.Contents) == 0 {
			return backups, nil
		}
	}
}

func objectPath(name string) string { return "/" + folder + url.PathEscape(name) }

// do takes content and read that may be nil.
func (r Repository) do(ctx context.Context, method, rest string, content *io.SectionReader, read func(io.Reader) error) error {
	req, err := http.NewRequestWithContext(ctx, method, r.Endpoint+"/"+url.PathEscape(r.Bucket)+rest, nil)
	if err != nil {
		return err
	}
	hash := sha256.New()
	if content != nil {
		if req.ContentLength, err = io.Copy(hash, content); err != nil {
			return err
		}
		req.Body = io.NopCloser(io.NewSectionReader(content.Outer()))
	}
	sum, key := fmt.Sprintf("%x", hash.Sum(nil)), aws.Credentials{AccessKeyID: r.AccessKey, SecretAccessKey: r.SecretKey}
	req.Header.Set("X-Amz-Content-Sha256", sum)
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	if err := signer.SignHTTP(ctx, key, req, sum, "s3", r.Region, r.Clock.Now()); err != nil {
		return err
	}
	resp, err := r.Client.Do(req)
	if err != nil {
		return fmt.Errorf("the object store is not available: %w", errors.Unwrap(err))
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode >= http.StatusMultipleChoices {
		var refusal struct{ Code string }
		_ = xml.NewDecoder(io.LimitReader(resp.Body, 4096)).Decode(&refusal) // The rest may name the operator's hosts.
		return fmt.Errorf("the object store answered %s", cmp.Or(refusal.Code, resp.Status))
	}
	if read == nil {
		return nil
	}
	return read(resp.Body)
}
