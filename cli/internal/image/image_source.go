package image

import (
	"context"
	"io"
	"os"
	"strings"

	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// imageFile is an image that can be read more than once and at any offset.
type imageFile struct {
	*os.File
	size        int64
	isTemporary bool
}

func (f *imageFile) Close() error {
	if f.isTemporary {
		defer func() { _ = os.Remove(f.Name()) }()
	}
	return f.File.Close()
}

// content returns a reader of the whole file.
func (f *imageFile) content() io.Reader { return io.NewSectionReader(f, 0, f.size) }

// openImage opens a regular file, a pipe, or standard input for "-".
func openImage(ctx context.Context, a *command.App, name string) (*imageFile, error) {
	if name == "-" {
		if a.Term.In {
			return nil, failure.Usage("unreadable", "standard input is a terminal; pipe the image into hcpctl, or pass a file")
		}
		return spoolImage(a.IO.In, "standard input")
	}
	f, err := command.OpenFile(a.ExpandHome(name))
	if err != nil {
		return nil, failure.Usage("unreadable", "cannot read the image file: %v", err)
	}
	info, err := f.Stat()
	if err == nil && info.Mode().IsRegular() && info.Size() > 0 {
		return &imageFile{File: f, size: info.Size()}, nil
	}
	defer func() { _ = f.Close() }()
	if err == nil && info.Mode()&os.ModeNamedPipe != 0 {
		return spoolImage(command.Interruptible{Context: ctx, Reader: f}, name)
	}
	return nil, failure.Usage("unreadable", "%s is empty or not a regular file", name)
}

// spoolImage copies a stream to a temporary file, because the server needs the size and the checksum first.
func spoolImage(r io.Reader, name string) (*imageFile, error) {
	temp, err := os.CreateTemp("", "hcpctl-image-")
	if err != nil {
		return nil, failure.Usage("unreadable", "cannot create a temporary file for %s: %v; set TMPDIR to a writable directory", name, err)
	}
	// Where an open file can be removed, even a killed process leaves nothing behind.
	f := &imageFile{File: temp, isTemporary: os.Remove(temp.Name()) != nil}
	switch f.size, err = io.Copy(temp, r); {
	case command.IsCancelled(err):
	case err != nil:
		err = failure.Usage("unreadable", "cannot copy %s to a temporary file: %v; TMPDIR needs free space for the whole image", name, err)
	case f.size == 0:
		err = failure.Usage("unreadable", "%s is empty", name)
	default:
		return f, nil
	}
	_ = f.Close()
	return nil, err
}

// isUnnamedPipe reports whether the path is standard input or a shell's process substitution.
func isUnnamedPipe(path string) bool {
	return path == "-" || path == "/dev/stdin" || strings.HasPrefix(path, "/dev/fd/") || strings.HasPrefix(path, "/proc/self/fd/")
}
