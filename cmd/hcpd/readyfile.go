package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

// writeFile replaces a file that may hold a token.
func writeFile(path string, content []byte) error {
	return atomicfile.WriteFile(path, content, atomicfile.NotWorldReadable)
}

// writeReadyFile replaces the file at path. If path is the process's own output, a named pipe or a device such
// as /dev/null, it writes to that instead.
func writeReadyFile(path string, content []byte, stdout, stderr io.Writer) error {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return writeFile(path, content)
	case isOpenAs(os.Stdout, info):
		_, err = stdout.Write(content)
	case isOpenAs(os.Stderr, info):
		_, err = stderr.Write(content)
	case info.Mode()&(fs.ModeNamedPipe|fs.ModeCharDevice) == 0:
		return writeFile(path, content)
	default:
		return writeStream(path, info, content, stderr)
	}
	return err
}

func isOpenAs(f *os.File, info fs.FileInfo) bool {
	open, err := f.Stat()
	return err == nil && os.SameFile(open, info)
}

// writeStream writes in the background, because opening a named pipe waits for its reader.
func writeStream(path string, info fs.FileInfo, content []byte, stderr io.Writer) error {
	target, err := atomicfile.Resolve(path)
	if err != nil {
		return err
	}
	if atomicfile.IsForeign(target, info) {
		return fmt.Errorf("%s belongs to another user in a shared directory; use a private directory", path)
	}
	go func() {
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err == nil {
			_, err = f.Write(content)
			err = errors.Join(err, f.Close())
		}
		if err != nil {
			_, _ = fmt.Fprintln(stderr, "hcpd: cannot write the ready file:", err)
		}
	}()
	return nil
}
