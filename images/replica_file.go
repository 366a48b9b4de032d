package images

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/diskfile"
	"github.com/lotuscloud/hcp/internal/compute/imagereplica"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

var (
	errMissing = errors.New("the file is missing from images.dir")
	errCorrupt = errors.New("the file does not match its checksum")
	errNeeded  = errors.New("the copy is needed again")
)

func noIntactFile() error {
	return hcp.Errorf(hcp.CodeInternal, "images_dir", "the node has no intact copy of the image file").
		WithHint("start a node that has the file, restore it into images.dir, or import a new version")
}

// describe words an error for operators. It omits file names and ports, so that the images with one cause share a warning.
func describe(err error) string {
	var cause error
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		cause = errno
	} else if errors.Is(err, os.ErrDeadlineExceeded) {
		cause = os.ErrDeadlineExceeded
	}
	e, isOurs := errors.AsType[*hcp.Error](err)
	switch {
	case !isOurs:
		return cmp.Or(cause, err).Error()
	case e.Err == nil:
		return e.Message
	}
	return e.Message + ": " + cmp.Or(cause, e.Err).Error()
}

// storedFile is where a node keeps the whole file of an image, and what it must contain.
func (k *Keeper) storedFile(i hcp.Image) artefact {
	f := imagereplica.FileOf(i)
	return artefact{filepath.Join(k.deps.Dir, f.Name), f.SHA256, f.Size}
}

// changeFile changes the record of a whole file. It emits no event, because nothing changes for the image's users.
func (k *Keeper) changeFile(ctx context.Context, id hcp.ImageID, change func(*hcp.Image) error) error {
	_, err := k.change(ctx, id, false, func(i *hcp.Image) error {
		if !i.File.IsWhole() {
			return noIntactFile()
		}
		return change(i)
	})
	return err
}

// SendFile writes this node's copy of an image file, for a node that replicates it.
func (k *Keeper) SendFile(ctx context.Context, id hcp.ImageID, w io.Writer) error {
	i, err := k.heldImage(ctx, id)
	if err != nil {
		return err
	}
	return k.readFile(ctx, i, w)
}

// OpenFile returns the unverified content of an image file, from this node or from a running one that holds it.
// It returns NOT_FOUND if the image has been deleted.
func (k *Keeper) OpenFile(ctx context.Context, id hcp.ImageID) (io.ReadCloser, error) {
	i, err := k.get(ctx, id)
	if err != nil {
		return nil, err
	}
	if imagereplica.Holds(i.File, k.deps.Node) {
		return os.Open(k.storedFile(i).path)
	}
	holders := k.running(ctx).Holders(i.File)
	if len(holders) == 0 {
		return nil, errors.New("no running node has the file")
	}
	return k.deps.Peers.Open(ctx, holders[0].Name, id)
}

// ConfirmFile returns nil if this process has verified its copy of an image file, and still has it.
func (k *Keeper) ConfirmFile(ctx context.Context, id hcp.ImageID) error {
	i, err := k.heldImage(ctx, id)
	if err != nil {
		return err
	}
	if _, err := os.Stat(k.releaseMarker(id)); err == nil {
		return hcp.Errorf(hcp.CodeUnavailable, "images_dir", "the node is removing its copy, or shares images.dir with a node that is")
	}
	if !isUnchanged(k.storedFile(i).path, k.replicas.of(id).verified) {
		return hcp.Errorf(hcp.CodeUnavailable, "images_dir", "the node has yet to verify its copy of the image file")
	}
	return nil
}

func (k *Keeper) heldImage(ctx context.Context, id hcp.ImageID) (hcp.Image, error) {
	i, err := k.get(ctx, id)
	if err == nil && !imagereplica.Holds(i.File, k.deps.Node) {
		err = noIntactFile()
	}
	return i, err
}

