package libvirt

import (
	"context"
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	nvramDir  = "/var/lib/libvirt/qemu/nvram"
	nvramPool = "hcp-nvram" // A transient pool, like logsPool.
)

type fileKind int

const (
	fileOwned    fileKind = iota // It goes with the VM.
	fileNVRAM                    // It goes with the VM too, but a running guest can write to it while HCP reads it.
	fileImage                    // An HCP image: it is copied if the target lacks it, and stays on the source.
	fileReadOnly                 // Somebody else's medium, which the target must have.
	fileForeign                  // Somebody else's disk, which must be shared.
)

// migratedFile is a file that the VM needs on the target, at the same path.
type migratedFile struct {
	path     string
	kind     fileKind
	format   string
	mirror   string // The disk's target if the running guest can write to it. QEMU then does the copying.
	backing  *image
	size     uint64 // Of the file, not of the disk in it.
	modified string

	vol        golibvirt.StorageVol // On the source.
	targetPool golibvirt.StoragePool
	isOnTarget bool // The target has a file with this path, which may or may not be the same file.
	isCopied   bool
}

// planFiles lists the VM's disks, base images, seed and detached volumes.
func (d *Driver) planFiles(ctx context.Context, p *migrationPlan) error {
	for i, def := range slices.Backward(p.definitions) {
		for _, disk := range def.Devices.Disks {
			p.addDisk(ctx, disk, i > 0)
		}
	}
	scan, err := d.storedAt(ctx, p.host, p.mark.ID)
	if err != nil {
		return err
	}
	if scan.expected != nil { // The pool may hold a detached volume.
		return scan.expected
	}
	for _, v := range scan.found {
		if !v.isPartial && !hasLeft(ctx, v.path) {
			p.add(migratedFile{path: v.path, format: volumeFormat(v.path)})
		}
	}
	needed := map[golibvirt.StoragePool]uint64{}
	for i := 0; i < len(p.files); i++ { // The list grows by the backing files.
		f := p.files[i]
		if err := p.describe(ctx, f); err != nil {
			return err
		}
		if f.targetPool.Name != "" && !f.isOnTarget {
			needed[f.targetPool] += f.size
		}
	}
	for pool, size := range needed {
		free, err := call(ctx, p.target, func(lv *golibvirt.Libvirt) (uint64, error) {
			_, _, _, available, err := lv.StoragePoolGetInfo(pool)
			return available, err
		})
		if err != nil {
			return err
		}
		if size > free {
			p.block("storage pool %s on host %s has %d MiB free, and the VM needs %d MiB", pool.Name, p.target.name, free>>20, size>>20)
		}
	}
	return nil
}

func (p *migrationPlan) add(f migratedFile) {
	if !slices.ContainsFunc(p.files, func(other *migratedFile) bool { return other.path == f.path }) {
		p.files = append(p.files, &f)
	}
}

func (p *migrationPlan) addDisk(ctx context.Context, disk libvirtxml.DomainDisk, isLive bool) {
	b := blockOf(disk)
	switch s := disk.Source; {
	case s != nil && s.Network != nil:
		return
	case b.file == "":
		if source, _ := diskFile(disk); source != "" {
			p.block("disk %s is not a file, so HCP cannot verify that host %s has the same disk", source, p.target.name)
		}
		return
	}
	f := migratedFile{path: b.file, kind: fileForeign, format: "raw"}
	if disk.Driver != nil && disk.Driver.Type != "" {
		f.format = disk.Driver.Type
	}
	if (isVolumeOf(ctx, p.mark.ID, b.file) || p.owns(b.file)) && disk.Shareable == nil {
		f.kind = fileOwned
	} else if disk.ReadOnly != nil && artefactForm.MatchString(path.Base(b.file)) {
		f.kind = fileImage
	} else if disk.ReadOnly != nil {
		f.kind = fileReadOnly
	}
	if isLive && disk.ReadOnly == nil {
		f.mirror = b.target
	}
	p.add(f)
}

