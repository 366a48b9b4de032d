package images

import (
	"context"
	"io"
	"os"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/diskfile"
)

// StoreCapture keeps a qcow2 file that HCP wrote for an image that is being captured. It leaves the record to the job,
// and the file is removed unless that makes the image active on this node.
func (k *Keeper) StoreCapture(ctx context.Context, id hcp.ImageID, size int64, content io.Reader) error {
	if size > k.deps.Limits.Size {
		return k.tooLarge().WithHint("ask the operator to raise images.max_gib")
	}
	// A capture that fails at once leaves no record to read.
	k.noteRead(hcp.Image{ID: id}, time.Time{})
	f, err := os.CreateTemp(k.deps.Dir, string(id)+".*"+tempSuffix) // An attempt that was superseded may still be writing.
	if err != nil {
		return diskTrouble(err)
	}
	defer func() { _, _ = f.Close(), os.Remove(f.Name()) }()
	if err := copyDisk(&diskfile.SparseWriter{File: nodeFile{f}}, content, size); err != nil {
		return err
	}
	if err := f.Truncate(size); err != nil {
		return diskTrouble(err)
	}
	_, err = k.keepFile(ctx, id, f.Name(), hcp.FormatQCOW2)
	return err
}

// CapturedFile describes the file that StoreCapture has kept, and fails unless that has the checksum. It removes the
// files of earlier attempts, which would otherwise be copied to the clusters.
func (k *Keeper) CapturedFile(id hcp.ImageID, sha256 string) (hcp.ImageFile, error) {
	path := k.path(id) + "." + sha256 + "." + string(hcp.FormatQCOW2)
	info, err := os.Stat(path)
	if err != nil {
		return hcp.ImageFile{}, diskTrouble(err)
	}
	k.remove(id, slices.DeleteFunc(k.derivedFiles(id), func(other string) bool { return other == path }))
	return hcp.ImageFile{Node: k.deps.Node, Size: info.Size(), Offset: info.Size(), Format: hcp.FormatQCOW2, SHA256: sha256, ToAllClusters: true}, nil
}
