package vsphere

import (
	"archive/tar"
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/vmware/govmomi/vmdk"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// convert writes the image's disk as a VMDK for streams, and checks the sum of what came.
// For an OVA it also fills from.
func convert(file, sha string, size int64, content io.Reader, from *platform) error {
	sum := sha256.New()
	in := bufio.NewReaderSize(io.TeeReader(io.LimitReader(content, size), sum), 1<<20)
	head, err := in.Peek(512)
	if err != nil && !errors.Is(err, io.EOF) {
		return hcp.Errorf(hcp.CodeUnavailable, "image_source", "the image cannot be read").WithCause(err)
	}
	switch {
	case bytes.HasPrefix(head, []byte("QFI\xfb")):
		return badImage("it is a qcow2 file, but this cluster accepts only raw disks, stream-optimized VMDK files and OVA files; convert it with qemu-img convert -O vmdk -o subformat=streamOptimized")
	case bytes.HasPrefix(head, []byte("KDMV")):
		err = write(file, in)
	case len(head) > 262 && string(head[257:262]) == "ustar":
		err = unpack(file, in, from)
	default:
		err = stream(file, size, in)
	}
	if err == nil {
		_, err = io.Copy(io.Discard, in)
	}
	if _, ok := errors.AsType[*hcp.Error](err); ok {
		return err
	}
	if err != nil {
		return hcp.Errorf(hcp.CodeUnavailable, "image_source", "the image cannot be read, or there is not enough temporary disk space for it").WithCause(err)
	}
	if hex.EncodeToString(sum.Sum(nil)) != sha {
		return badImage("its content does not match the declared sha256 checksum")
	}
	return nil
}

func write(file string, in io.Reader) error {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, in)
	return errors.Join(err, f.Close())
}

// stream compresses a raw disk. Its size is made up to a whole MiB.
func stream(file string, size int64, in io.Reader) error {
	whole := (size + 1<<20 - 1) >> 20 << 20
	w, err := vmdk.NewStreamOptimizedWriter(file, whole)
	if err != nil {
		return err
	}
	if err := w.Write(io.MultiReader(in, io.LimitReader(zeros{}, whole-size))); err != nil {
		return errors.Join(err, w.Abort())
	}
	return w.Close()
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) { clear(b); return len(b), nil }

// unpack takes the disk and its platform out of an OVA. The rest of the descriptor is
// ignored: sizes, firmware and cards are each machine's own.
func unpack(file string, in io.Reader, from *platform) error {
	disks := 0
	for r := tar.NewReader(in); ; {
		h, err := r.Next()
		switch {
		case errors.Is(err, io.EOF) && disks == 1:
			return nil
		case errors.Is(err, io.EOF):
			return badImage(fmt.Sprintf("the OVA has %d disks, but exactly one is required", disks))
		case err != nil:
			return err
		case strings.HasSuffix(strings.ToLower(h.Name), ".ovf"):
			*from = readPlatform(r)
			continue
		case !strings.HasSuffix(strings.ToLower(h.Name), ".vmdk"):
			continue
		}
		if disks++; disks == 1 {
			if err := write(file, r); err != nil {
				return err
			}
		}
	}
}
