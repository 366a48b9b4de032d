package hyperv

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

const (
	// sizesFor is how long a sweep relies on the sizes that it has read.
	sizesFor = 15 * time.Minute
	// changeWindow is how long after an operation on a VM its sizes are read in every sweep.
	changeWindow = 5 * time.Minute
	// measureFor limits the time that a host spends on opening disks in one call.
	measureFor = 4 * time.Second
)

// diskSizes caches the sizes of virtual disks, because Hyper-V has to open a file to tell its size.
type diskSizes struct {
	mu   sync.Mutex
	byVM map[string]measurement // By VMId.
}

type measurement struct {
	gib           map[string]int // By path; 0 if the file could not be opened.
	at, changedAt time.Time
}

// of returns the size of each of v.diskPaths in GiB, or 0 if it is not known.
func (s *diskSizes) of(v *vm) (sizes []int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, path := range v.diskPaths() {
		sizes = append(sizes, s.byVM[v.ID].gib[path])
	}
	return sizes
}

func (s *diskSizes) update(id string, change func(*measurement)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byVM == nil {
		s.byVM = map[string]measurement{}
	}
	m := s.byVM[id]
	change(&m)
	s.byVM[id] = m
}

// distrust forgets the sizes of a VM whose disks may be about to grow.
func (s *diskSizes) distrust(id string, now time.Time) {
	s.update(id, func(m *measurement) { *m = measurement{changedAt: now} })
}

// stale returns the VMs that are due to be measured, longest overdue first. It forgets all others
// than those given.
func (s *diskSizes) stale(vms []*vm, now time.Time) (due []*vm) {
	s.mu.Lock()
	defer s.mu.Unlock()
	kept := make(map[string]measurement, len(vms))
	for _, v := range vms {
		m := s.byVM[v.ID]
		kept[v.ID] = m
		isNew := func(path string) bool { _, has := m.gib[path]; return !has }
		if now.Sub(m.at) >= sizesFor || m.at.Sub(m.changedAt) < changeWindow || slices.ContainsFunc(v.diskPaths(), isNew) {
			due = append(due, v)
		}
	}
	s.byVM = kept
	slices.SortStableFunc(due, func(a, b *vm) int { return kept[a.ID].at.Compare(kept[b.ID].at) })
	return due
}

// measureStale refreshes the cache for a sweep. What it does not get to is left for the next one.
func (d *Driver) measureStale(ctx context.Context, vms []*vm) {
	due := d.sizes.stale(vms, d.now())
	onEach(d.hosts, func(h *host) (struct{}, error) {
		d.measure(ctx, h, slices.DeleteFunc(slices.Clone(due), func(v *vm) bool { return v.host != h }))
		return struct{}{}, nil
	})
}

// measure reads the disk sizes of VMs on h into the cache. A failure leaves the cache as it is,
// because an offline storage must not hide the state of a VM.
func (d *Driver) measure(ctx context.Context, h *host, vms []*vm) {
	vms = slices.DeleteFunc(vms, (*vm).isCritical) // Opening their files may hang.
	var paths []string
	for _, v := range vms {
		paths = append(paths, v.diskPaths()...)
	}
	if len(paths) == 0 {
		return
	}
	began := d.now()
	ctx, cancel := context.WithTimeout(ctx, 3*measureFor)
	defer cancel()
	var out struct{ Sizes []int64 }
	err := d.read(ctx, h, "read-sizes", params{"paths": paths, "seconds": int(measureFor.Seconds())}, &out)
	faultlog.Warn(d.log, err, "failed to read the sizes of virtual disks", "host", h.name)
	if err != nil {
		return
	}
	for _, v := range vms {
		gib := map[string]int{}
		for _, path := range v.diskPaths() {
			if len(out.Sizes) == 0 {
				return
			}
			gib[path], out.Sizes = diskFile{SizeBytes: out.Sizes[0]}.gib(), out.Sizes[1:]
		}
		d.sizes.update(v.ID, func(m *measurement) { m.gib, m.at = gib, began })
	}
}
