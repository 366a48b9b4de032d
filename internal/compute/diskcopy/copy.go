// Package diskcopy copies a disk from one hypervisor to another. It stores the source's files in a scratch directory,
// converts them with qemu-img, and sends the result with its checksum. A source that has the raw disk is streamed instead.
// Start reading at Copier.Copy.
package diskcopy

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/diskfile"
	"github.com/lotuscloud/hcp/internal/compute/diskimage"
)

const (
	bufferSize = 1 << 20
	maxLayers  = 16
	evictEvery = 32 << 20
)

// Source delivers the disk, as a drivers.DiskReader does.
type Source interface {
	ReadDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, volume string, receive func(drivers.DiskLayer) error) error
}

// ReadFunc is a Source that knows its disk.
type ReadFunc func(ctx context.Context, receive func(drivers.DiskLayer) error) error

// ReadDisk implements Source.
func (f ReadFunc) ReadDisk(ctx context.Context, _ drivers.Token, _ hcp.ProviderRef, _ string, receive func(drivers.DiskLayer) error) error {
	return f(ctx, receive)
}

// WriteFunc is a Target that knows its disk.
type WriteFunc func(ctx context.Context, file drivers.DiskFile) error

// WriteDisk implements Target.
func (f WriteFunc) WriteDisk(ctx context.Context, _ drivers.Token, _ hcp.ProviderRef, _ string, file drivers.DiskFile) error {
	return f(ctx, file)
}

// Target receives the converted disk, as a drivers.DiskWriter does.
type Target interface {
	WriteDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, volume string, file drivers.DiskFile) error
}

// Request names one disk of a stopped VM, and the blank disk that gets its content.
type Request struct {
	From           Source
	To             Target
	Token          drivers.Token
	FromRef, ToRef hcp.ProviderRef
	Volume         string          // or drivers.BootDisk
	SizeGiB        int             // of the target, which the source must not exceed
	SnapshotGiB    int             // how much the VM's snapshots may add to the source's file
	Format         hcp.ImageFormat // that the target takes
	ConvertGuest   bool            // with virt-v2v
	IsEncrypted    bool            // The disk is ciphertext, which its header makes larger than SizeGiB.
	// Raw, if it is not nil, asks for a copy without scratch space. That needs a source which answers a drivers.RawRead,
	// and no ConvertGuest. A file that only qemu-img can read is stored after all.
	Raw *drivers.RawRead
	// Store replaces To. It gets the converted disk, and its result replaces the checksum.
	Store func(ctx context.Context, disk Stream) (result string, err error)
}

// size is that of the target's raw image.
func (r Request) size() int64 { return hcp.StoredBytes(r.SizeGiB, r.IsEncrypted) }

// fileLimit bounds every file of a copy. It allows for metadata and for space that an image has not reused.
func (r Request) fileLimit() int64 { return (2*int64(r.SizeGiB) + int64(r.SnapshotGiB) + 1) << 30 }

// Copier copies disks. It is safe for concurrent use.
type Copier struct {
	dir   string
	clock clock.Clock
	free  func(dir string) (int64, error)
}

// New returns a Copier that owns dir, and removes what an earlier process left there. A directory that cannot be used
// fails only the copies.
func New(dir string) *Copier {
	if absolute, err := filepath.Abs(dir); err == nil { // Tools run in another working directory.
		dir = absolute
	}
	leftovers, _ := filepath.Glob(filepath.Join(dir, "copy-*"))
	for _, path := range leftovers {
		_ = os.RemoveAll(path)
	}
	return &Copier{dir: dir, clock: clock.Real(), free: freeBytes}
}

// Tools reports which programs this node has. Every copy needs qemu-img, and Request.ConvertGuest needs virt-v2v.
func Tools() (hasQemuImg, hasV2V bool) {
	_, noQemuImg := exec.LookPath(qemuImg)
	_, noV2V := exec.LookPath(virtV2V)
	return noQemuImg == nil, noV2V == nil
}