// readFile writes the stored file to w and compares it with its checksum. If the file is at fault, it records that.
func (k *Keeper) readFile(ctx context.Context, i hcp.Image, w io.Writer) error {
	info, err := readChecked(ctx, w, k.storedFile(i))
	switch {
	case err == nil:
		k.replicas.setVerified(i.ID, info, k.deps.Clock.Mono())
		return nil
	case errors.Is(err, fs.ErrNotExist):
		err = errMissing
	case errors.Is(err, errCorrupt):
		k.replicas.update(i.ID, func(s *replicaState) { s.corrupt = info })
	case hcp.AsError(err).Reason == "images_dir":
		k.replicas.update(i.ID, func(s *replicaState) { s.isUnreadable = true })
	default: // The receiver has failed, or the node is stopping.
		return err
	}
	return k.recordFailure(ctx, i.ID, err)
}

func readChecked(ctx context.Context, w io.Writer, want artefact) (fs.FileInfo, error) {
	f, err := os.Open(want.path)
	if err != nil {
		return nil, diskTrouble(err)
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat()
	if err != nil {
		return nil, diskTrouble(err)
	}
	if info.Size() != want.size {
		return info, errCorrupt
	}
	return info, copyChecked(w, io.NewSectionReader(cancelableFile{ctx, f}, 0, want.size), want)
}

// copyChecked copies a file of a known size and checksum.
func copyChecked(w io.Writer, r io.Reader, want artefact) error {
	sum := sha256.New()
	n, err := io.CopyBuffer(io.MultiWriter(sum, w), io.LimitReader(r, want.size), make([]byte, blockSize))
	switch {
	case err != nil:
		return err
	case n < want.size:
		return io.ErrUnexpectedEOF
	case hexSum(sum) != want.sum:
		return errCorrupt
	}
	return nil
}

// restoreChecksum repairs a record from which the first release has dropped the checksum of the unpacked disk. It reports
// whether the record is such a one.
func (k *Keeper) restoreChecksum(ctx context.Context, i hcp.Image) bool {
	if i.File.SHA256 != "" {
		return false
	}
	disk, isUnpacked := k.derivedFile(i.ID, i.File.Format)
	if !isUnpacked {
		return false
	}
	err := k.changeFile(ctx, i.ID, func(i *hcp.Image) error {
		i.File.SHA256 = disk.sum
		return nil
	})
	faultlog.Warn(k.deps.Log, err, "cannot record the checksum of an unpacked image", "image", i.ID)
	return true
}

// verifyFile makes the record say whether the file in this node's directory is intact.
func (k *Keeper) verifyFile(ctx context.Context, i hcp.Image) error {
	if err := k.readFile(ctx, i, io.Discard); err != nil || imagereplica.Holds(i.File, k.deps.Node) {
		return err
	}
	return k.recordCopy(ctx, i)
}

// fetchReplica copies the file from the first holder that can deliver it.
func (k *Keeper) fetchReplica(ctx context.Context, i hcp.Image, running imagereplica.Nodes) error {
	var failure error
	for _, source := range running.Holders(i.File) {
		err := k.fetchFrom(ctx, i, source.Name)
		if err == nil {
			return k.recordCopy(ctx, i)
		}
		failure = fmt.Errorf("the copy from node %s failed: %s", source.Name, describe(err))
	}
	return k.recordFailure(ctx, i.ID, failure)
}

func (k *Keeper) fetchFrom(ctx context.Context, i hcp.Image, node string) error {
	f, err := os.CreateTemp(k.deps.Dir, string(i.ID)+".*"+tempSuffix)
	if err != nil {
		return diskTrouble(err)
	}
	defer func() { _, _ = f.Close(), os.Remove(f.Name()) }()
	content, err := k.deps.Peers.Open(ctx, node, i.ID)
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }()
	want := k.storedFile(i)
	if err := copyChecked(&diskfile.SparseWriter{File: nodeFile{f}}, content, want); err != nil {
		return err
	}
	if err := errors.Join(f.Truncate(want.size), f.Sync()); err != nil {
		return diskTrouble(err)
	}
	if err := os.Rename(f.Name(), want.path); err != nil {
		return diskTrouble(err)
	}
	info, err := f.Stat()
	if err != nil {
		return diskTrouble(err)
	}
	k.replicas.setVerified(i.ID, info, k.deps.Clock.Mono())
	return nil
}

