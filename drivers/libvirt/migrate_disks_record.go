package libvirt

import (
	"context"
	"encoding/xml"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const diskCopyNS = "urn:lotuscloud:hcp:diskcopy:1"

// diskCopy is written to the persistent definition before Target is created, and is removed after the file that the VM
// does not use. It is the only authority for deleting either.
type diskCopy struct {
	XMLName xml.Name `xml:"diskcopy"`
	Host    string   `xml:"host,attr"`
	Device  string   `xml:"device,attr"`
	Source  string   `xml:"source,attr"`
	Format  string   `xml:"format,attr"` // Of Source.
	Target  string   `xml:"target,attr"`
	IsLive  bool     `xml:"live,attr"`
	// Modified is the modification time of Source before the copy of a stopped VM.
	Modified string `xml:"modified,attr,omitempty"`
	// IsComplete is set before the VM is switched to Target.
	IsComplete bool `xml:"complete,attr"`
}

// writeDiskCopy removes the record if r is nil.
func writeDiskCopy(ctx context.Context, p *place, r *diskCopy) error {
	var element golibvirt.OptString
	if r != nil {
		raw, err := xml.Marshal(r)
		if err != nil {
			return err
		}
		element = golibvirt.OptString{string(raw)}
	}
	defer p.host.facts.drop(p.dom.UUID)
	return run(ctx, p.host, func(lv *golibvirt.Libvirt) error {
		return lv.DomainSetMetadata(p.dom, metaElement, element, golibvirt.OptString{"hcpdiskcopy"}, golibvirt.OptString{diskCopyNS},
			golibvirt.DomainAffectConfig)
	})
}

// observe returns the file that the disk uses now, and the state of the block job that copies it to Target, if any.
func (r *diskCopy) observe(ctx context.Context, p *place) (used string, job *libvirtxml.DomainDiskMirror, _ error) {
	dom, err := p.definition(ctx, liveXML)
	if err != nil {
		return "", nil, err
	}
	disk := diskAt(dom, r.Device)
	if disk == nil {
		return "", nil, nil
	}
	if m := disk.Mirror; m != nil && m.Source != nil && m.Source.File != nil && m.Source.File.File == r.Target {
		job = m
	}
	return blockOf(*disk).file, job, nil
}

// mayHaveDiverged reports whether the guest may have written to Target although it uses Source. That happens if QEMU
// pivots and then ends before libvirtd has saved the definition. It requires that the block job is gone.
func (r *diskCopy) mayHaveDiverged(used string) bool {
	return r.IsLive && r.IsComplete && used == r.Source
}

// isSourceUnchanged is always true for a live copy, which QEMU keeps up to date.
func (r *diskCopy) isSourceUnchanged(ctx context.Context, h *host) (bool, error) {
	if r.IsLive {
		return true, nil
	}
	vol, exists, err := volumeAt(ctx, h, r.Source)
	if !exists {
		return false, err
	}
	v, err := describeVolume(ctx, h, vol)
	if isCode(err, codeNoVolume) {
		return false, nil
	}
	return err == nil && modifiedAt(v) == r.Modified, err
}

// defineWith makes the persistent definition name Source or Target, unless it names neither.
func (r *diskCopy) defineWith(ctx context.Context, p *place, file string) error {
	dom, err := p.definition(ctx, definedXML)
	if err != nil {
		return err
	}
	disk := diskAt(dom, r.Device)
	if disk == nil {
		return nil
	}
	if now := blockOf(*disk).file; now == file || now != r.Source && now != r.Target {
		return nil
	}
	if disk.Driver == nil {
		disk.Driver = &libvirtxml.DomainDiskDriver{Name: "qemu"}
	}
	disk.Source.File.File, disk.BackingStore, disk.Driver.Type = file, nil, "qcow2"
	if file == r.Source {
		disk.Driver.Type = r.Format
	}
	return p.redefine(ctx, dom)
}

// settleDiskCopy removes the file that the VM does not use, and then the record. No copy may be in progress. It can be
// interrupted and repeated at any point.
func (d *Driver) settleDiskCopy(ctx context.Context, m *machine, used string) error {
	r := m.diskCopy
	unused := slices.DeleteFunc([]string{r.Source, r.Target}, func(file string) bool { return file == used })
	if len(unused) == 1 {
		if err := r.defineWith(ctx, m.place, used); err != nil {
			return err
		}
	}
	if used == r.Target && m.mark.Record != nil {
		if err := d.replaceRecordedDisk(ctx, m.place, r.Source, r.Target); err != nil {
			return err
		}
	}
	for _, file := range unused {
		why, err := d.deleteUnusedCopy(ctx, m, file, used)
		if err == nil && why != "" {
			d.log.WarnContext(ctx, "kept a file after a storage migration", "host", r.Host, "file", file, "reason", why)
			err = drivers.ReportKeptDisks(ctx, []string{file + " on " + r.Host + " (" + why + ")"})
		}
		if err != nil {
			return err
		}
	}
	return writeDiskCopy(ctx, m.place, nil)
}

// deleteUnusedCopy says why the file must stay, or deletes it.
func (d *Driver) deleteUnusedCopy(ctx context.Context, m *machine, file, used string) (why string, _ error) {
	r := m.diskCopy
	if r.Host != m.host.name {
		return "the VM has since left the host", nil
	}
	if exists, err := fileExists(ctx, m.host, file); !exists {
		if err == nil && orOfflinePool(ctx, m.host, file, nil) != nil {
			return "its storage pool is inactive", nil
		}
		return "", err
	}
	switch {
	case used != r.Source && used != r.Target, used == r.Target && !r.IsComplete,
		slices.ContainsFunc(m.blocks, func(b block) bool { return b.target != r.Device && b.file == file }):
		return "the VM's disks were changed outside HCP", nil
	case r.mayHaveDiverged(used):
		return "it may have newer data than the VM's disk", nil
	}
	if exists, err := fileExists(ctx, m.host, used); !exists {
		return "the VM's disk was not found", err
	}
	if file == r.Source {
		if isUnchanged, err := r.isSourceUnchanged(ctx, m.host); !isUnchanged {
			return "it has changed since it was copied", err
		}
	}
	if isKept, err := d.deleteFile(ctx, m.place, file, m.mark.ID); err != nil || isKept {
		return "another VM or volume uses it", err
	}
	return "", nil
}

// replaceRecordedDisk changes one entry of an adopted machine's diskRecord, and keeps the rest of its marker.
func (d *Driver) replaceRecordedDisk(ctx context.Context, p *place, from, to string) error {
	var mark struct {
		XMLName xml.Name   `xml:"vm"`
		Attrs   []xml.Attr `xml:",any,attr"`
		Record  diskRecord `xml:"disks"`
	}
	text, err := readMetadata(ctx, p.host, p.dom, markerNS)
	if err == nil {
		err = xml.Unmarshal([]byte(text), &mark)
	}
	if err != nil {
		return err
	}
	for i, disk := range mark.Record.Disks {
		if disk.Source == from {
			mark.Record.Disks[i].Source = to
		}
	}
	raw, err := xml.Marshal(mark)
	if err != nil {
		return err
	}
	return d.writeMarker(ctx, p, golibvirt.OptString{string(raw)})
}

// finishDiskCopy cleans up after an interrupted storage migration before the VM is deleted, which would lose the record.
func (d *Driver) finishDiskCopy(ctx context.Context, p *place) error {
	if raw, err := readMetadata(ctx, p.host, p.dom, diskCopyNS); err != nil || raw == "" {
		return surelyNotRead(err)
	}
	m, err := d.look(ctx, p)
	if err != nil || m.diskCopy == nil || m.power != hcp.PowerStopped { // Delete refuses a VM that is not stopped.
		return surelyNotRead(err)
	}
	if d.diskCopies.of(p.dom.UUID).isActive() {
		return busyWith("a disk of domain "+p.dom.Name+" is being copied", nil)
	}
	used, _, err := m.diskCopy.observe(ctx, p)
	if err != nil {
		return err
	}
	return fail(d.settleDiskCopy(ctx, m, used), opDelete)
}

func surelyNotRead(err error) error {
	if err == nil {
		return nil
	}
	return surelyNot(fail(err, opRead))
}