// Copy returns the checksum of the file that the target verified. It calls progress with increasing percentages, and
// tells the context's liveness of all bytes. It fails if a stream stalls or the scratch directory is about to fill up.
func (c *Copier) Copy(ctx context.Context, r Request, progress func(percent int)) (sha string, err error) {
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return "", scratchError(err)
	}
	dir, err := os.MkdirTemp(c.dir, "copy-")
	if err != nil {
		return "", scratchError(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	ctx, m := c.monitor(ctx, dir, progress)
	defer m.close()
	t := &transfer{Request: r, dir: dir, monitor: m}
	sha, err = t.run(ctx)
	if errors.Is(err, diskimage.ErrUnsupported) {
		t.Raw = nil
		sha, err = t.run(ctx)
	}
	if err != nil {
		if cause, isOurs := errors.AsType[*hcp.Error](context.Cause(ctx)); isOurs {
			return "", cause
		}
	}
	return sha, err
}

// transfer is one copy in progress.
type transfer struct {
	Request
	dir     string
	monitor *monitor
	layers  []layer // the base first

	passphrase drivers.WrappedPassphrase
}

// layer is a file in the transfer's directory.
type layer struct {
	name   string
	format hcp.ImageFormat
}

func (t *transfer) run(ctx context.Context) (sha string, err error) {
	var isStreamed bool
	err = t.From.ReadDisk(t.askingRaw(ctx), t.Token, t.FromRef, t.Volume, func(l drivers.DiskLayer) (err error) {
		if l.Raw == nil {
			return t.receive(l)
		}
		isStreamed, t.passphrase = true, l.Passphrase
		sha, err = t.streamRaw(ctx, *l.Raw)
		return err
	})
	if err != nil {
		return "", err
	}
	if isStreamed {
		return sha, nil
	}
	if t.ConvertGuest {
		if err := t.convertGuest(ctx); err != nil {
			return "", err
		}
	}
	if t.Store != nil {
		disk, err := t.stream(ctx)
		if err != nil {
			return "", err
		}
		return t.Store(ctx, disk)
	}
	if err := t.convert(ctx, layer{"disk", t.Format}); err != nil {
		return "", err
	}
	return t.send(ctx)
}

func (t *transfer) receive(l drivers.DiskLayer) error {
	if len(t.layers) == maxLayers || len(t.layers) > 0 && l.Format != hcp.FormatQCOW2 {
		return invalidDisk("its backing chain is too long or has an unsupported format")
	}
	stored := layer{fmt.Sprint("layer-", len(t.layers)), l.Format}
	f, err := os.Create(filepath.Join(t.dir, stored.name))
	if err != nil {
		return scratchError(err)
	}
	defer func() { _ = f.Close() }()
	expected := l.Size
	if expected == 0 {
		expected = t.size()
	}
	defer t.monitor.idle()
	out, buffer := &diskfile.SparseWriter{File: f}, make([]byte, bufferSize)
	for isLast := false; !isLast; {
		t.monitor.streaming()
		n, readErr := l.Content.Read(buffer)
		if isLast = readErr == io.EOF; readErr != nil && !isLast {
			return interrupted(readErr)
		}
		if out.Size+int64(n) > t.fileLimit() {
			return invalidDisk("its file is far larger than the disk")
		}
		if _, err := out.Write(buffer[:n]); err != nil {
			return scratchError(err)
		}
		// A backup reads the file too slowly to gain from the cache, and gigabytes of unwritten data would stall its flushes.
		if t.Store != nil && out.Size%evictEvery < int64(n) {
			evict(f)
		}
		t.monitor.report(receiving(len(t.layers)), out.Size, expected)
	}
	if l.Size != 0 && out.Size != l.Size {
		return interrupted(fmt.Errorf("received %d of %d bytes", out.Size, l.Size))
	}
	if out.Size == 0 {
		return invalidDisk("the hypervisor sent no data")
	}
	if err := f.Truncate(out.Size); err != nil {
		return scratchError(err)
	}
	t.layers, t.passphrase = append(t.layers, stored), l.Passphrase
	return checkHeader(f, l.Format, len(t.layers) > 1)
}

func (t *transfer) send(ctx context.Context) (string, error) {
	f, err := os.Open(filepath.Join(t.dir, t.layers[0].name))
	if err != nil {
		return "", scratchError(err)
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat()
	if err != nil {
		return "", scratchError(err)
	}
	// The checksum is computed beside the upload, so that both read the file from the same page cache.
	ctx, cancel := context.WithCancel(ctx)
	content := cancelableFile{ctx, f}
	checksum := sync.OnceValues(func() (string, error) { return checksumOf(io.NewSectionReader(content, 0, info.Size())) })
	go func() { _, _ = checksum() }()
	defer func() { cancel(); _, _ = checksum() }()

	err = t.To.WriteDisk(ctx, t.Token, t.ToRef, t.Volume, drivers.DiskFile{Format: t.Format, Size: info.Size(), Passphrase: t.passphrase,
		Content: watchedFile{content, info.Size(), t.monitor, sending}, SHA256: func() string { sha, _ := checksum(); return sha }})
	if err != nil {
		return "", err
	}
	sha, err := checksum()
	if err != nil {
		return "", interrupted(err)
	}
	return sha, nil
}

func checksumOf(content io.Reader) (string, error) {
	sum := sha256.New()
	if _, err := io.CopyBuffer(sum, content, make([]byte, bufferSize)); err != nil {
		return "", err
	}
	return hex.EncodeToString(sum.Sum(nil)), nil
}

// interrupted keeps the error of a driver, and makes any other a reason to try again.
func interrupted(err error) error {
	if _, isClassified := errors.AsType[*hcp.Error](err); isClassified {
		return err
	}
	return hcp.Errorf(hcp.CodeUnavailable, "transfer_interrupted", "the transfer of a disk was interrupted").WithCause(err)
}

func invalidDisk(why string) *hcp.Error {
	return hcp.Errorf(hcp.CodeConflict, "invalid_disk", "a disk cannot be converted: %s", why).
		WithHint("an operator can check the disk on its hypervisor")
}

func scratchError(err error) *hcp.Error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return hcp.Errorf(hcp.CodeNoCapacity, "no_scratch_space", "HCP has insufficient scratch space to convert a disk").
			WithHint("an operator can free up space on the node; a copy needs up to twice the data on the disk").WithCause(err)
	}
	return hcp.Errorf(hcp.CodeInternal, "scratch_dir", "HCP cannot use its scratch directory").WithCause(err)
}
