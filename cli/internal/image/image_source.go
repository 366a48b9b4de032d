package cli

import (
	"context"
	"io"
	"os"
	"strings"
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
func (a *app) openImage(ctx context.Context, name string) (*imageFile, error) {
	if name == "-" {
		if a.term.in {
			return nil, usage("unreadable", "standard input is a terminal; pipe the image into hcpctl, or pass a file")
		}
		return spoolImage(a.io.In, "standard input")
	}
	f, err := openFile(a.expandHome(name))
	if err != nil {
		return nil, usage("unreadable", "cannot read the image file: %v", err)
	}
	info, err := f.Stat()
	if err == nil && info.Mode().IsRegular() && info.Size() > 0 {
		return &imageFile{File: f, size: info.Size()}, nil
	}
	defer func() { _ = f.Close() }()
	if err == nil && info.Mode()&os.ModeNamedPipe != 0 {
		return spoolImage(interruptible{ctx, f}, name)
	}
	return nil, usage("unreadable", "%s is empty or not a regular file", name)
}

// spoolImage copies a stream to a temporary file, because the server needs the size and the checksum first.
func spoolImage(r io.Reader, name string) (*imageFile, error) {
	temp, err := os.CreateTemp("", "hcpctl-image-")
	if err != nil {
		return nil, usage("unreadable", "cannot create a temporary file for %s: %v; set TMPDIR to a writable directory", name, err)
	}
	// Where an open file can be removed, even a killed process leaves nothing behind.
	f := &imageFile{File: temp, isTemporary: os.Remove(temp.Name()) != nil}
	switch f.size, err = io.Copy(temp, r); {
	case isCancelled(err):
	case err != nil:
		err = usage("unreadable", "cannot copy %s to a temporary file: %v; TMPDIR needs free space for the whole image", name, err)
	case f.size == 0:
		err = usage("unreadable", "%s is empty", name)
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
