package libvirt

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"sync"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/qcow2"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/rbd"
)

// Each backup leaves a point on its disks: a dirty bitmap in a qcow2 file (bitmaps.go), or a snapshot of an RBD image
// (rbd_tracking.go). No name is used twice, and a disk keeps only its latest point.

const pointPrefix = "hcp-point-"

func newPoint() string { return pointPrefix + strings.ToLower(rand.Text()) }

func isPoint(name string) bool { return strings.HasPrefix(name, pointPrefix) }

// planTracking decides which disks of a new export get a point, and of which only the changes are read.
func (d *Driver) planTracking(ctx context.Context, m *machine, r *exportRecord, pools map[string]*rbdPool) error {
	ask, _ := drivers.RawReadOf(ctx)
	r.IsWhole = ask.NeedsWhole
	for i := range r.Disks {
		r.Disks[i].AskedSince = ask.Since[r.Disks[i].Volume]
	}
	if !ask.TracksChanges || !d.opts.tracksChanges {
		return nil
	}
	r.Point = newPoint()
	tracksFiles, err := d.tracksFiles(ctx, m.host)
	if err != nil {
		return err
	}
	notes, err := readBitmapNotes(ctx, m.place)
	for i := 0; i < len(r.Disks) && err == nil; i++ {
		switch disk := &r.Disks[i]; {
		case disk.Image != "" && rbd.HasExactDiffs(ctx):
			disk.IsTracked = true
			disk.Since, err = pools[disk.Target].knownPoint(ctx, disk.Image, disk.AskedSince)
		case disk.Image == "" && tracksFiles:
			err = planBitmap(ctx, m, notes, disk)
		}
	}
	return err
}

func planBitmap(ctx context.Context, m *machine, notes bitmapNotes, disk *exportDisk) error {
	l, isQCOW2, err := qcow2File(ctx, m.host, disk.source)
	if !isQCOW2 {
		return err
	}
	err = l.inspect(ctx, func(img *qcow2.Image) (err error) {
		if !img.IsVersion3() {
			return nil
		}
		disk.tail, err = img.Tail()
		disk.IsTracked = err == nil
		return err
	})
	asked := bitmapNote{Name: disk.AskedSince, File: disk.source.file, Host: m.host.name, Size: disk.capacity}
	if err != nil || !disk.IsTracked || notes.find(asked) == nil {
		return err
	}
	err = run(ctx, m.host, func(lv *golibvirt.Libvirt) error { return validateBitmap(lv, m.dom, disk.Target, disk.AskedSince) })
	if err == nil {
		disk.Since = disk.AskedSince
	}
	return unlessRefused(err)
}

// unlessRefused drops an answer of libvirt, and keeps an error that leaves the outcome open.
func unlessRefused(err error) error {
	if libvirtCode(err) != 0 {
		return nil
	}
	return err
}

func noteExportBitmaps(ctx context.Context, p *place, r *exportRecord) error {
	var added bitmapNotes
	for _, c := range r.copies() {
		if c.IsTracked {
			added = append(added, bitmapNote{r.Point, c.source.file, p.host.name, c.capacity, c.tail})
		}
	}
	return changeBitmapNotes(ctx, p, func(notes bitmapNotes) bitmapNotes { return append(notes, added...) })
}

// startTrackedJob copies the files whole if libvirt refuses a job with bitmaps.
func (d *Driver) startTrackedJob(ctx context.Context, m *machine, r *exportRecord) error {
	err := startBackupJob(ctx, m, r)
	if libvirtCode(err) == 0 || !slices.ContainsFunc(r.copies(), func(c exportDisk) bool { return c.IsTracked }) {
		return err
	}
	d.warnUntracked(ctx, m, err)
	for i := range r.Disks {
		if disk := &r.Disks[i]; disk.File != "" {
			disk.IsTracked, disk.Since = false, ""
		}
	}
	return startBackupJob(ctx, m, r)
}

func (d *Driver) warnUntracked(ctx context.Context, m *machine, err error) {
	d.log.WarnContext(ctx, "failed to track the changes of a VM's disks", "host", m.host.name, "machine", m.dom.Name, "error", err)
}

// dropOlderBitmaps cleans up after an export. If the VM has stopped meanwhile, its next backup does that.
func (d *Driver) dropOlderBitmaps(ctx context.Context, p *place, r *exportRecord) error {
	notes, err := readBitmapNotes(ctx, p)
	if err != nil || len(notes) == 0 {
		return err
	}
	if err := forgetCheckpoints(ctx, p); err != nil {
		return err
	}
	m, err := d.look(ctx, p)
	if err != nil || !m.isOn() {
		return fail(err, opRead)
	}
	disks, err := plugged(ctx, p)
	if err != nil {
		return fail(err, opRead)
	}
	disks = slices.DeleteFunc(disks, func(b block) bool {
		return !slices.ContainsFunc(r.Disks, func(disk exportDisk) bool { return disk.Target == b.target })
	})
	if err := d.dropBitmaps(ctx, m, r.kept(), disks); err != nil { // They are still correct, so the backup need not fail.
		d.log.WarnContext(ctx, "failed to remove the bitmaps of a VM's previous backup", "machine", m.dom.Name, "error", err)
	}
	return nil
}

