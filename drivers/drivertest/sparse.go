package drivertest

import (
	"bytes"
	"errors"
	"io"
	"os"
)

// copySparse leaves holes for zeros. A storage that sends whole disks would otherwise fill the test's folder.
func copySparse(to *os.File, from io.Reader) error {
	block, zeros := make([]byte, 1<<20), make([]byte, 1<<20)
	for size := int64(0); ; {
		n, err := from.Read(block)
		if !bytes.Equal(block[:n], zeros[:n]) {
			if _, err := to.WriteAt(block[:n], size); err != nil {
				return err
			}
		}
		size += int64(n)
		if errors.Is(err, io.EOF) {
			return to.Truncate(size)
		}
		if err != nil {
			return err
		}
	}
}
