package libvirt

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"slices"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/qcow2"
)

// libvirt handles a bitmap only through a checkpoint of the same name. The driver defines that checkpoint for as long as
// a call needs it, so nothing has to carry it through a migration or a new definition.

const bitmapsNS = "urn:lotuscloud:hcp:bitmaps:1"

// These are the first versions with which libvirt adds and removes bitmaps.
const bitmapsLibvirt, bitmapsQEMU = 7_006_000, 6_001_000

func (d *Driver) tracksFiles(ctx context.Context, h *host) (bool, error) {
	v, err := versionsOf(ctx, h)
	return d.opts.tracksChanges && v[0] >= bitmapsLibvirt && v[1] >= bitmapsQEMU, err
}

// bitmapNote is written to the domain's definition before its bitmap is added. A bitmap is trusted only while its note
// exists and matches. A revert brings back the notes from before the snapshot, whose bitmaps are gone.
type bitmapNote struct {
	Name string `xml:"name,attr"`
	File string `xml:"file,attr"`
	Host string `xml:"host,attr"`
	Size uint64 `xml:"size,attr"`
	// Tail reveals a shrink that was undone. It is read before the bitmap is added.
	Tail qcow2.Tail `xml:"tail,attr,omitempty"`
}

type bitmapNotes []bitmapNote

// find returns the note that has a tail and matches a bitmap in everything else, or nil.
func (notes bitmapNotes) find(bitmap bitmapNote) *bitmapNote {
	return first(notes, func(n bitmapNote) bool {
		bitmap.Tail = n.Tail
		return n.Tail != "" && n == bitmap
	})
}

// distrusted makes the notes match no disk. They stay, because a running QEMU's bitmaps are removed by their names.
func (notes bitmapNotes) distrusted() bitmapNotes {
	for i := range notes {
		notes[i].Tail = ""
	}
	return notes
}

// without drops the notes of a file, except for that of the bitmap keep.
func (notes bitmapNotes) without(file, keep string) bitmapNotes {
	return slices.DeleteFunc(notes, func(n bitmapNote) bool { return n.File == file && n.Name != keep })
}

type bitmapsElement struct {
	XMLName xml.Name    `xml:"bitmaps"`
	Notes   bitmapNotes `xml:"bitmap"`
}

func readBitmapNotes(ctx context.Context, p *place) (bitmapNotes, error) {
	element, err := readElement[bitmapsElement](ctx, p, bitmapsNS)
	if element == nil {
		return nil, err
	}
	return element.Notes, nil
}

func changeBitmapNotes(ctx context.Context, p *place, change func(bitmapNotes) bitmapNotes) error {
	before, err := readBitmapNotes(ctx, p)
	if err != nil {
		return err
	}
	var element *bitmapsElement
	switch after := change(slices.Clone(before)); {
	case slices.Equal(before, after):
		return nil
	case len(after) > 0:
		element = &bitmapsElement{Notes: after}
	}
	return writeElement(ctx, p, "hcpbitmaps", bitmapsNS, element)
}

// dropBitmaps removes the points of some disks, except for keep.
func (d *Driver) dropBitmaps(ctx context.Context, m *machine, keep string, disks []block) error {
	notes, err := readBitmapNotes(ctx, m.place)
	if err != nil {
		return err
	}
	for _, b := range slices.CompactFunc(slices.Clone(disks), func(a, b block) bool { return a.file == b.file }) {
		if err := d.removeBitmaps(ctx, m, b, notes, keep); err != nil {
			return fail(err, opChange)
		}
		if err := changeBitmapNotes(ctx, m.place, func(notes bitmapNotes) bitmapNotes { return notes.without(b.file, keep) }); err != nil {
			return err
		}
	}
	return nil
}

// removeBitmaps needs the notes because QEMU writes a new bitmap to its file only when it closes that.
func (d *Driver) removeBitmaps(ctx context.Context, m *machine, b block, notes bitmapNotes, keep string) error {
	l, names := d.storedPoints(ctx, m.host, b)
	if !m.isOn() {
		return l.replaceBitmaps(ctx, names, "")
	}
	for _, n := range notes {
		if n.File == b.file && !slices.Contains(names, n.Name) {
			names = append(names, n.Name)
		}
	}
	var err error
	for _, name := range names {
		if name != keep {
			err = errors.Join(err, run(ctx, m.host, func(lv *golibvirt.Libvirt) error { return removeBitmap(lv, m.dom, b.target, name) }))
		}
	}
	return err
}

