package libvirt

import (
	"context"
	"encoding/xml"
	"fmt"
	"path"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var _ drivers.DiskCloner = (*Driver)(nil)

const clonedNS = "urn:lotuscloud:hcp:cloned:1"

// cloneRecord is the metadata element that lists the finished copies. A volume cannot be renamed, so a copy is written
// under its final name, and only this record tells it from a blank or partial one.
type cloneRecord struct {
	XMLName xml.Name `xml:"cloned"`
	Serials []string `xml:"disk"`
}

// CloneDisk implements drivers.DiskCloner. libvirt copies with qemu-img convert, which flattens the backing chain.
func (d *Driver) CloneDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, volume string, from drivers.DiskSource) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	disk, err := m.ownDisk(ctx, volume)
	if err != nil {
		return drivers.Task{}, err
	}
	var record cloneRecord
	raw, err := readMetadata(ctx, m.host, m.dom, clonedNS)
	if err == nil && raw != "" {
		err = xml.Unmarshal([]byte(raw), &record)
	}
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	if slices.Contains(record.Serials, disk.serial) {
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	record.Serials = append(record.Serials, disk.serial)
	source, err := d.cloneSource(ctx, m.host, from)
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	if disk.isEncrypted() || source.disk.isEncrypted() {
		return drivers.Task{}, hcp.Errorf(hcp.CodeFeatureNotSupported, "encrypted_volume", "a VM cannot be cloned with an encrypted volume").
			WithHint("detach the volume first")
	}
	finish := func(ctx context.Context, lv *golibvirt.Libvirt) error {
		element, err := xml.Marshal(record)
		if err == nil {
			err = drivers.MaySend(ctx)
		}
		if err != nil {
			return err
		}
		return lv.DomainSetMetadata(m.dom, metaElement, golibvirt.OptString{string(element)}, golibvirt.OptString{"hcpcloned"},
			golibvirt.OptString{clonedNS}, golibvirt.DomainAffectConfig)
	}
	if isRBD(disk.file) || isRBD(source.disk.file) {
		if err = d.cloneRBD(ctx, m.host, disk, source.disk); err == nil {
			err = run(ctx, m.host, func(lv *golibvirt.Libvirt) error { return finish(ctx, lv) })
		}
		return drivers.Finished(""), fail(err, opVolume)
	}
	pool, err := activePoolOf(ctx, m.host, disk.file)
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	task, err := d.send(ctx, m.place, "clone", func(ctx context.Context, lv *golibvirt.Libvirt) error {
		if err := source.replace(ctx, lv, pool, path.Base(disk.file)); err != nil {
			return err
		}
		return finish(ctx, lv)
	})
	return task, fail(err, opVolume)
}

// clonedDisk is a disk that is safe to copy.
type clonedDisk struct {
	disk     block
	vol      golibvirt.StorageVol
	capacity uint64
	modified string
}

func (d *Driver) cloneSource(ctx context.Context, h *host, from drivers.DiskSource) (source clonedDisk, err error) {
	p, err := d.ours(ctx, from.Ref, from.VM)
	switch {
	case err != nil:
		return source, err
	case p == nil:
		return source, hcp.NotFound("VM on the hypervisor")
	case p.host != h:
		return source, hcp.Errorf(hcp.CodeConflict, "out_of_reach", "the source VM is on storage that the new VM's host cannot access")
	}
	m, err := d.look(ctx, p)
	if err != nil {
		return source, err
	}
	var isAttached bool
	if source.disk, isAttached, err = m.attachedDisk(ctx, from.Volume); err != nil {
		return source, err
	}
	if !isAttached {
		return source, hcp.NotFound("volume")
	}
	if isRBD(source.disk.file) {
		return source, nil
	}
	return d.copyableDisk(ctx, h, source.disk)
}

func (d *Driver) copyableDisk(ctx context.Context, h *host, disk block) (clonedDisk, error) {
	source := clonedDisk{disk: disk}
	layers, err := d.layersOf(ctx, h, source.disk)
	if err != nil {
		return source, err
	}
	source.vol = layers[len(layers)-1].vol
	// libvirt reads the source in the format that its pool detected. A guest can make a raw disk look like a qcow2 file
	// that is backed by any file of the host, so the pool must agree with the domain.
	if source.disk.format == "raw" {
		pool, err := activePoolOf(ctx, h, source.disk.name)
		if err == nil {
			err = refreshPool(ctx, h, pool)
		}
		if err != nil {
			return source, err
		}
	}
	v, err := describeVolume(ctx, h, source.vol)
	if err != nil {
		return source, err
	}
	if v.Target == nil || v.Target.Format == nil || v.Target.Format.Type != source.disk.format {
		return source, errUnreadableDisk.WithCause(fmt.Errorf("the storage pool does not list %s as %s", source.disk.name, source.disk.format))
	}
	source.capacity, source.modified = asImage(v).capacity, modifiedAt(v)
	return source, nil
}

// replace makes the named volume a copy of the disk. It does not lock the pool, which would block every create on the
// host for the whole copy. While the copy of an interrupted call is still running, libvirt refuses the delete.
func (source clonedDisk) replace(ctx context.Context, lv *golibvirt.Libvirt, pool golibvirt.StoragePool, name string) error {
	definition, err := volumeXML(name, "qcow2", source.capacity, nil)
	if err != nil {
		return err
	}
	old, err := lv.StorageVolLookupByName(pool, name)
	if err == nil {
		err = lv.StorageVolDelete(old, 0)
	}
	if err != nil && !isCode(err, codeNoVolume) {
		return err
	}
	if err := drivers.MaySend(ctx); err != nil {
		return err
	}
	vol, err := lv.StorageVolCreateXMLFrom(pool, definition, source.vol, 0)
	if err != nil {
		return err
	}
	return syncCopy(lv, vol, source.capacity)
}
