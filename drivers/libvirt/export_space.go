package libvirt

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
)

var errNoExportSpace = hcp.Errorf(hcp.CodeNoCapacity, "no_room", "the storage has insufficient free space for a temporary copy of the VM's disks").
	WithHint("stop the VM first, or ask the operator to add capacity")

// planCopy places the copy of a disk beside its file, and works out how large it can become.
func (d *Driver) planCopy(ctx context.Context, m *machine, b block, export string, disk *exportDisk) error {
	layers, err := d.layersOf(ctx, m.host, b)
	if err != nil {
		return err
	}
	top := layers[len(layers)-1]
	disk.Pool, disk.File = top.vol.Pool, path.Join(path.Dir(b.file), copyPrefix(m.mark.ID)+export+"-"+b.target+".qcow2")
	if _, err := d.diskPool(ctx, m.host, disk.Pool); b.file == "" || err != nil && hcp.AsError(err).Reason == reasonPoolType {
		return errNotCopyable.WithCause(fmt.Errorf("disk %s is not in a file pool", b.name))
	} else if err != nil {
		return err
	}
	capacity, err := call(ctx, m.host, func(lv *golibvirt.Libvirt) (uint64, error) {
		_, capacity, _, err := lv.DomainGetBlockInfo(m.dom, b.target, 0)
		return capacity, err
	})
	if err != nil {
		return err
	}
	disk.source, disk.capacity = b, guestBytes(b.file, capacity)
	if b.isEncrypted() { // QEMU cannot tell which parts are unused.
		disk.File, disk.MaxSize = strings.TrimSuffix(disk.File, ".qcow2")+encryptedExt, imageBytes(b.file, disk.capacity)
		return nil
	}
	// An image is often compressed, and its copy is not. So it counts with its virtual size, as does a disk without one,
	// unless HCP made that disk.
	var data uint64
	for i, l := range layers {
		size := uint64(l.size)
		if home, _ := ourVolume(l.vol.Name); i == 0 && home == "" && !isDiskOf(m.mark.ID, l.vol.Name) {
			v, err := describeVolume(ctx, m.host, l.vol)
			if err != nil {
				return err
			}
			size = max(size, asImage(v).capacity)
		}
		data += size
	}
	const metadataShare = 4096 // qcow2 needs 10 bytes for a cluster of 64 KiB.
	disk.MaxSize = min(data, capacity) + capacity/metadataShare
	return nil
}

// freeSpace measures a pool. reserve is how much of the free space the copies must leave to the guests.
func (d *Driver) freeSpace(ctx context.Context, h *host, name string) (free, reserve uint64, err error) {
	pool, err := d.diskPool(ctx, h, name)
	if err == nil {
		err = refreshPool(ctx, h, pool)
	}
	if err != nil {
		return 0, 0, err
	}
	capacity, free, err := d.poolSpace(ctx, h, name)
	return free, min(capacity/50, 20<<30), err
}

// exportSpace tracks the copies that are still being written, so that backups that start together do not count on the
// same free space.
type exportSpace struct {
	mu    sync.Mutex
	holds map[*exportRecord]bool
}

func (s *exportSpace) hold(r *exportRecord) (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.holdLocked(r)
}

func (s *exportSpace) holdLocked(r *exportRecord) (release func()) {
	if s.holds == nil {
		s.holds = map[*exportRecord]bool{}
	}
	s.holds[r] = true
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.holds, r)
	}
}

// unwritten returns how much the copies of other exports may still grow in a pool of r's host. sizes has the copies that
// the pool lists, which include those of other hosts if they share it. The caller holds mu.
func (s *exportSpace) unwritten(r *exportRecord, pool string, sizes map[string]uint64) (sum uint64) {
	isCounted := map[string]bool{}
	for _, c := range r.copies() {
		isCounted[c.File] = true
	}
	for other := range s.holds {
		for _, c := range other.copies() {
			if size, isListed := sizes[c.File]; !isCounted[c.File] && (isListed || other.Host == r.Host && c.Pool == pool) {
				isCounted[c.File], sum = true, sum+c.MaxSize-min(size, c.MaxSize)
			}
		}
	}
	return sum
}

// reserveExportSpace fails unless the copies fit. It reports busy if they will fit once the other exports have ended.
func (d *Driver) reserveExportSpace(ctx context.Context, h *host, r *exportRecord) (release func(), err error) {
	type usage struct {
		free, reserve uint64
		copies        map[string]uint64
	}
	pools := map[string]usage{}
	for pool := range r.space() {
		var u usage
		if u.free, u.reserve, err = d.freeSpace(ctx, h, pool); err == nil {
			u.copies, err = copySizes(ctx, h, pool)
		}
		if pools[pool] = u; err != nil {
			return nil, surelyNot(fail(err, opRead))
		}
	}
	d.exportSpace.mu.Lock()
	defer d.exportSpace.mu.Unlock()
	for pool, need := range r.space() {
		u, written := pools[pool], uint64(0)
		for _, size := range u.copies {
			written += size
		}
		cause := fmt.Errorf("pool %s on host %s has %d MiB free, but the copies need up to %d MiB and %d MiB must stay free",
			pool, h.name, u.free>>20, need>>20, u.reserve>>20)
		if u.free+written < need+u.reserve {
			return nil, errNoExportSpace.WithCause(cause)
		}
		if unwritten := d.exportSpace.unwritten(r, pool, u.copies); u.free < need+u.reserve+unwritten {
			return nil, busy.WithCause(fmt.Errorf("%w; the copies of other backups take up to %d MiB", cause, (written+unwritten)>>20))
		}
	}
	return d.exportSpace.holdLocked(r), nil
}

// copySizes returns the size of the copies of all VMs in a pool, by path.
func copySizes(ctx context.Context, h *host, pool string) (map[string]uint64, error) {
	vols, err := listCopies(ctx, h, pool)
	sizes := map[string]uint64{}
	for _, vol := range vols {
		size, err := fileSize(ctx, h, vol)
		if err != nil && !isCode(err, codeNoVolume) {
			return nil, err
		}
		sizes[vol.Key] = uint64(size)
	}
	return sizes, err
}

// listCopies returns the copies of all VMs that the pool had at its last refresh.
func listCopies(ctx context.Context, h *host, name string) ([]golibvirt.StorageVol, error) {
	return call(ctx, h, func(lv *golibvirt.Libvirt) ([]golibvirt.StorageVol, error) {
		pool, err := lv.StoragePoolLookupByName(name)
		if err != nil {
			return nil, err
		}
		all, _, err := lv.StoragePoolListAllVolumes(pool, 1, 0)
		return slices.DeleteFunc(all, func(vol golibvirt.StorageVol) bool { return !copyForm.MatchString(vol.Name) }), err
	})
}
