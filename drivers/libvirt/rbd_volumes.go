package libvirt

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/rbd"
)

// scanRBD searches the chosen RBD pools that have not been searched yet.
func (d *Driver) scanRBD(ctx context.Context, s *volumeSearch, names ...string) {
	for _, name := range names {
		if _, isDone := s.rbdErrs[name]; !isDone {
			s.rbdErrs[name] = d.scanRBDPool(ctx, s, name)
		}
	}
}

func (d *Driver) scanRBDPool(ctx context.Context, s *volumeSearch, name string) error {
	p, err := d.anyRBDPool(ctx, name)
	if err != nil {
		return err
	}
	list := p.List
	if records, _ := drivers.VolumeRecords(ctx); slices.ContainsFunc(records, func(r drivers.VolumeRecord) bool { return r.IsUnwanted }) {
		list = p.ListWithRemnants
	}
	images, err := list(ctx)
	if err != nil {
		return err
	}
	for _, image := range images {
		file := p.file(rbd.FinalName(image))
		if !isVolumeOf(ctx, s.vm, file) || slices.ContainsFunc(s.found, func(v stored) bool { return v.path == file }) {
			continue
		}
		size, err := d.imageSize(ctx, p, rbdName(file))
		if err != nil && !errors.Is(err, rbd.ErrNotFound) {
			return err
		}
		v := stored{path: file, rbd: p, gib: gibOf(guestBytes(file, size)), isPartial: err != nil}
		v.home, v.name = ourVolume(file)
		if !s.isElsewhere(ctx, v) {
			s.found = append(s.found, v)
		}
	}
	return nil
}

// scanKnownRBD searches the pools that the records name, and that of the machine's boot disk, which has its new volumes.
func (d *Driver) scanKnownRBD(ctx context.Context, s *volumeSearch, records []drivers.VolumeRecord) error {
	for _, r := range records {
		if name, is := strings.CutPrefix(r.Storage, rbdPrefix); is {
			d.scanRBD(ctx, s, name)
		}
	}
	p, err := d.rbdPoolOfBootDisk(ctx, s.machine)
	if p != nil {
		s.bootPool = p.Storage
		d.scanRBD(ctx, s, p.Storage)
	}
	return err
}

// rbdPoolOfBootDisk returns nil if the machine is nil, or if its boot disk is in no RBD pool of the cluster.
func (d *Driver) rbdPoolOfBootDisk(ctx context.Context, m *machine) (*rbdPool, error) {
	if m == nil {
		return nil, nil
	}
	if boot, _ := m.bootDisk(); isRBD(boot.file) {
		if p, err := d.rbdPoolOf(ctx, m.host, boot); !isPoolMissing(err) {
			return p, err
		}
	}
	return nil, nil
}

// rbdCandidates names the RBD pools that may have a volume whose storage is not recorded.
func (d *Driver) rbdCandidates(s *volumeSearch, r drivers.VolumeRecord) []string {
	switch {
	case s.machine == nil || r.Home != "" && r.Home != s.vm:
		return d.opts.rbdPools
	case s.bootPool != "":
		return []string{s.bootPool}
	}
	return nil
}

func (d *Driver) placeRBDVolume(ctx context.Context, hosts []*host, name string, gib int) (string, error) {
	s := d.surveyRBDPool(ctx, hosts, name)
	switch {
	case !slices.Contains(s.hostErrs, nil):
		return "", unusablePool(name, s.hostErrs)
	case s.cephErr != nil:
		return "", s.cephErr
	case s.free>>30 < uint64(gib):
		return "", rbd.Full(fmt.Errorf("pool %s has %d GiB free", name, s.free>>30))
	}
	return rbdPrefix + name, nil
}

// mustHaveRoom refuses to grow a volume by more than the pool has free, or beyond its size. Ceph would allow both.
func (p *rbdPool) mustHaveRoom(ctx context.Context, have, want uint64) error {
	capacity, free, err := p.Space(ctx)
	if err == nil && (want-have > free || want > capacity) {
		return rbd.Full(fmt.Errorf("pool %s has %d of %d GiB free", p.Storage, free>>30, capacity>>30))
	}
	return err
}

func (d *Driver) createRBDVolume(ctx context.Context, pool string, home hcp.VMID, name string, gib int) (drivers.Task, error) {
	p, err := d.anyRBDPool(ctx, pool)
	if err != nil {
		return drivers.Task{}, err
	}
	image, key := rbdName(volumeFile(home, name)), recordOf(ctx, name).Key
	if key != "" {
		image = encryptedFile(home, name)
	}
	if _, err := p.Size(ctx, image); !errors.Is(err, rbd.ErrNotFound) {
		return drivers.Finished(drivers.NoteAlreadyThere), err
	}
	if key == "" {
		return drivers.Finished(""), p.Create(ctx, image, uint64(gib)<<30, false)
	}
	header, err := newHeader(ctx, key)
	if err != nil {
		return drivers.Task{}, err
	}
	return drivers.Finished(""), p.CreateWithHead(ctx, image, header, imageBytes(image, uint64(gib)<<30))
}

// rbdDiskOf is diskOf for a volume on RBD.
func (d *Driver) rbdDiskOf(ctx context.Context, m *machine, v *stored) (b block, err error) {
	p, err := d.rbdPoolOn(ctx, m.host, v.rbd.Storage)
	if isPoolMissing(err) {
		return b, drivers.OutOfReach().WithCause(err)
	}
	if err != nil {
		return b, err
	}
	image := rbdName(v.path)
	b = block{file: v.path, rbd: p.source(image)}
	// Only Ceph knows of a VM that runs on a host that HCP cannot reach.
	watchers, err := p.Watchers(ctx, image)
	if len(watchers) > 0 {
		return b, busy.WithCause(fmt.Errorf("the Ceph client %s has image %s open", watchers[0], v.path))
	}
	if err == nil && m.isOn() {
		err = p.mustBeWritable(ctx, image)
	}
	return b, err
}