// recordCopy flushes a verified file and adds this node to its holders.
func (k *Keeper) recordCopy(ctx context.Context, i hcp.Image) error {
	path := k.storedFile(i).path
	if err := errors.Join(syncPath(path), syncPath(k.deps.Dir)); err != nil {
		return k.recordFailure(ctx, i.ID, diskTrouble(err))
	}
	// Conversions of a corrupt file, and files of a capture that another node finished, must not reach a cluster.
	k.remove(i.ID, slices.DeleteFunc(k.derivedFiles(i.ID), func(other string) bool { return other == path }))
	running := k.running(ctx)
	return k.changeFile(ctx, i.ID, func(i *hcp.Image) error {
		imagereplica.Add(i.File, k.deps.Node, running)
		return nil
	})
}

// recordFailure records why this node has no intact copy, and returns that cause.
func (k *Keeper) recordFailure(ctx context.Context, id hcp.ImageID, cause error) error {
	if ctx.Err() != nil {
		return cause
	}
	k.replicas.update(id, func(s *replicaState) { s.verified = nil })
	why := describe(cause)
	err := k.changeFile(ctx, id, func(i *hcp.Image) error {
		if i.File.NodeErrors[k.deps.Node] == why {
			return errSame
		}
		imagereplica.Fail(i.File, k.deps.Node, why)
		return nil
	})
	if !hcp.IsCode(err, hcp.CodeNotFound) {
		faultlog.Warn(k.deps.Log, err, "cannot record that this node lacks an image file", "image", id)
	}
	return cause
}

// releaseMarker exists while a node removes its copy. A node that sees it would confirm that very file.
func (k *Keeper) releaseMarker(id hcp.ImageID) string { return k.path(id) + ".release" + tempSuffix }

// releaseFile removes a surplus copy. The record alone does not justify that, because a holder may not have noticed a loss
// yet. The commit checks that the confirmed nodes still hold the file, so two nodes cannot rely on each other.
func (k *Keeper) releaseFile(ctx context.Context, i hcp.Image, running imagereplica.Nodes) error {
	marker := k.releaseMarker(i.ID)
	if err := os.WriteFile(marker, nil, 0o600); err != nil {
		return diskTrouble(err)
	}
	defer k.remove(i.ID, []string{marker})
	retained := running.Retained(i)
	for _, n := range retained {
		if err := k.deps.Peers.Confirm(ctx, n.Name, i.ID); err != nil {
			return fmt.Errorf("node %s did not confirm its copy: %s", n.Name, describe(err))
		}
	}
	if _, err := os.Stat(marker); err != nil {
		return errors.New("another node is using images.dir")
	}
	err := k.changeFile(ctx, i.ID, func(i *hcp.Image) error {
		if k.keepsOrphans() || !imagereplica.IsSurplus(*i, k.deps.Node, retained) {
			return errNeeded
		}
		imagereplica.Remove(i.File, k.deps.Node)
		return nil
	})
	if err != nil {
		return err
	}
	// This node may have stalled since the confirmations, and the record still lists a node that was lost meanwhile.
	running = k.running(ctx)
	if slices.ContainsFunc(retained, func(n imagereplica.Node) bool { return !running.Has(n.Name) }) {
		return errNeeded
	}
	k.replicas.update(i.ID, func(s *replicaState) { s.verified = nil })
	if err := os.Remove(k.storedFile(i).path); err != nil {
		return err
	}
	k.drop(i.ID)
	return nil
}
