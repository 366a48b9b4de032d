package images

import (
	"os"
	"strings"
	"testing"
)

func TestAFullDiskIsDescribedWithoutTheFileName(t *testing.T) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Skip(err)
	}
	defer func() { _ = full.Close() }()
	_, err = nodeFile{full}.WriteAt([]byte("disk"), 0)
	if got := describe(err); !strings.Contains(got, "out of disk space for images") || strings.Contains(got, full.Name()) {
		t.Error(got)
	}
}
