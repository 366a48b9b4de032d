package images

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/diskfile"
)

// judge looks at a whole file. What QEMU must read later it reads once here: it says what
// the header alone does not, and a format that it cannot open is refused now.
func (k *Keeper) judge(ctx context.Context, id hcp.ImageID, f *os.File, size int64, isRaw bool) (content, error) {
	r := cancelableFile{ctx, f}
	about, err := inspect(r, size, isRaw)
	if errors.Is(err, errShort) {
		err = truncated()
	}
	if err == nil {
		err = checkTables(r, size, about.format)
	}
	if err == nil && about.format == hcp.FormatISO {
		return about, k.admitISO(ctx, id)
	}
	if err != nil || about.format == hcp.FormatRaw || about.format == hcp.FormatQCOW2 {
		return about, err
	}
	out, err := k.qemuImg(ctx, time.Minute, 1<<30, 0, "info", "--output", "json", "--image-opts", imageOpts(f.Name(), about.format))
	if err != nil {
		return about, err
	}
	var info struct {
		Capacity int64   `json:"virtual-size"`
		Backing  *string `json:"backing-filename"`
		Specific struct {
			Data struct {
				Extents []struct {
					Filename string `json:"filename"`
				} `json:"extents"`
			} `json:"data"`
		} `json:"format-specific"`
	}
	if err := json.Unmarshal(out, &info); err != nil {
		return about, badImage("the output of qemu-img info cannot be parsed").WithCause(err)
	}
	if info.Backing != nil {
		return about, badImage("it refers to a backing file")
	}
	for _, e := range info.Specific.Data.Extents {
		if e.Filename != filepath.Base(f.Name()) {
			return about, badImage("it keeps its data in another file")
		}
	}
	about.capacity = info.Capacity
	return about, nil
}

// imageOpts opens a file of the image directory, which is where qemu-img runs, with an
// explicit format. The base name needs no escaping.
func imageOpts(path string, format hcp.ImageFormat) string {
	opts := "driver=" + string(format) + ",file.driver=file,file.filename=" + filepath.Base(path)
	if format == formatVHD { // By default QEMU may use the CHS geometry, which drops the end of the disk.
		opts += ",force_size_calc=current_size"
	}
	return opts
}

// qemuImg runs the tool with bounds on time, memory and what it may write, and without an
// environment. Its words are for operators.
func (k *Keeper) qemuImg(ctx context.Context, within time.Duration, memory, output int64, args ...string) ([]byte, error) {
	tool, err := exec.LookPath("qemu-img")
	if err != nil {
		return nil, hcp.Errorf(hcp.CodeFeatureNotSupported, "no_qemu_img", "this image format requires qemu-img, which is not installed on the node").
			WithHint("install qemu-img on the node (package qemu-utils), or convert the image to qcow2 before the import").WithCause(err)
	}
	var out bytes.Buffer
	switch err := (diskfile.Tool{Path: tool, Dir: k.deps.Dir, Timeout: within, Memory: memory, Output: output, Stdout: &out}).Run(ctx, args...); {
	case err == nil:
		return out.Bytes(), nil
	case errors.Is(ctx.Err(), context.Canceled):
		return nil, stopping(err)
	case errors.Is(err, diskfile.ErrTooLarge):
		return nil, unpackedTooLarge(output)
	case errors.Is(err, syscall.ENOSPC):
		return nil, diskTrouble(err)
	default:
		return nil, badImage("qemu-img cannot read it").WithCause(err)
	}
}

// artefact is a file as a cluster takes it.
type artefact struct {
	path, sum string
	size      int64
}

// artefactFor is the image's own file where the cluster takes its format, else another
// one that was made of it once and stays beside it.
func (k *Keeper) artefactFor(ctx context.Context, i hcp.Image, takes []hcp.ImageFormat) (artefact, error) {
	if len(takes) == 0 {
		takes = []hcp.ImageFormat{hcp.FormatQCOW2, hcp.FormatRaw}
	}
	source, isUnpacked := k.derivedFile(i.ID, i.File.Format)
	if !isUnpacked {
		source = artefact{k.path(i.ID), i.SHA256, i.File.Size}
	}
	if i.IsISO() || slices.Contains(takes, i.File.Format) {
		return source, nil
	}
	k.converting.Lock() // one at a time: it takes the processor and the disk
	defer k.converting.Unlock()
	if converted, ok := k.derivedFile(i.ID, takes[0]); ok {
		return converted, nil
	}
	// The conversion gets a new checksum, so the cluster could not notice a corrupt source.
	if _, err := readChecked(ctx, io.Discard, source); err != nil {
		k.replicas.update(i.ID, func(s *replicaState) { s.verified = nil })
		if errors.Is(err, errCorrupt) {
			err = noIntactFile()
		}
		return artefact{}, err
	}
	return k.convert(ctx, i.ID, source.path, i.File.Format, takes[0], max(k.deps.Limits.Size, k.deps.Limits.Unpacked))
}

// convert writes the image in another format; the name of the file has its sum, and is
// only given to a whole one.
func (k *Keeper) convert(ctx context.Context, id hcp.ImageID, source string, from, to hcp.ImageFormat, limit int64) (artefact, error) {
	half := k.path(id) + tempSuffix
	defer os.Remove(half)
	args := []string{"convert", "-O", string(to)}
	if to == hcp.FormatVHDX { // With the default of 8 MiB or more, scattered data takes many times its size.
		args = append(args, "-o", "block_size=1M")
	}
	_, err := k.qemuImg(ctx, 2*time.Hour, 8<<30, limit, append(args, "--image-opts", imageOpts(source, from), filepath.Base(half))...)
	if err != nil {
		return artefact{}, err
	}
	return k.keepFile(ctx, id, half, to)
}

// keepFile flushes a finished temporary file and renames it to ID.SHA256.FORMAT.
func (k *Keeper) keepFile(ctx context.Context, id hcp.ImageID, temp string, format hcp.ImageFormat) (artefact, error) {
	f, err := os.Open(temp)
	if err != nil {
		return artefact{}, diskTrouble(err)
	}
	defer f.Close()
	sum := sha256.New()
	size, err := io.CopyBuffer(sum, io.NewSectionReader(cancelableFile{ctx, f}, 0, math.MaxInt64), make([]byte, blockSize))
	if err != nil {
		return artefact{}, err
	}
	a := artefact{sum: hex.EncodeToString(sum.Sum(nil)), size: size}
	a.path = k.path(id) + "." + a.sum + "." + string(format)
	if err := errors.Join(f.Sync(), os.Rename(temp, a.path), syncPath(k.deps.Dir)); err != nil {
		return artefact{}, diskTrouble(err)
	}
	return a, nil
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// derivedFile finds what keepFile stored in that format.
func (k *Keeper) derivedFile(id hcp.ImageID, format hcp.ImageFormat) (artefact, bool) {
	for _, path := range k.derivedFiles(id) {
		sum, ok := strings.CutSuffix(strings.TrimPrefix(path, k.path(id)+"."), "."+string(format))
		if info, err := os.Stat(path); ok && err == nil {
			return artefact{path, sum, info.Size()}, true
		}
	}
	return artefact{}, false
}
