package libvirt

import (
	"cmp"
	"context"
	"errors"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/rbd"
)

var _ drivers.VolumeLister = (*Driver)(nil)

// ListVolumes implements drivers.VolumeLister. It searches every pool of every host, and the pools of the option rbd_pools.
func (d *Driver) ListVolumes(ctx context.Context, isKnown drivers.VolumeFilter) (found []drivers.ListedVolume, unread []string, _ error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	byHost, offline := make([][]drivers.ListedVolume, len(d.hosts)), make([][]string, len(d.hosts))
	errs := each(d.hosts, func(i int, h *host) (err error) {
		byHost[i], offline[i], err = d.listHostVolumes(ctx, h, isKnown)
		return err
	})
	all := slices.Concat(byHost...)
	unread = slices.Concat(offline...)
	for _, name := range d.opts.rbdPools {
		images, err := d.listRBDVolumes(ctx, name, isKnown)
		if err != nil {
			unread = append(unread, "pool "+name)
		}
		all = append(all, images...)
	}
	for _, v := range all { // Each host lists a shared pool.
		if !slices.ContainsFunc(found, func(other drivers.ListedVolume) bool { return other.Name == v.Name && other.Home == v.Home }) {
			found = append(found, v)
		}
	}
	for i, h := range d.hosts {
		if errs[i] == nil && len(found) > 0 {
			errs[i] = d.noteUsers(ctx, h, found)
		}
		if errs[i] != nil {
			unread = append(unread, "host "+h.name)
		}
	}
	return found, unread, nil
}

// listHostVolumes also names the pools that should be active and could not be read.
func (d *Driver) listHostVolumes(ctx context.Context, h *host, isKnown drivers.VolumeFilter) (
	found []drivers.ListedVolume, offline []string, _ error) {
	pools, err := listPools(ctx, h, 0)
	if err != nil {
		return nil, nil, err
	}
	automatic, err := listPools(ctx, h, golibvirt.ConnectListStoragePoolsAutostart)
	if err != nil {
		return nil, nil, err
	}
	// Two pools on one folder are not two copies, so each file counts for the first pool by name.
	slices.SortFunc(pools, func(a, b golibvirt.StoragePool) int { return cmp.Compare(a.Name, b.Name) })
	seen := map[string]bool{}
	for _, pool := range slices.DeleteFunc(pools, func(p golibvirt.StoragePool) bool { return d.isRBDPool(p.Name) }) {
		some, err := listPoolVolumes(ctx, h, pool, seen, isKnown)
		if err != nil && libvirtCode(err) == 0 {
			return nil, nil, err
		} else if err != nil && (pool.Name == d.opts.pool || slices.Contains(automatic, pool)) {
			offline = append(offline, "pool "+pool.Name+" on host "+h.name)
		}
		found = append(found, some...)
	}
	return found, offline, nil
}

func listPoolVolumes(ctx context.Context, h *host, pool golibvirt.StoragePool, seen map[string]bool, isKnown drivers.VolumeFilter) (
	found []drivers.ListedVolume, _ error) {
	vols, err := call(ctx, h, func(lv *golibvirt.Libvirt) ([]golibvirt.StorageVol, error) {
		all, _, err := lv.StoragePoolListAllVolumes(pool, 1, 0)
		return all, err
	})
	for _, vol := range vols {
		home, name := ourVolume(vol.Key)
		isItsMark := func(other golibvirt.StorageVol) bool { return other.Key == vol.Key+partialMark }
		if name == "" || seen[vol.Key] || slices.ContainsFunc(vols, isItsMark) {
			continue
		}
		seen[vol.Key] = true
		if isKnown(name, pool.Name) {
			continue
		}
		bytes, err := call(ctx, h, func(lv *golibvirt.Libvirt) (uint64, error) {
			_, capacity, _, err := lv.StorageVolGetInfo(vol)
			return capacity, err
		})
		if isCode(err, codeNoVolume) {
			continue
		} else if err != nil {
			return found, err
		}
		storage := stored{host: h, pool: pool}.storage()
		v := drivers.ListedVolume{Name: name, Home: home, SizeGiB: gibOf(guestBytes(vol.Key, bytes)), Storage: storage, Pool: pool.Name}
		if v.Key, v.IsKeyLost, err = (diskLayer{host: h, vol: vol}).key(ctx); err != nil {
			return found, err
		}
		found = append(found, v)
	}
	return found, err
}

func (d *Driver) listRBDVolumes(ctx context.Context, pool string, isKnown drivers.VolumeFilter) (found []drivers.ListedVolume, _ error) {
	p, err := d.anyRBDPool(ctx, pool)
	if err != nil {
		return nil, err
	}
	images, err := p.List(ctx)
	for _, image := range images {
		home, name := ourVolume(p.file(image))
		if name == "" || isKnown(name, pool) {
			continue
		}
		bytes, err := d.imageSize(ctx, p, image)
		if errors.Is(err, rbd.ErrNotFound) {
			continue
		} else if err != nil {
			return found, err
		}
		v := drivers.ListedVolume{Name: name, Home: home, SizeGiB: gibOf(guestBytes(image, bytes)), Storage: rbdPrefix + pool, Pool: pool}
		if v.Key, v.IsKeyLost, err = (stored{rbd: p, path: p.file(image)}).layer().key(ctx); err != nil {
			return found, err
		}
		found = append(found, v)
	}
	return found, err
}

// noteUsers fills in which domains of a host have the volumes attached.
func (d *Driver) noteUsers(ctx context.Context, h *host, volumes []drivers.ListedVolume) error {
	doms, err := listDomains(ctx, h)
	for _, dom := range doms {
		m, err := d.look(ctx, &place{h, dom})
		var defined, live []block
		if err == nil {
			defined, live, err = m.disks(ctx)
		}
		if isCode(err, codeNoDomain) {
			continue
		} else if err != nil {
			return err
		}
		disks := slices.Concat(defined, live)
		for i, v := range volumes {
			if slices.ContainsFunc(disks, func(b block) bool { return b.isVolume(v.Home, v.Name) }) {
				volumes[i].AttachedTo, volumes[i].Marker = formatUUID(dom.UUID), m.mark.ID
			}
		}
	}
	return err
}
