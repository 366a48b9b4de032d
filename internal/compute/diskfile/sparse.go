package diskfile

import (
	"bytes"
	"io"
)

// SparseWriter leaves holes in a new file where the data is zero. Truncate the file to Size after the last write.
type SparseWriter struct {
	File io.WriterAt
	Size int64
}

func (w *SparseWriter) Write(p []byte) (int, error) {
	var zeros [4096]byte
	start := 0 // of the data that is not written yet
	for at := 0; at < len(p); at += len(zeros) {
		end := min(at+len(zeros), len(p))
		if bytes.Equal(p[at:end], zeros[:end-at]) {
			if _, err := w.File.WriteAt(p[start:at], w.Size+int64(start)); err != nil {
				return 0, err
			}
			start = end
		}
	}
	if _, err := w.File.WriteAt(p[start:], w.Size+int64(start)); err != nil {
		return 0, err
	}
	w.Size += int64(len(p))
	return len(p), nil
}
