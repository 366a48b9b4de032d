package diskcopy

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"sync"

	"github.com/lotuscloud/hcp/internal/compute/diskfile"
)

// streamedFile is a file that exists only while it is read. A read before the current position starts it again.
type streamedFile struct {
	size    int64
	produce func(io.Writer) error
	// spoolPath gets the file if its checksum is needed before its content.
	spoolPath string

	mu      sync.Mutex
	pass    *pass
	spooled *os.File
	sum     string // of the first pass that reached the end
	err     error  // of the first pass that failed
}

// pass is one run of produce.
type pass struct {
	pipe  *io.PipeReader
	hash  hash.Hash
	at    int64
	ended chan struct{}
}

func (f *streamedFile) restart() {
	f.stop()
	content, out := io.Pipe()
	p := &pass{pipe: content, hash: sha256.New(), ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		_ = out.CloseWithError(f.produce(io.MultiWriter(p.hash, out)))
	}()
	f.pass = p
}

func (f *streamedFile) stop() {
	if f.pass != nil {
		_ = f.pass.pipe.Close()
		<-f.pass.ended
	}
}

// ReadAt holds back the last bytes until produce has succeeded, so that no target takes a broken file for a whole one.
func (f *streamedFile) ReadAt(p []byte, offset int64) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := int(min(int64(len(p)), max(0, f.size-offset)))
	if n > 0 && f.err == nil {
		f.err = f.read(p[:n], offset)
	}
	switch {
	case f.err != nil:
		return 0, f.err
	case n < len(p):
		return n, io.EOF
	}
	return n, nil
}

func (f *streamedFile) read(p []byte, offset int64) error {
	if f.spooled != nil {
		if _, err := f.spooled.ReadAt(p, offset); err != nil {
			return scratchError(err)
		}
		return nil
	}
	if f.pass == nil || offset < f.pass.at {
		f.restart()
	}
	_, err := io.CopyN(io.Discard, f.pass.pipe, offset-f.pass.at)
	if err == nil {
		_, err = io.ReadFull(f.pass.pipe, p)
	}
	if err != nil {
		return interrupted(err)
	}
	f.pass.at = offset + int64(len(p))
	if f.pass.at < f.size {
		return nil
	}
	if excess, err := io.Copy(io.Discard, f.pass.pipe); err != nil {
		return interrupted(err)
	} else if excess > 0 {
		return interrupted(fmt.Errorf("the file has %d bytes too many", excess))
	}
	sum := hex.EncodeToString(f.pass.hash.Sum(nil))
	if f.sum != "" && f.sum != sum {
		return interrupted(errors.New("the disk has changed while it was read"))
	}
	f.sum = sum
	return nil
}

// spool stores the file, which is then read without a pause and without its source.
func (f *streamedFile) spool() error {
	file, err := os.Create(f.spoolPath)
	if err != nil {
		return scratchError(err)
	}
	defer func() { f.spooled = file }()
	out, buffer := &diskfile.SparseWriter{File: file}, make([]byte, bufferSize)
	for out.Size < f.size {
		part := buffer[:min(bufferSize, f.size-out.Size)]
		if err := f.read(part, out.Size); err != nil {
			return err
		}
		if _, err := out.Write(part); err != nil {
			return scratchError(err)
		}
	}
	if err := file.Truncate(f.size); err != nil {
		return scratchError(err)
	}
	return nil
}

// checksum returns "" if the file cannot be read.
func (f *streamedFile) checksum() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.sum == "" && f.err == nil {
		f.err = f.spool()
	}
	if f.err != nil {
		return ""
	}
	return f.sum
}

func (f *streamedFile) failure() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.err
}

// close also fails the reads of a driver's call that has been abandoned.
func (f *streamedFile) close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stop()
	if f.spooled != nil {
		_ = f.spooled.Close()
	}
	f.err = io.ErrClosedPipe
}
