package libvirt

import (
	"context"
	"encoding/xml"
	"strconv"
	"strings"
	"sync"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// facts are what a domain's definition says: what is not state.
type facts struct {
	mark      marker
	migration *migrationRecord // nil unless a migration is in progress or has not been cleaned up
	diskCopy  *diskCopy        // The same for a storage migration.
	vcpus     int
	maxVCPUs  int // what the definition has room for
	memoryMiB int
	disks     int
	diskGiB   int
	paths     []string // of disks and discs
	blocks    []block  // the disks, discs apart
	rbdDisks  []block  // the disks and discs that are RBD images with a name of HCP
	discs     []string // the targets of discs
	firmware  hcp.Firmware
	macs      []string
	networks  []string
	hostdevs  []string // the addresses of passed-through PCI devices
	hasTPM    bool
	title     string
	retired   *retirement
	hasAgent  bool // has the agent's channel
	// leaseUntil is what Start noted: the latest end of a lease that was there
	// before this boot. The host's times are compared with each other only, so no
	// clocks need to agree.
	leaseUntil int64
	at         time.Time
}

// factCache keeps the facts of a host's domains, so that a sweep is one call and
// not one per domain. Events and our own changes drop entries; age does the rest.
type factCache struct {
	mu      sync.Mutex
	changes uint64 // counts drops: what was read before one may be older than it
	domains map[golibvirt.UUID]facts
	backing map[string]backing // by volume key
}

type backing struct {
	path string
	at   time.Time
}

// How old facts may be.
type age time.Duration

const (
	fresh  age = 0
	recent age = age(30 * time.Second)

	// watchedFor replaces recent while the host tells us of every new definition.
	watchedFor = 10 * time.Minute
	backingFor = 5 * time.Minute
)

func newFactCache() *factCache {
	return &factCache{domains: map[golibvirt.UUID]facts{}, backing: map[string]backing{}}
}

func (c *factCache) get(id golibvirt.UUID) (facts, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f, ok := c.domains[id]
	return f, ok
}

// put keeps facts that were read when the cache stood at seen, unless something
// was dropped since: then the next one reads again.
func (c *factCache) put(id golibvirt.UUID, f facts, seen uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.changes == seen {
		c.domains[id] = f
	}
}

func (c *factCache) stand() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.changes
}

func (c *factCache) drop(id golibvirt.UUID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changes++
	delete(c.domains, id)
}

// dropAll is for when events may have been missed.
func (c *factCache) dropAll() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changes++
	clear(c.domains)
}

// keepOnly forgets domains that are not there any more.
func (c *factCache) keepOnly(ids map[golibvirt.UUID]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range c.domains {
		if !ids[id] {
			delete(c.domains, id)
		}
	}
}

// backingOf is the path below a volume, "" for none. It is read once: the file
// below a volume does not change but by hand.
func (c *factCache) backingOf(ctx context.Context, h *host, vol golibvirt.StorageVol) (string, error) {
	now := h.control.now()
	c.mu.Lock()
	b, ok := c.backing[vol.Key]
	c.mu.Unlock()
	if ok && now.Sub(b.at) < backingFor {
		return b.path, nil
	}
	v, err := describeVolume(ctx, h, vol)
	if err != nil {
		return "", err
	}
	b = backing{at: now}
	if v.BackingStore != nil {
		b.path = v.BackingStore.Path
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.backing) > 100_000 {
		clear(c.backing)
	}
	c.backing[vol.Key] = b
	return b.path, nil
}

// factsOf are the facts of a domain, read again when those known are too old.
// INACTIVE: what is defined, which does not ask QEMU.
func (d *Driver) factsOf(ctx context.Context, h *host, dom golibvirt.Domain, old age) (facts, error) {
	now := d.now()
	if old == recent && h.watched.Load() > 0 {
		old = age(watchedFor)
	}
	if f, ok := h.facts.get(dom.UUID); ok && now.Sub(f.at) < time.Duration(old) {
		return f, nil
	}
	seen := h.facts.stand()
	raw, err := call(ctx, h, func(lv *golibvirt.Libvirt) (string, error) {
		return lv.DomainGetXMLDesc(dom, golibvirt.DomainXMLInactive)
	})
	if err != nil {
		return facts{}, err
	}
	f, err := parseFacts(raw)
	if err != nil {
		return facts{}, err
	}
	f.at = now
	if err := d.diskSizes(ctx, h, dom, &f); err != nil {
		return facts{}, err
	}
	h.facts.put(dom.UUID, f, seen)
	return f, nil
}

func parseFacts(raw string) (facts, error) {
	var dom libvirtxml.Domain
	if err := dom.Unmarshal(raw); err != nil {
		return facts{}, err
	}
	return factsFrom(&dom), nil
}

