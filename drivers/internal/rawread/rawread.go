// Package rawread answers a drivers.RawRead for a hypervisor that can send a disk only from start to end.
package rawread

import (
	"context"

	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskimage"
)

// Receiver gets the layers of a disk.
type Receiver = func(drivers.DiskLayer) error

// Deliver passes receive to read, unless ctx has a RawRead. Then each read of the disk calls read, which must deliver one
// raw file or one stream-optimized VMDK. So whatever read checks after the transfer fails that read of the disk.
func Deliver(ctx context.Context, receive Receiver, read func(Receiver) error) error {
	if _, isAsked := drivers.RawReadOf(ctx); !isAsked {
		return read(receive)
	}
	return receive(drivers.DiskLayer{Raw: &drivers.RawDisk{Read: func(visit func(int64, []byte) error) error {
		return read(func(l drivers.DiskLayer) error { return diskimage.Decode(l, visit) })
	}}})
}