// describe looks for the file on both hosts.
func (p *migrationPlan) describe(ctx context.Context, f *migratedFile) (err error) {
	var exists bool
	var v libvirtxml.StorageVolume
	if f.vol, exists, err = volumeAt(ctx, p.host, f.path); exists {
		v, err = describeVolume(ctx, p.host, f.vol)
	}
	if err == nil && !exists || isCode(err, codeNoVolume) { // A pool lists a deleted file until it is refreshed.
		p.block("file %s is missing on host %s, or is in no active storage pool", f.path, p.host.name)
		return nil
	}
	if err != nil {
		return err
	}
	if f.modified = modifiedAt(v); v.Physical != nil {
		f.size = v.Physical.Value
	}
	// The pool guesses formats from content, which the guest controls in a raw disk.
	if b := v.BackingStore; f.format != "raw" && b != nil && b.Path != "" {
		f.backing = &image{path: b.Path, format: "raw"}
		if b.Format != nil {
			f.backing.format = b.Format.Type
		}
		base := migratedFile{path: b.Path, kind: fileForeign, format: f.backing.format}
		if artefactForm.MatchString(path.Base(b.Path)) {
			base.kind = fileImage
		}
		p.add(base)
	}
	pool, isActive, err := poolOfFile(ctx, p.target, f.path)
	if err != nil {
		return err
	}
	if !isActive {
		p.block("host %s has no active storage pool for directory %s", p.target.name, path.Dir(f.path))
		return nil
	}
	f.targetPool = pool
	switch f.isOnTarget, err = fileExists(ctx, p.target, f.path); {
	case err != nil:
	case !f.isOnTarget && f.kind >= fileReadOnly:
		p.block("HCP does not own file %s, and host %s does not have it; detach it or move it to shared storage", f.path, p.target.name)
	case f.isOnTarget && f.kind == fileOwned && f.mirror == "":
		return p.compareWithTarget(ctx, f)
	}
	return err
}

// mtimeSkew is how far, in seconds, two clients of a shared file system may disagree about a modification time.
const mtimeSkew = 60

// compareWithTarget refuses a file on the target that is evidently not the VM's. Nobody may be writing to the VM's file.
func (p *migrationPlan) compareWithTarget(ctx context.Context, f *migratedFile) error {
	vol, exists, err := volumeAt(ctx, p.target, f.path)
	if !exists {
		return err
	}
	other, err := describeVolume(ctx, p.target, vol)
	if err != nil {
		return err
	}
	here, _ := strconv.ParseFloat(f.modified, 64) // A missing time reads as 0.
	there, _ := strconv.ParseFloat(modifiedAt(other), 64)
	if other.Physical != nil && other.Physical.Value != f.size || here*there > 0 && math.Abs(here-there) > mtimeSkew {
		p.blockNameConflict(f)
	}
	return nil
}

func (p *migrationPlan) blockNameConflict(f *migratedFile) {
	p.block("host %s has another file named %s, and the directory is not shared; remove the file if it is stale", p.target.name, f.path)
}

func modifiedAt(v libvirtxml.StorageVolume) string {
	if v.Target == nil || v.Target.Timestamps == nil {
		return ""
	}
	return v.Target.Timestamps.Mtime
}

// fileExists opens the file, because a pool's list of volumes may be out of date.
func fileExists(ctx context.Context, h *host, file string) (bool, error) {
	vol, exists, err := volumeAt(ctx, h, file)
	if !exists {
		return false, err
	}
	err = run(ctx, h, func(lv *golibvirt.Libvirt) error {
		_, _, _, err := lv.StorageVolGetInfo(vol)
		return err
	})
	if !isCode(err, codeNoVolume) {
		return err == nil, err
	}
	pool, err := activePoolOf(ctx, h, file)
	if err != nil {
		return false, err
	}
	return false, refreshPool(ctx, h, pool) // The pool would refuse to create a volume that it still lists.
}