// stopTracking removes the bitmaps of some disks, so that their next backup reads everything. It precedes whatever could
// change a file without marking that, and whatever QEMU refuses for a file with a bitmap that a crash has left incomplete.
func (d *Driver) stopTracking(ctx context.Context, m *machine, disks ...block) error {
	return d.dropBitmaps(ctx, m, "", disks)
}

// stopTrackingForRevert also covers the detached disks that the revert brings back. QEMU reverts no file with a bitmap.
func (d *Driver) stopTrackingForRevert(ctx context.Context, m *machine, snapshot *taken, spared []string) error {
	for _, then := range snapshot.machines {
		for _, b := range then.blocks {
			if slices.Contains(m.paths, b.file) || slices.Contains(spared, b.file) {
				continue
			}
			l, names := d.storedPoints(ctx, m.host, b)
			if err := l.replaceBitmaps(ctx, names, ""); err != nil {
				return fail(err, opChange)
			}
		}
	}
	return d.stopTracking(ctx, m, m.blocks...)
}

// stopTrackingForMigration leaves the files of a VM that is off as they are, because the migration has measured them.
func (d *Driver) stopTrackingForMigration(ctx context.Context, m *machine) error {
	if m.isOn() {
		return d.stopTracking(ctx, m, m.blocks...)
	}
	return changeBitmapNotes(ctx, m.place, func(bitmapNotes) bitmapNotes { return nil })
}

// deliverTracked is deliver for a disk of a stopped VM.
func (d *Driver) deliverTracked(ctx context.Context, m *machine, layers []diskLayer, since string,
	receive func(drivers.DiskLayer) error) error {
	top := &layers[len(layers)-1]
	switch {
	case top.rbd != nil:
		return d.deliverTrackedImage(ctx, *top, since, receive)
	case top.format != hcp.FormatQCOW2:
		return deliver(ctx, layers, receive)
	}
	renew, err := d.planStoppedBitmap(ctx, m, top, since)
	if err != nil {
		return surelyNot(fail(err, opRead))
	}
	// A bitmap has clusters of its own, so QEMU can replace it while the data is read. If that fails, the point never exists.
	var renewing sync.WaitGroup
	defer renewing.Wait()
	return deliver(ctx, layers, func(l drivers.DiskLayer) error {
		if l.Raw != nil { // A file that is downloaded whole must not change.
			renewing.Go(func() {
				if err := renew(); err != nil {
					d.warnUntracked(ctx, m, err)
				}
			})
		}
		return receive(l)
	})
}

// planStoppedBitmap sets the points and the changes of a file. renew replaces its bitmaps with that of the new point.
func (d *Driver) planStoppedBitmap(ctx context.Context, m *machine, l *diskLayer, since string) (renew func() error, _ error) {
	brief, cancel := d.bounded(ctx)
	defer cancel()
	tracksFiles, err := d.tracksFiles(brief, m.host)
	if err != nil {
		return nil, err
	}
	notes, err := readBitmapNotes(brief, m.place)
	if err != nil {
		return nil, err
	}
	note, older := bitmapNote{Name: since, File: l.vol.Key, Host: m.host.name}, []string(nil)
	err = l.inspect(brief, func(img *qcow2.Image) error {
		bitmaps, err := img.Bitmaps()
		older, note.Size = pointsIn(bitmaps), uint64(img.DiskBytes())
		if err != nil || !img.IsVersion3() || !tracksFiles {
			return err
		}
		if note.Tail, err = img.Tail(); err != nil {
			return err
		}
		l.point = newPoint()
		i := slices.IndexFunc(bitmaps, func(b qcow2.Bitmap) bool { return b.Name == since })
		earlier := notes.find(note)
		if i < 0 || earlier == nil {
			return nil
		}
		dirty, err := img.Dirty(bitmaps[i])
		if err != nil {
			return err
		}
		mayHaveShrunk, err := img.MayHaveShrunk(earlier.Tail, qcow2.ChangesIn(dirty))
		if !mayHaveShrunk {
			l.since, l.dirty, l.isWhole = since, dirty, true
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if l.since != "" && len(l.dirty) == 0 {
		l.point = since
		return func() error { return nil }, nil
	}
	note.Name = l.point
	err = changeBitmapNotes(brief, m.place, func(notes bitmapNotes) bitmapNotes {
		notes = notes.without(note.File, "")
		if note.Name != "" {
			notes = append(notes, note)
		}
		return notes
	})
	return func() error { return l.replaceBitmaps(ctx, older, note.Name) }, err
}
