package libvirt

import (
	"cmp"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"
)

const (
	syncDevice = "vda"
	syncPrefix = "hcp-sync-" // The file's name follows it in the name of the domain.
)

// syncCopy flushes a qcow2 volume that qemu-img convert has left in the page cache, because its source may be deleted
// next. libvirt has no call for that, but a resize to the same size rewrites the header and syncs the file.
func syncCopy(lv *golibvirt.Libvirt, vol golibvirt.StorageVol, capacity uint64) error {
	if err := lv.StorageVolResize(vol, capacity, 0); !isCode(err, codeInvalidArg) {
		return err
	}
	// The storage driver refuses to resize a file that is larger than the disk in it, which that of a full disk is.
	return syncThroughQEMU(lv, vol, "qcow2", capacity)
}

// syncThroughQEMU opens a file in a domain that never runs, and that ends with the connection. A resize counts as a
// write, so QEMU syncs a raw file too when it exits, unless it is killed.
func syncThroughQEMU(lv *golibvirt.Libvirt, vol golibvirt.StorageVol, format string, capacity uint64) error {
	return inPausedDomain(lv, vol, format, func(dom golibvirt.Domain) error {
		return lv.DomainBlockResize(dom, syncDevice, capacity, golibvirt.DomainBlockResizeBytes)
	})
}

// inPausedDomain calls use while QEMU has a file open as the disk syncDevice, and then lets QEMU close it.
func inPausedDomain(lv *golibvirt.Libvirt, vol golibvirt.StorageVol, format string, use func(golibvirt.Domain) error) error {
	dom, err := openInPausedDomain(lv, vol, format, "qemu")
	if err != nil { // QEMU may have been built without emulation.
		var kvmErr error
		if dom, kvmErr = openInPausedDomain(lv, vol, format, "kvm"); kvmErr != nil {
			return err
		}
	}
	err = use(dom)
	return cmp.Or(err, awaitExit(lv, dom))
}

// awaitExit ends QEMU without killing it. libvirt gives up after 15 seconds, and a large file can take longer to sync.
func awaitExit(lv *golibvirt.Libvirt, dom golibvirt.Domain) error {
	for isRepeated := false; ; isRepeated = true {
		switch err := lv.DomainDestroyFlags(dom, golibvirt.DomainDestroyGraceful); {
		case isCode(err, codeSystemError) && strings.Contains(err.Error(), "Failed to terminate process"):
		case isRepeated && isCode(err, codeNoDomain, codeOperationInvalid):
			return nil
		default:
			return err
		}
	}
}

func openInPausedDomain(lv *golibvirt.Libvirt, vol golibvirt.StorageVol, format, domainType string) (golibvirt.Domain, error) {
	definition := libvirtxml.Domain{
		Type:   domainType,
		Name:   syncPrefix + vol.Name,
		Memory: &libvirtxml.DomainMemory{Value: 32, Unit: "MiB"},
		OS:     &libvirtxml.DomainOS{Type: &libvirtxml.DomainOSType{Arch: "x86_64", Type: "hvm"}},
		Devices: &libvirtxml.DomainDeviceList{Disks: []libvirtxml.DomainDisk{{
			Driver: &libvirtxml.DomainDiskDriver{Name: "qemu", Type: format},
			Source: &libvirtxml.DomainDiskSource{File: &libvirtxml.DomainDiskSourceFile{File: vol.Key}},
			Target: &libvirtxml.DomainDiskTarget{Dev: syncDevice, Bus: "virtio"},
		}}},
	}
	text, err := definition.Marshal()
	if err != nil {
		return golibvirt.Domain{}, err
	}
	return lv.DomainCreateXML(text, golibvirt.DomainStartPaused|golibvirt.DomainStartAutodestroy)
}
