package libvirt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/rbd"
)

var (
	_ drivers.VolumeKeeper = (*Driver)(nil)
	_ drivers.VolumeCopier = (*Driver)(nil)
)

// PlaceVolume implements drivers.VolumeKeeper. It chooses the host on which the pool has the most free space.
func (d *Driver) PlaceVolume(ctx context.Context, want drivers.VolumePlacement) (string, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	hosts := slices.DeleteFunc(slices.Clone(d.hosts), func(h *host) bool { return slices.Contains(want.Cordoned, h.name) })
	var near *host
	if want.Near != (hcp.ProviderRef{}) {
		p, err := d.locate(ctx, want.Near)
		if err != nil {
			return "", err
		}
		if p == nil {
			return "", hcp.NotFound("VM on the hypervisor")
		}
		near, hosts = p.host, []*host{p.host}
	}
	pool := orDefault(want.Pool, d.opts.pool)
	if want.From != "" {
		if _, current := splitStorage(want.From); current == pool || want.From == rbdPrefix+pool {
			return want.From, nil
		}
		h, err := d.copyingHost(ctx, near, want.From, pool)
		if err != nil {
			return "", err
		}
		hosts = []*host{h}
	}
	if len(hosts) == 0 {
		return "", hcp.Errorf(hcp.CodeNoCapacity, "no_host", "no host accepts new volumes").WithCause(errors.New("every host is cordoned"))
	}
	if d.isRBDPool(pool) {
		return d.placeRBDVolume(ctx, hosts, pool, want.SizeGiB)
	}
	free := make([]int64, len(hosts))
	errs := each(hosts, func(i int, h *host) error {
		_, available, err := d.poolSpace(ctx, h, pool)
		if free[i] = -1; err == nil {
			free[i] = int64(available >> 30)
		}
		return err
	})
	best := slices.Index(free, slices.Max(free))
	switch {
	case free[best] >= int64(want.SizeGiB):
		return hosts[best].name + "/" + pool, nil
	case errs[best] == nil:
		return "", rbd.Full(fmt.Errorf("pool %s has at most %d GiB free", pool, free[best]))
	}
	return "", unusablePool(pool, errs)
}

// unusablePool is the error of PlaceVolume when the pool has failed on every host.
func unusablePool(pool string, errs []error) error {
	for _, err := range errs {
		if e := classify(err, opRead); e.Reason != reasonPoolMissing && e.Reason != reasonPoolType {
			return e
		}
	}
	return hcp.Errorf(hcp.CodeInvalidRequest, "unknown_pool", "the storage pool for the volume does not exist or cannot hold volumes").
		WithHint("ask the operator to create the pool, or to correct the storage class").
		WithCause(fmt.Errorf("pool %s: %w", pool, cmp.Or(classify(errs[0], opRead).Err, errs[0])))
}

// CreateVolumeIn implements drivers.VolumeKeeper.
func (d *Driver) CreateVolumeIn(ctx context.Context, tok drivers.Token, storage, name string, gib int) (drivers.Task, error) {
	if err := checkVolume(name, gib); err != nil {
		return drivers.Task{}, err
	}
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	release, err := d.turn(ctx, string(tok.VM))
	if err != nil {
		return drivers.Task{}, err
	}
	defer release()
	if pool, is := strings.CutPrefix(storage, rbdPrefix); is {
		return d.createRBDVolume(ctx, pool, tok.VM, name, gib)
	}
	hostName, pool := splitStorage(storage)
	h, err := d.host(hostName)
	if err != nil {
		return drivers.Task{}, err
	}
	return d.createFileVolume(ctx, h, pool, tok.VM, name, gib)
}

// CopyVolume implements drivers.VolumeCopier.
func (d *Driver) CopyVolume(ctx context.Context, tok drivers.Token, name string, from drivers.VolumeRecord) (drivers.Task, error) {
	if err := checkName(name); err != nil {
		return drivers.Task{}, err
	}
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	release, err := d.turn(ctx, string(tok.VM))
	if err != nil {
		return drivers.Task{}, err
	}
	defer release()
	source, err := d.volume(withRecord(ctx, from), from.Home, from.Name, hcp.ProviderRef{}, nil)
	if err != nil {
		return drivers.Task{}, err
	}
	target := drivers.VolumeRecord{Name: name, Storage: from.Storage, IsNew: true}
	if source != nil {
		target.Storage = source.storage()
	}
	switch copied, err := d.volume(withRecord(ctx, target), tok.VM, name, hcp.ProviderRef{}, nil); {
	case err != nil:
		return drivers.Task{}, err
	case copied != nil:
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	case source == nil:
		return drivers.Task{}, hcp.NotFound("volume")
	case source.rbd != nil:
		return drivers.Finished(""), source.rbd.Copy(ctx, rbdName(source.copyName(tok.VM, name)), rbdName(source.path), false)
	}
	source.host.owners.add(tok.VM)
	return d.copyFileVolume(ctx, source, source.pool, source.copyName(tok.VM, name))
}

// copyFileVolume makes a full copy. A volume cannot be renamed, so a mark beside it says that it is not complete yet.
func (d *Driver) copyFileVolume(ctx context.Context, source *stored, pool golibvirt.StoragePool, file string) (drivers.Task, error) {
	if err := d.mustBeDetached(ctx, source, golibvirt.UUID{}); err != nil {
		return drivers.Task{}, err
	}
	if isEncrypted(file) {
		return d.copyEncryptedFile(ctx, source, pool, file)
	}
	v, err := describeVolume(ctx, source.host, source.vol)
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	if err := d.markImage(ctx, source.host, pool, []string{file + partialMark}); err != nil {
		return drivers.Task{}, fail(err, opVolume)
	}
	task, err := d.send(ctx, &place{host: source.host}, "copy_volume", func(ctx context.Context, lv *golibvirt.Libvirt) error {
		if err := (clonedDisk{vol: source.vol, capacity: asImage(v).capacity}).replace(ctx, lv, pool, file); err != nil {
			return err
		}
		mark, err := lv.StorageVolLookupByName(pool, file+partialMark)
		if err == nil {
			err = drivers.MaySend(ctx)
		}
		if err != nil {
			return err
		}
		return lv.StorageVolDelete(mark, 0)
	})
	return task, fail(err, opVolume)
}
