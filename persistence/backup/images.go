package backup

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/diskfile"
	"github.com/lotuscloud/hcp/internal/compute/imagereplica"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// Image is an image file that a store refers to.
type Image = imagereplica.File

// ErrImageDamaged means that the content of an image file is not what the store has recorded.
var ErrImageDamaged = errors.New("the image file does not match its checksum")

// listImages returns the files that some node holds.
func listImages(ctx context.Context, q sqlstore.Querier) (all []Image, err error) {
	rows, err := q.Query(ctx, `select body from records where kind = $1 order by id`, string(persistence.RecordImage))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var body []byte
		if err := rows.Scan(&body); err != nil {
			return nil, err
		}
		var i hcp.Image
		isReadable := json.Unmarshal(body, &i) == nil // A damaged record must not prevent a backup.
		if isReadable && i.State != hcp.ImageFailed && len(imagereplica.Holders(i.File)) > 0 {
			all = append(all, imagereplica.FileOf(i))
		}
	}
	return all, rows.Err()
}

// CopyImage copies the content of an image file, and returns ErrImageDamaged if that is not the recorded one.
func CopyImage(ctx context.Context, to io.Writer, from io.Reader, image Image) error {
	sum := sha256.New()
	if _, err := io.CopyBuffer(io.MultiWriter(to, sum), cancelable{ctx, from}, make([]byte, chunkSize)); err != nil {
		return err
	}
	if hex.EncodeToString(sum.Sum(nil)) != image.SHA256 {
		return ErrImageDamaged
	}
	return nil
}

type cancelable struct {
	ctx  context.Context
	from io.Reader
}

func (c cancelable) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.from.Read(p)
}

// CheckImage reads an image file in a directory.
func CheckImage(ctx context.Context, dir string, image Image) error {
	f, err := os.Open(filepath.Join(dir, image.Name))
	if err != nil {
		return err
	}
	return errors.Join(CopyImage(ctx, io.Discard, f, image), f.Close())
}

// WriteImage stores an image file in dir, if its content is intact.
func WriteImage(ctx context.Context, dir string, image Image, content io.Reader) error {
	return placeImage(dir, image, func(temporary string) error {
		f, err := os.OpenFile(temporary, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		if err := CopyImage(ctx, &diskfile.SparseWriter{File: f}, content, image); err != nil {
			return errors.Join(err, f.Close())
		}
		return errors.Join(f.Truncate(image.Size), f.Sync(), f.Close())
	})
}

// LinkImage gives an intact image file a further name in dir, which takes no space. It fails across file systems.
func LinkImage(ctx context.Context, dir string, image Image, fromDir string) error {
	return placeImage(dir, image, func(temporary string) error {
		if err := os.Link(filepath.Join(fromDir, image.Name), temporary); err != nil {
			return err
		}
		return CheckImage(ctx, fromDir, image)
	})
}

// TakeImage is LinkImage, which copies the file if it cannot link it.
func TakeImage(ctx context.Context, dir string, image Image, fromDir string) error {
	err := LinkImage(ctx, dir, image, fromDir)
	if _, isUnlinkable := errors.AsType[*os.LinkError](err); !isUnlinkable {
		return err
	}
	f, err := os.Open(filepath.Join(fromDir, image.Name))
	if err != nil {
		return err
	}
	return errors.Join(WriteImage(ctx, dir, image, f), f.Close())
}

// placeImage names its temporary file as the keeper of images.dir does, which removes those.
func placeImage(dir string, image Image, create func(temporary string) error) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	path := filepath.Join(dir, image.Name)
	temporary := path + "." + rand.Text() + ".half"
	defer func() { _ = os.Remove(temporary) }()
	if err := create(temporary); err != nil {
		return err
	}
	if err := os.Rename(temporary, path); err != nil {
		return err
	}
	return syncFolder(dir)
}
