package drivertest

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/compute/diskfile"
)

// backUp returns a raw file with what a backup would store of a disk.
func (s *suite) backUp(gib int, from diskcopy.ReadFunc) string {
	s.Helper()
	scratch := s.TempDir()
	f, err := os.Create(filepath.Join(s.TempDir(), "backup"))
	s.must(err, "create a file")
	request := diskcopy.Request{From: from, SizeGiB: gib, Format: hcp.FormatRaw, Raw: &drivers.RawRead{},
		Store: func(_ context.Context, disk diskcopy.Stream) (string, error) {
			s.hasNoScratchData(scratch)
			return "", errors.Join(disk.Send(&diskfile.SparseWriter{File: f}), f.Truncate(disk.Size))
		}}
	_, err = diskcopy.New(scratch).Copy(s.T.Context(), request, func(int) {})
	s.must(errors.Join(err, f.Close()), "back up a disk")
	return f.Name()
}

// restore writes a raw file of 1 GiB that has data only in its first and last MiB, as a restore would.
func (s *suite) restore(raw string, format hcp.ImageFormat, write func(drivers.DiskFile) error) {
	s.Helper()
	scratch := s.TempDir()
	disk := drivers.RawDisk{Size: 1 << 30, Holes: []drivers.DiskRange{{Offset: 1 << 20, Length: 1022 << 20}}}
	f, err := os.Open(raw)
	s.must(err, "open the disk")
	disk.Read = func(visit func(int64, []byte) error) (err error) {
		for at, part := int64(0), make([]byte, 1<<20); at < disk.Size && err == nil; at += int64(len(part)) {
			if _, err = io.ReadFull(io.NewSectionReader(f, at, int64(len(part))), part); err == nil {
				err = visit(at, part)
			}
		}
		return err
	}
	from := diskcopy.ReadFunc(func(_ context.Context, receive func(drivers.DiskLayer) error) error {
		return receive(drivers.DiskLayer{Raw: &disk})
	})
	to := diskcopy.WriteFunc(func(_ context.Context, file drivers.DiskFile) error {
		defer s.hasNoScratchData(scratch)
		return write(file)
	})
	request := diskcopy.Request{From: from, To: to, SizeGiB: 1, Format: format, Raw: &drivers.RawRead{}}
	_, err = diskcopy.New(scratch).Copy(s.T.Context(), request, func(int) {})
	s.must(errors.Join(err, f.Close()), "restore a disk")
}

// hasNoScratchData allows the file with the headers and tables of an image.
func (s *suite) hasNoScratchData(dir string) {
	files, _ := filepath.Glob(filepath.Join(dir, "*", "*"))
	for _, file := range files {
		if filepath.Base(file) != "blank" {
			s.Errorf("the scratch directory has %s", file)
		}
	}
}
