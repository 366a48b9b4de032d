package libvirt

import (
	"context"
	"errors"

	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/qcow2"
)

// deliverRaw answers a drivers.RawRead. It delivers nothing if only QEMU can read the layers.
func deliverRaw(ctx context.Context, layers []diskLayer, receive func(drivers.DiskLayer) error) (isDelivered bool, _ error) {
	top := layers[len(layers)-1]
	passphrase, err := top.label(ctx)
	if err != nil {
		return false, err
	}
	disk := drivers.RawDisk{Size: top.size, Point: top.point, Since: top.since}
	if top.rbd != nil {
		disk.Read = top.rbd.Parts(ctx, top.vol.Name)
		if top.since != "" {
			disk.Changes = top.rbd.Changes(ctx, top.vol.Name, top.since)
		}
		return true, receive(drivers.DiskLayer{Raw: &disk, Passphrase: passphrase})
	}
	r, err := openFileReader(ctx, top.host)
	if err != nil {
		return false, fail(err, opRead)
	}
	defer r.close()
	hasOnlyChanges := top.hasOnlyChanges()
	chain, err := r.chain(ctx, layers)
	if err == nil && hasOnlyChanges {
		top.dirty, err = chain[0].Written()
	}
	if errors.Is(err, qcow2.ErrUnsupported) && !hasOnlyChanges {
		return false, nil
	} else if err != nil {
		return false, asUnreadable(err)
	}
	disk.Size = chain[len(chain)-1].DiskBytes()
	if !hasOnlyChanges {
		disk.Read = partsOf(chain, []qcow2.Range{{Length: disk.Size}})
	}
	if top.since != "" {
		disk.Changes = partsOf(chain, top.dirty)
	}
	return true, receive(drivers.DiskLayer{Raw: &disk, Passphrase: passphrase})
}

func (l diskLayer) hasOnlyChanges() bool { return l.since != "" && !l.isWhole }

func (r *fileReader) chain(ctx context.Context, layers []diskLayer) (chain qcow2.Chain, _ error) {
	for i, l := range layers {
		img, err := r.image(ctx, l)
		if err != nil {
			return nil, err
		}
		if img.HasBacking() != (i > 0) && !l.hasOnlyChanges() { // libvirt names the disk as the backing file of such a copy.
			return nil, errors.Join(qcow2.ErrUnsupported, errors.New("the backing chain of "+l.vol.Name+" differs from what libvirt reports"))
		}
		chain = append(chain, img)
	}
	return chain, nil
}

func partsOf(chain qcow2.Chain, ranges []qcow2.Range) drivers.DiskParts {
	return func(visit func(int64, []byte) error) error { return asUnreadable(chain.Read(ranges, visit)) }
}

func asUnreadable(err error) error {
	if errors.Is(err, qcow2.ErrUnsupported) {
		return errUnreadableDisk.WithCause(err)
	}
	return err
}