// storedPoints lists the points in a disk's file. One that cannot be read must not block the work that precedes its repair.
func (d *Driver) storedPoints(ctx context.Context, h *host, b block) (l diskLayer, names []string) {
	l, isQCOW2, err := qcow2File(ctx, h, b)
	if isQCOW2 {
		err = l.inspect(ctx, func(img *qcow2.Image) error {
			bitmaps, err := img.Bitmaps()
			names = pointsIn(bitmaps)
			return err
		})
	}
	if err != nil {
		d.log.WarnContext(ctx, "failed to list the bitmaps of a disk", "host", h.name, "file", b.file, "error", err)
	}
	return l, names
}

// qcow2File finds the top file of a disk, unless that has another format, is shared or is in no pool.
func qcow2File(ctx context.Context, h *host, b block) (l diskLayer, isFound bool, err error) {
	if b.format != string(hcp.FormatQCOW2) || b.file == "" || isRBD(b.file) || b.shared {
		return l, false, nil
	}
	l = diskLayer{host: h, format: hcp.FormatQCOW2}
	if l.vol, isFound, err = volumeAt(ctx, h, b.file); isFound {
		l.size, err = fileSize(ctx, h, l.vol)
	}
	return l, isFound && err == nil, err
}

func pointsIn(bitmaps []qcow2.Bitmap) (names []string) {
	for _, b := range bitmaps {
		if isPoint(b.Name) {
			names = append(names, b.Name)
		}
	}
	return names
}

// replaceBitmaps changes a file that no domain has open. added may be empty.
func (l diskLayer) replaceBitmaps(ctx context.Context, removed []string, added string) error {
	if len(removed) == 0 && added == "" {
		return nil
	}
	return l.host.stream(ctx, func(lv *golibvirt.Libvirt) error {
		if err := drivers.MaySend(ctx); err != nil {
			return err
		}
		return inPausedDomain(lv, l.vol, "qcow2", func(dom golibvirt.Domain) (err error) {
			for _, name := range removed {
				err = errors.Join(err, removeBitmap(lv, dom, syncDevice, name))
			}
			if added != "" && err == nil {
				_, err = lv.DomainCheckpointCreateXML(dom, checkpointXML(added, syncDevice), 0)
			}
			return err
		})
	})
}

// checkpointXML leaves out the disks that are not listed. A redefinition needs a time, which nothing reads.
func checkpointXML(name string, targets ...string) string {
	var disks strings.Builder
	for _, target := range targets {
		fmt.Fprintf(&disks, `<disk name="%s" checkpoint="bitmap" bitmap="%s"/>`, escape(target), escape(name))
	}
	return fmt.Sprintf("<domaincheckpoint><name>%s</name><creationTime>1</creationTime><disks>%s</disks></domaincheckpoint>",
		escape(name), disks.String())
}

// validateBitmap fails unless QEMU has the bitmap and has recorded every write in it. It leaves the checkpoint defined.
func validateBitmap(lv *golibvirt.Libvirt, dom golibvirt.Domain, target, name string) error {
	flags := golibvirt.DomainCheckpointCreateRedefine | golibvirt.DomainCheckpointCreateRedefineValidate
	_, err := lv.DomainCheckpointCreateXML(dom, checkpointXML(name, target), uint32(flags))
	return err
}

// removeBitmap succeeds if the disk has no such bitmap, or the host is too old to handle one.
func removeBitmap(lv *golibvirt.Libvirt, dom golibvirt.Domain, target, name string) error {
	checkpoint, err := lv.DomainCheckpointCreateXML(dom, checkpointXML(name, target), uint32(golibvirt.DomainCheckpointCreateRedefine))
	if err != nil {
		return err
	}
	if err = lv.DomainCheckpointDelete(checkpoint, 0); err == nil {
		return nil
	}
	if strings.Contains(err.Error(), "not found in backing chain") || isCode(err, codeOpUnsupported) {
		err = nil
	}
	return errors.Join(err, lv.DomainCheckpointDelete(checkpoint, golibvirt.DomainCheckpointDeleteMetadataOnly))
}

// forgetCheckpoints leaves their bitmaps in place.
func forgetCheckpoints(ctx context.Context, p *place) error {
	return fail(run(ctx, p.host, func(lv *golibvirt.Libvirt) error {
		all, _, err := lv.DomainListAllCheckpoints(p.dom, 1, 0)
		for _, checkpoint := range all {
			if err == nil && isPoint(checkpoint.Name) {
				err = lv.DomainCheckpointDelete(checkpoint, golibvirt.DomainCheckpointDeleteMetadataOnly)
			}
		}
		return err
	}), opChange)
}