// mustBeUnchanged fails if somebody has started the VM since its disks were described.
func (p *migrationPlan) mustBeUnchanged(ctx context.Context) error {
	state, _, err := domainState(ctx, p.place)
	if err != nil {
		return err
	}
	isChanged := state != stateShutoff
	for _, f := range p.files {
		if f.isCopied && !isChanged {
			v, err := describeVolume(ctx, p.host, f.vol)
			if err != nil {
				return err
			}
			isChanged = modifiedAt(v) != f.modified
		}
	}
	if isChanged {
		return cannotMigrate(fmt.Errorf("domain %s was started, or its disks were changed, during the copy", p.dom.Name))
	}
	return nil
}

// nvramFile is where a UEFI domain keeps its variables. libvirt before 9.2 names the file only while the domain runs.
func nvramFile(def libvirtxml.Domain) string {
	switch nvram := def.OS.NVRam; {
	case nvram != nil && nvram.Source != nil && nvram.Source.File != nil:
		return nvram.Source.File.File
	case nvram != nil && strings.TrimSpace(nvram.NVRam) != "":
		return strings.TrimSpace(nvram.NVRam)
	case firmwareOf(def.OS) == hcp.FirmwareUEFI:
		return path.Join(nvramDir, def.Name+"_VARS.fd")
	}
	return ""
}

// openNVRAMDir gives access to the file as a volume if it is in libvirt's own directory.
func openNVRAMDir(ctx context.Context, file string, hosts ...*host) error {
	for _, h := range hosts {
		if path.Dir(file) != nvramDir {
			break
		}
		if _, err := folderPool(ctx, h, nvramPool, nvramDir); err != nil {
			return err
		}
	}
	return nil
}

func (p *migrationPlan) addNVRAM(ctx context.Context) error {
	file := nvramFile(p.current())
	if file == "" {
		return nil
	}
	if err := openNVRAMDir(ctx, file, p.host, p.target); err != nil {
		return err
	}
	// The file is created at the first start.
	if exists, err := fileExists(ctx, p.host, file); err != nil || !exists && path.Dir(file) == nvramDir {
		return err
	}
	f := &migratedFile{path: file, kind: fileNVRAM, format: "raw"}
	p.files = append(p.files, f)
	return p.describe(ctx, f)
}

// selectCopies tests which directories are shared, and returns the record of the migration.
func (d *Driver) selectCopies(ctx context.Context, p *migrationPlan) (migrationRecord, error) {
	r := migrationRecord{Source: p.host.name, Target: p.target.name, IsLive: p.isOn()}
	if err := p.addNVRAM(ctx); err != nil {
		return r, err
	}
	if p.hasTPM { // libvirt deletes the state on the source after a migration, and on the target after a failed one.
		if isShared, err := sharesTPMState(ctx, p.mark.ID, p.host, p.target); err != nil {
			return r, err
		} else if isShared {
			p.block("hosts %s and %s share %s, so libvirt could delete the state of the VM's TPM; give each host its own", p.host.name, p.target.name, tpmDir)
		}
	}
	dirs := sharedDirs{vm: p.mark.ID, a: p.host, b: p.target}
	for _, f := range p.files {
		if f.kind == fileReadOnly || f.targetPool.Name == "" {
			continue
		}
		isShared, err := dirs.isShared(ctx, f.path)
		if err == nil && !isShared && f.kind == fileImage && f.isOnTarget {
			f.isOnTarget, err = complete(ctx, p.target, f.targetPool, f.vol.Name)
		}
		switch {
		case err != nil:
			return r, err
		case isShared, f.kind == fileImage && f.isOnTarget:
		case f.kind == fileImage:
			f.isCopied, r.Images = true, append(r.Images, f.path)
		case f.isOnTarget:
			p.blockNameConflict(f)
		default:
			f.isCopied, r.Files = true, append(r.Files, f.path)
		}
	}
	if len(p.blockers) > 0 {
		return r, cannotMigrate(p.blockers...)
	}
	autostart, err := call(ctx, p.host, func(lv *golibvirt.Libvirt) (int32, error) { return lv.DomainGetAutostart(p.dom) })
	r.Autostart = autostart == 1
	return r, err
}