func factsFrom(dom *libvirtxml.Domain) facts {
	f := facts{title: dom.Title}
	if dom.Metadata != nil {
		f.readMetadata(dom.Metadata.XML)
	}
	if dom.VCPU != nil {
		f.vcpus, f.maxVCPUs = int(dom.VCPU.Value), int(dom.VCPU.Value)
		if dom.VCPU.Current > 0 {
			f.vcpus = int(dom.VCPU.Current)
		}
	}
	if dom.Memory != nil {
		f.memoryMiB = int(uint64(dom.Memory.Value) * bytesIn(dom.Memory.Unit) >> 20)
	}
	f.firmware = firmwareOf(dom.OS)
	if dom.Devices == nil {
		return f
	}
	for _, disk := range dom.Devices.Disks {
		if disk.Device == "" || disk.Device == "disk" {
			f.disks++
			f.blocks = append(f.blocks, blockOf(disk))
		} else if disk.Target != nil {
			f.discs = append(f.discs, disk.Target.Dev)
		}
		if disk.Source != nil && disk.Source.File != nil {
			f.paths = append(f.paths, disk.Source.File.File)
		} else if file := rbdFile(disk.Source); file != "" {
			f.paths, f.rbdDisks = append(f.paths, file), append(f.rbdDisks, blockOf(disk))
		}
	}
	for _, nic := range dom.Devices.Interfaces {
		if nic.MAC != nil {
			f.macs = append(f.macs, strings.ToLower(nic.MAC.Address))
		}
		if nic.Source != nil && nic.Source.Network != nil {
			f.networks = append(f.networks, nic.Source.Network.Network)
		}
	}
	for _, ch := range dom.Devices.Channels {
		if ch.Target != nil && ch.Target.VirtIO != nil && ch.Target.VirtIO.Name == agentChannel {
			f.hasAgent = true
		}
	}
	for _, hostdev := range dom.Devices.Hostdevs {
		if pci := hostdev.SubsysPCI; pci != nil && pci.Source != nil && pci.Source.Address != nil {
			f.hostdevs = append(f.hostdevs, pciID(*pci.Source.Address))
		}
	}
	f.hasTPM = len(dom.Devices.TPMs) > 0
	return f
}

// readMetadata finds our elements among everybody's in a domain's metadata.
func (f *facts) readMetadata(inner string) {
	dec := xml.NewDecoder(strings.NewReader("<metadata>" + inner + "</metadata>"))
	for {
		tok, err := dec.Token()
		if err != nil {
			return
		}
		start, ok := tok.(xml.StartElement)
		if !ok {
			continue
		}
		attr := func(name string) string {
			for _, a := range start.Attr {
				if a.Name.Local == name {
					return a.Value
				}
			}
			return ""
		}
		switch start.Name {
		case xml.Name{Space: markerNS, Local: "vm"}:
			if m := (marker{}); dec.DecodeElement(&m, &start) == nil && hcp.IsID(hcp.KindVM, string(m.ID)) {
				f.mark = m
			}
		case xml.Name{Space: retiredNS, Local: "retired"}:
			f.retired = &retirement{hadAutostart: attr("autostart") == "true"}
		case xml.Name{Space: migrationNS, Local: "migration"}:
			if r := (migrationRecord{}); dec.DecodeElement(&r, &start) == nil {
				f.migration = &r
			}
		case xml.Name{Space: diskCopyNS, Local: "diskcopy"}:
			if r := (diskCopy{}); dec.DecodeElement(&r, &start) == nil {
				r.XMLName = xml.Name{}
				f.diskCopy = &r
			}
		case xml.Name{Space: bootNS, Local: "boot"}:
			f.leaseUntil, _ = strconv.ParseInt(attr("lease-until"), 10, 64) // rubbish reads as 0
		}
	}
}

// bytesIn reads libvirt's unit names; it writes KiB itself.
func bytesIn(unit string) uint64 {
	switch unit {
	case "b", "bytes":
		return 1
	case "MiB", "M":
		return 1 << 20
	case "GiB", "G":
		return 1 << 30
	}
	return 1 << 10
}

// diskSizes asks for the capacity of our machine's disks. Sizes of foreign disks
// are not asked for here: it costs a call each.
func (d *Driver) diskSizes(ctx context.Context, h *host, dom golibvirt.Domain, f *facts) error {
	if f.mark.ID == "" {
		return nil
	}
	for _, b := range f.blocks {
		gib, err := d.sizeOf(ctx, h, dom, b)
		if err != nil {
			return err
		}
		if gib == 0 && isRBD(b.file) { // The sum of the others would look like drift.
			f.diskGiB = 0
			return nil
		}
		f.diskGiB += gib
	}
	return nil
}
