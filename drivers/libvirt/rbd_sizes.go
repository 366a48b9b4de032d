package libvirt

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

const (
	rbdSizesFor  = 5 * time.Minute  // How long a resize outside HCP may go unnoticed.
	rbdListPause = 15 * time.Second // The least time between two listings.
)

// rbdSizes remembers the sizes of RBD images, so that reading a VM does not depend on Ceph. libvirt cannot tell the size
// for a stopped domain, and hangs for a running one while Ceph is unreachable.
type rbdSizes struct {
	mu       sync.Mutex
	byFile   map[string]rbdSize
	listedAt time.Time
	awaited  context.Context // Ends when the latest listing is no longer worth waiting for.
	isActive bool
	isFailed bool
}

type rbdSize struct {
	bytes uint64
	at    time.Time
}

// put keeps the newer of two sizes.
func (s *rbdSizes) put(file string, bytes uint64, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byFile == nil {
		s.byFile = map[string]rbdSize{}
	}
	if !s.byFile[file].at.After(at) {
		s.byFile[file] = rbdSize{bytes, at}
	}
}

// imageSize asks Ceph.
func (d *Driver) imageSize(ctx context.Context, p *rbdPool, image string) (uint64, error) {
	began := d.now()
	bytes, err := p.Size(ctx, image)
	if err == nil {
		d.rbdSizes.put(p.file(image), bytes, began)
	}
	return bytes, err
}

// knownImageSize returns 0 if the size is unknown. It waits for Ceph only briefly, and not after a failure.
func (d *Driver) knownImageSize(ctx context.Context, file string) uint64 {
	s, now := &d.rbdSizes, d.now()
	s.mu.Lock()
	size, isKnown := s.byFile[file]
	if now.Sub(size.at) >= rbdSizesFor && now.Sub(s.listedAt) >= rbdListPause && !s.isActive {
		awaited, done := context.WithTimeout(d.done, d.timeout/4)
		s.listedAt, s.awaited, s.isActive = now, awaited, true
		go func() {
			defer done()
			d.listImageSizes(now)
		}()
	}
	awaited, isFailed := s.awaited, s.isFailed
	s.mu.Unlock()
	if isKnown || isFailed {
		return size.bytes
	}
	select {
	case <-awaited.Done():
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byFile[file].bytes
}

func (d *Driver) listImageSizes(began time.Time) {
	ctx, cancel := context.WithTimeout(d.done, rbdSizesFor)
	defer cancel()
	s, isFailed := &d.rbdSizes, false
	for _, name := range d.opts.rbdPools {
		var sizes map[string]uint64
		p, err := d.anyRBDPool(ctx, name)
		if err == nil {
			sizes, err = p.Sizes(ctx)
		}
		for image, bytes := range sizes {
			s.put(p.file(image), bytes, began)
		}
		faultlog.Warn(d.log, err, "failed to read the sizes of RBD images", "pool", name)
		isFailed = isFailed || err != nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isActive, s.isFailed = false, isFailed; !isFailed {
		maps.DeleteFunc(s.byFile, func(_ string, size rbdSize) bool { return size.at.Before(began) })
	}
}
