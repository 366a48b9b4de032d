package libvirt

import (
	"context"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// block is one disk of a domain.
type block struct {
	name   string // file, device or target: for people
	file   string // empty: no file of the host
	target string // what the guest's bus calls it; unique in the domain
	bus    string
	serial string
	format string
	order  uint // in which the machine tries to start from its disks; 0: not said
	shared bool // others may write it, or nobody may

	backing []string // the files below file, as far as the domain's XML shows them

	rbd *libvirtxml.DomainDiskSource // Set if file stands for an RBD image; see rbdFile.
}

func blockOf(d libvirtxml.DomainDisk) block {
	b := block{shared: d.ReadOnly != nil || d.Shareable != nil, serial: d.Serial, backing: backingFiles(d.BackingStore)}
	if d.Target != nil {
		b.target, b.name, b.bus = d.Target.Dev, d.Target.Dev, d.Target.Bus
	}
	if b.format = "raw"; d.Driver != nil && d.Driver.Type != "" {
		b.format = d.Driver.Type
	}
	if d.Boot != nil {
		b.order = d.Boot.Order
	}
	switch src := d.Source; {
	case src == nil:
	case src.File != nil:
		b.name, b.file = src.File.File, src.File.File
	case rbdFile(src) != "":
		b.name, b.file, b.rbd = rbdFile(src), rbdFile(src), &libvirtxml.DomainDiskSource{Network: src.Network}
	case src.Block != nil:
		b.name = src.Block.Dev
	case src.Volume != nil:
		b.name = src.Volume.Pool + "/" + src.Volume.Volume
	}
	return b
}

func firmwareOf(os *libvirtxml.DomainOS) hcp.Firmware {
	if os != nil && (os.Firmware == "efi" || os.Loader != nil && os.Loader.Type == "pflash") {
		return hcp.FirmwareUEFI
	}
	return hcp.FirmwareBIOS
}

// sizeOf is a disk's capacity in GiB; 0 when the host cannot tell.
func (d *Driver) sizeOf(ctx context.Context, h *host, dom golibvirt.Domain, b block) (int, error) {
	if isRBD(b.file) {
		return gibOf(guestBytes(b.file, d.knownImageSize(ctx, b.file))), nil
	}
	bytes, err := capacityOf(ctx, h, dom, b)
	return gibOf(bytes), err
}

// gibOf rounds up.
func gibOf(bytes uint64) int { return int((bytes + 1<<30 - 1) >> 30) }

func capacityOf(ctx context.Context, h *host, dom golibvirt.Domain, b block) (uint64, error) {
	var bytes uint64
	var err error
	if b.file != "" {
		bytes, err = call(ctx, h, func(lv *golibvirt.Libvirt) (uint64, error) {
			vol, err := lv.StorageVolLookupByPath(b.file)
			if err != nil {
				return 0, err
			}
			_, capacity, _, err := lv.StorageVolGetInfo(vol)
			return capacity, err
		})
		if err != nil && libvirtCode(err) == 0 {
			return 0, err
		}
	}
	if bytes == 0 && b.target != "" { // no volume of a pool: the domain's own word
		bytes, err = call(ctx, h, func(lv *golibvirt.Libvirt) (uint64, error) {
			_, capacity, _, err := lv.DomainGetBlockInfo(dom, b.target, 0)
			return capacity, err
		})
		if err != nil && libvirtCode(err) == 0 {
			return 0, err
		}
	}
	return guestBytes(b.file, bytes), nil
}

// Describe reads a machine afresh, with the size of each of its disks.
func (d *Driver) Describe(ctx context.Context, ref hcp.ProviderRef) (drivers.Description, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	o, err := d.Get(ctx, ref)
	if err != nil {
		return drivers.Description{}, err
	}
	p, err := d.locate(ctx, o.Ref)
	if err != nil {
		return drivers.Description{}, err
	}
	if p == nil {
		return drivers.Description{}, hcp.NotFound("VM on the hypervisor")
	}
	f, err := d.factsOf(ctx, p.host, p.dom, fresh)
	if err != nil {
		return drivers.Description{}, fail(err, opRead)
	}
	out := drivers.Description{Observation: o, Firmware: f.firmware}
	out.DiskGiB = 0
	for _, b := range f.blocks {
		gib, err := d.sizeOf(ctx, p.host, p.dom, b)
		if err != nil {
			return drivers.Description{}, fail(err, opRead)
		}
		out.Volumes = append(out.Volumes, hcp.MachineDisk{Name: b.name, SizeGiB: gib})
		out.DiskGiB += gib
	}
	lasting, err := isPersistent(ctx, p)
	if err != nil {
		return drivers.Description{}, fail(err, opRead)
	}
	if !lasting {
		out.Obstacle = transientText
	}
	return out, nil
}

const transientText = "the libvirt domain is transient, so it and its ownership marker disappear when it stops; make it persistent with virsh define first"

func isPersistent(ctx context.Context, p *place) (bool, error) {
	n, err := call(ctx, p.host, func(lv *golibvirt.Libvirt) (int32, error) { return lv.DomainIsPersistent(p.dom) })
	return n == 1, err
}

// Mark writes the marker into the definition and, where it runs, into the live
// domain. libvirt has no compare-and-set: between the look and the write only
// drivers of this process are kept out, by the turn on the machine's id.
func (d *Driver) Mark(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, spec drivers.Spec, was hcp.VMID) (drivers.Task, error) {
	if tok.VM != spec.VM || !hcp.IsID(hcp.KindVM, string(tok.VM)) {
		return drivers.Task{}, foreign()
	}
	p, ctx, end, err := d.marking(ctx, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if p == nil {
		return drivers.Task{}, hcp.NotFound("VM on the hypervisor")
	}
	live, defined, err := d.marks(ctx, p)
	switch {
	case err != nil:
		return drivers.Task{}, surelyNot(fail(err, opRead))
	case live == tok.VM && defined == tok.VM:
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	case live != was && live != tok.VM, defined != was && defined != tok.VM:
		return drivers.Task{}, foreign()
	}
	lasting, err := isPersistent(ctx, p)
	switch {
	case err != nil:
		return drivers.Task{}, surelyNot(fail(err, opRead))
	case !lasting:
		return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "not_adoptable", "this kind of VM cannot be adopted").WithHint(transientText)
	}
	record := ""
	if !spec.RestoresMarker {
		f, err := d.factsOf(ctx, p.host, p.dom, fresh)
		if err != nil {
			return drivers.Task{}, surelyNot(fail(err, opRead))
		}
		record = f.diskRecordXML()
	}
	_ = d.armBootCounter(ctx, p.host)
	d.traces.saw(formatUUID(p.dom.UUID), tok.VM, p.host.name, d.now())
	return drivers.Finished(""), d.writeMarker(ctx, p, golibvirt.OptString{adoptedXML(spec, record)})
}

// Unmark takes the marker off, and leaves all else, running or not.
func (d *Driver) Unmark(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	p, ctx, end, err := d.marking(ctx, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if p == nil {
		return drivers.Finished(drivers.NoteAlreadyUnmarked), nil
	}
	live, defined, err := d.marks(ctx, p)
	switch {
	case err != nil:
		return drivers.Task{}, surelyNot(fail(err, opRead))
	case live == "" && defined == "":
		return drivers.Finished(drivers.NoteAlreadyUnmarked), nil
	case tok.VM == "", live != "" && live != tok.VM, defined != "" && defined != tok.VM:
		return drivers.Task{}, foreign()
	}
	return drivers.Finished(""), d.writeMarker(ctx, p, nil)
}

// marking finds the machine of a ref, whosever it is; the turn is the machine's.
func (d *Driver) marking(ctx context.Context, ref hcp.ProviderRef) (p *place, bctx context.Context, end func(), err error) {
	bctx, cancel := d.bounded(ctx)
	release, err := d.turn(bctx, "machine "+ref.ID)
	if err != nil {
		cancel()
		return nil, nil, nil, err
	}
	end = func() { release(); cancel() }
	if p, err = d.locate(bctx, ref); err != nil {
		end()
		return nil, nil, nil, surelyNot(err)
	}
	return p, bctx, end, nil
}

// marks reads both markers: of the running domain and of its definition.
func (d *Driver) marks(ctx context.Context, p *place) (live, defined hcp.VMID, err error) {
	now, err := readMarker(ctx, p.host, p.dom)
	if err != nil {
		return "", "", err
	}
	f, err := d.factsOf(ctx, p.host, p.dom, fresh)
	return now.ID, f.mark.ID, err
}

// writeMarker sets the element, or removes it.
func (d *Driver) writeMarker(ctx context.Context, p *place, element golibvirt.OptString) error {
	active, err := call(ctx, p.host, func(lv *golibvirt.Libvirt) (int32, error) { return lv.DomainIsActive(p.dom) })
	if err != nil {
		return surelyNot(fail(err, opRead))
	}
	where := golibvirt.DomainAffectConfig
	if active == 1 {
		where |= golibvirt.DomainAffectLive
	}
	if state, reason, err := domainState(ctx, p); err != nil {
		return surelyNot(fail(err, opRead))
	} else if powerOf(state, reason) == hcp.PowerSuspended { // its memory would bring the marker of before back
		return suspended
	}
	p.host.facts.drop(p.dom.UUID)
	err = run(ctx, p.host, func(lv *golibvirt.Libvirt) error {
		return lv.DomainSetMetadata(p.dom, metaElement, element, golibvirt.OptString{"hcp"}, golibvirt.OptString{markerNS}, where)
	})
	p.host.facts.drop(p.dom.UUID)
	if len(element) == 0 && isCode(err, codeNoMetadata) {
		return nil
	}
	return fail(err, opDefine)
}
