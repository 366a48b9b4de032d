package drivers

import "context"

// RawRead asks a driver to deliver each disk as one DiskLayer with Raw, which needs no scratch space. A driver that cannot
// do that for a disk delivers its files. BeginExport and ReadExport must get the same RawRead.
type RawRead struct {
	// TracksChanges asks a cluster with the capability change_tracking for a RawDisk.Point.
	TracksChanges bool
	// Since has, for BootDisk and for data volumes by name, the RawDisk.Point of an earlier read that the caller still has.
	Since map[string]string
	// NeedsWhole asks for RawDisk.Read even where the changes are known, so that the caller can check them.
	NeedsWhole bool
}

type rawReadKey struct{}

// WithRawRead applies r to ReadDisk, ReadVolume, BeginExport and ReadExport.
func WithRawRead(ctx context.Context, r RawRead) context.Context {
	return context.WithValue(ctx, rawReadKey{}, r)
}

// RawReadOf returns the argument of WithRawRead.
func RawReadOf(ctx context.Context) (r RawRead, isAsked bool) {
	r, isAsked = ctx.Value(rawReadKey{}).(RawRead)
	return r, isAsked
}

// DiskParts visits parts of a disk in ascending order. They do not overlap, and data is valid only during the visit.
// It ends at the first error of visit, and can be called again.
type DiskParts func(visit func(offset int64, data []byte) error) error

// DiskRange is a range of a disk in bytes.
type DiskRange struct{ Offset, Length int64 }

// RawDisk is a disk as its guest sees it, or the ciphertext of an encrypted volume with its header. It can be read until
// the function that received it returns.
type RawDisk struct {
	// Size is 0 if the driver learns it only by a Read, which then fails unless it has visited the whole disk.
	Size int64
	// Read visits every byte. It is nil if only Changes can be read.
	Read DiskParts
	// Holes has, in ascending order, ranges that have only zeros. It is nil unless most of those are known.
	Holes []DiskRange

	// Point names this content and no other. It is empty unless the driver tracks the changes from here on.
	Point string
	// Changes visits at least the bytes that differ from the content named Since, which had the same size.
	// It is nil if the driver has any doubt about them.
	Changes DiskParts
	Since   string
}
