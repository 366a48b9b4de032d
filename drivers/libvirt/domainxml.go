package libvirt

import (
	"crypto/rand"
	"fmt"
	"strings"

	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// blueprint is all that a domain's XML is made from.
type blueprint struct {
	spec        drivers.Spec
	uuid        string
	domainType  string   // kvm or qemu
	disk, seed  string   // paths on the host
	rbd         *rbdPool // Set if disk and seed are RBD images.
	sourceBus   string   // The bus of the boot disk that a Windows clone copies.
	networks    []attachment
	hostdevs    []libvirtxml.DomainHostdev
	vncPassword string
	hasSPICE    bool // the host's QEMU has
	opts        options
}

const (
	agentChannel = "org.qemu.guest_agent.0"
	builtIn      = 6                        // on PCI in every machine of ours, cards apart: disk, disc, channel, USB, balloon, random numbers
	sparePorts   = 8                        // for volumes and NICs
	consoleLogs  = "/var/log/libvirt/qemu/" // virtlogd writes there and nowhere else
)

// domainXML is the one builder of definitions.
func domainXML(b blueprint) (string, error) {
	s := b.spec
	uefi := s.Firmware == hcp.FirmwareUEFI
	dom := libvirtxml.Domain{
		Type:        b.domainType,
		Name:        s.Name,
		UUID:        b.uuid,
		Title:       title(s.Hostname),
		Description: "made by HCP; change it through HCP",
		Metadata:    &libvirtxml.DomainMetadata{XML: markerXML(s)},
		VCPU:        &libvirtxml.DomainVCPU{},
		OS:          guestOS(b, uefi),
		Features:    &libvirtxml.DomainFeatureList{ACPI: &libvirtxml.DomainFeature{}, APIC: &libvirtxml.DomainFeatureAPIC{}},
		CPU:         guestCPU(b.opts.cpuModel, b.domainType),
		Clock:       &libvirtxml.DomainClock{Offset: "utc"},
		OnPoweroff:  "destroy", OnReboot: "restart", OnCrash: "destroy",
		Devices: devices(b, uefi),
	}
	if s.SecureBoot { // Without SMM, the guest could overwrite the keys.
		dom.Features.SMM = &libvirtxml.DomainFeatureSMM{State: "on"}
	}
	if s.OS == hcp.OSWindows {
		adaptToWindows(&dom)
	} else {
		rebootOnPanic(&dom)
	}
	setSizes(&dom, s.VCPUs, s.MemoryMiB, b.opts.hotplug)
	return dom.Marshal()
}

// title is for people; libvirt refuses one with a line break.
func title(s string) string { return strings.NewReplacer("\n", " ", "\r", " ").Replace(s) }

func guestOS(b blueprint, uefi bool) *libvirtxml.DomainOS {
	os := &libvirtxml.DomainOS{
		Type:        &libvirtxml.DomainOSType{Arch: "x86_64", Machine: b.opts.machineBIOS, Type: "hvm"},
		BootDevices: []libvirtxml.DomainBootDevice{{Dev: "hd"}},
	}
	if uefi {
		os.Type.Machine = b.opts.machineUEFI
		os.Firmware = "efi"
		enabled := "no"
		if b.spec.SecureBoot {
			enabled = "yes"
		}
		os.FirmwareInfo = &libvirtxml.DomainOSFirmwareInfo{Features: []libvirtxml.DomainOSFirmwareFeature{
			{Enabled: enabled, Name: "enrolled-keys"}, {Enabled: enabled, Name: "secure-boot"}}}
	}
	return os
}

func devices(b blueprint, uefi bool) *libvirtxml.DomainDeviceList {
	list := &libvirtxml.DomainDeviceList{
		Serials: []libvirtxml.DomainSerial{{
			Source: &libvirtxml.DomainChardevSource{Pty: &libvirtxml.DomainChardevSourcePty{}},
			Target: &libvirtxml.DomainSerialTarget{},
			Log:    &libvirtxml.DomainChardevLog{File: consoleLogs + consoleLog(b.spec.Name), Append: "on"},
		}},
		Consoles: []libvirtxml.DomainConsole{{
			Source: &libvirtxml.DomainChardevSource{Pty: &libvirtxml.DomainChardevSourcePty{}},
			Target: &libvirtxml.DomainConsoleTarget{Type: "serial"},
		}},
		Channels: []libvirtxml.DomainChannel{{
			Source: &libvirtxml.DomainChardevSource{UNIX: &libvirtxml.DomainChardevSourceUNIX{}},
			Target: &libvirtxml.DomainChannelTarget{VirtIO: &libvirtxml.DomainChannelTargetVirtIO{Name: agentChannel}},
		}},
		// A password can be set later only if there was one at the start: this one
		// nobody knows, and it has expired.
		Graphics: []libvirtxml.DomainGraphic{{VNC: &libvirtxml.DomainGraphicVNC{Port: -1, AutoPort: "yes", Listen: "127.0.0.1",
			Passwd: b.vncPassword, PasswdValidTo: "1970-01-01T00:00:01"}}},
		Videos:     []libvirtxml.DomainVideo{{Model: libvirtxml.DomainVideoModel{Type: "vga"}}},
		MemBalloon: &libvirtxml.DomainMemBalloon{Model: "virtio", Stats: &libvirtxml.DomainMemBalloonStats{Period: balloonPeriod}},
		RNGs: []libvirtxml.DomainRNG{{Model: "virtio",
			Backend: &libvirtxml.DomainRNGBackend{Random: &libvirtxml.DomainRNGBackendRandom{Device: "/dev/urandom"}}}},
	}
	if b.hasSPICE {
		list.Graphics, list.Channels = append(list.Graphics, spiceScreen), append(list.Channels, spiceAgent)
	}
	if list.Hostdevs = b.hostdevs; b.spec.TPM {
		list.TPMs = append(list.TPMs, emulatedTPM())
	}
	isQ35 := uefi || strings.Contains(b.opts.machineBIOS, "q35")
	if isQ35 {
		// Each disk that comes while the machine runs takes a port; none can be added then.
		list.Controllers = append(list.Controllers, libvirtxml.DomainController{Type: "pci", Index: new(uint), Model: "pcie-root"})
		for range builtIn + len(b.networks) + len(b.hostdevs) + sparePorts {
			list.Controllers = append(list.Controllers, libvirtxml.DomainController{Type: "pci", Model: "pcie-root-port"})
		}
	}
	root, nicModel := block{file: b.disk, target: "vda", bus: "virtio", serial: rootSerial(b.spec.VM)}, "virtio"
	if lacksVirtio(b.spec) && b.sourceBus != "virtio" {
		root.target, root.bus, nicModel = "sda", "sata", emulatedNIC
	}
	seed := fileSource(b.seed)
	if b.rbd != nil {
		root.rbd, seed = b.rbd.source(rbdName(b.disk)), b.rbd.source(rbdName(b.seed))
	}
	if b.disk != "" {
		list.Disks = append(list.Disks, *diskDevice(root))
	}
	switch {
	case b.seed == "":
	case !isQ35:
		list.Disks = append(list.Disks, cdrom(seed, "hda", "ide"))
	case b.spec.OS == hcp.OSWindows:
		list.Disks = append(list.Disks, cdrom(seed, "sdb", "sata"))
	default: // not SATA: the kernels of cloud images leave out its driver
		list.Disks = append(list.Disks, cdrom(seed, "sda", "scsi"))
		list.Controllers = append(list.Controllers, libvirtxml.DomainController{Type: "scsi", Model: "virtio-scsi"})
	}
	for i, n := range b.networks {
		list.Interfaces = append(list.Interfaces, n.device(b.spec.VM, nicIn(b.spec, i), nicModel))
	}
	return list
}

func cdrom(source *libvirtxml.DomainDiskSource, target, bus string) libvirtxml.DomainDisk {
	return libvirtxml.DomainDisk{
		Device:   "cdrom",
		Driver:   &libvirtxml.DomainDiskDriver{Name: "qemu", Type: "raw"},
		Source:   source,
		Target:   &libvirtxml.DomainDiskTarget{Dev: target, Bus: bus},
		ReadOnly: &libvirtxml.DomainDiskReadOnly{},
	}
}

func fileSource(path string) *libvirtxml.DomainDiskSource {
	return &libvirtxml.DomainDiskSource{File: &libvirtxml.DomainDiskSourceFile{File: path}}
}

// newVNCPassword is eight characters, all that VNC knows.
func newVNCPassword() string { return rand.Text()[:8] }

// volumeXML describes a volume. A backing file comes from a volume of ours, never
// from a caller, and its format is always said: else QEMU would guess it from
// content that a guest may write.
func volumeXML(name, format string, bytes uint64, backing *image) (string, error) {
	v := libvirtxml.StorageVolume{
		Type:     "file",
		Name:     name,
		Capacity: &libvirtxml.StorageVolumeSize{Unit: "bytes", Value: bytes},
		Target:   &libvirtxml.StorageVolumeTarget{Format: &libvirtxml.StorageVolumeTargetFormat{Type: format}},
	}
	if format == "qcow2" || isEncrypted(name) {
		v.Allocation = &libvirtxml.StorageVolumeSize{Unit: "bytes", Value: 0}
	}
	if format == "qcow2" {
		v.Target.Compat = "1.1" // libvirt's default is older: it cannot grow once it has snapshots
	}
	if backing != nil {
		v.BackingStore = &libvirtxml.StorageVolumeBackingStore{Path: backing.path,
			Format: &libvirtxml.StorageVolumeTargetFormat{Type: backing.format}}
	}
	return v.Marshal()
}

func poolXML(name, path string) (string, error) {
	p := libvirtxml.StoragePool{Type: "dir", Name: name, Target: &libvirtxml.StoragePoolTarget{Path: path,
		Permissions: &libvirtxml.StoragePoolTargetPermissions{Mode: "0711"}}}
	return p.Marshal()
}

// checkSpec refuses what cannot become a machine, before anything is done. HCP should
// not have asked for it: whoever asked HCP did nothing wrong.
func checkSpec(s drivers.Spec) error {
	bad := func(why string) error {
		return hcp.Errorf(hcp.CodeInternal, "invalid_spec", "the VM cannot be created: %s", why)
	}
	switch {
	case !hcp.IsID(hcp.KindVM, string(s.VM)):
		return bad("its ID is malformed")
	case s.Name == "" || len(s.Name) > 100 || strings.Trim(s.Name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.") != "" || s.Name[0] == '.':
		return bad("its name on the hypervisor is not plain ASCII")
	case s.VCPUs < 1 || s.MemoryMiB < 1 || s.DiskGiB < 0:
		return bad("its vCPU, memory or disk size is not positive")
	case (s.SecureBoot || s.TPM) && s.Firmware != hcp.FirmwareUEFI:
		return bad("Secure Boot and a TPM need UEFI firmware")
	case s.Firmware != hcp.FirmwareBIOS && s.Firmware != hcp.FirmwareUEFI && s.Firmware != "":
		return bad(fmt.Sprintf("unknown firmware %q", s.Firmware))
	}
	return nil
}
