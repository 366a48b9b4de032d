package libvirt

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"slices"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// measured is what one host has, and what its definitions leave of it.
type measured struct{ capacity, free hcp.Sizes }

// measure counts memory and CPUs by definitions, running or not: what a stopped
// machine may claim again is not free.
func (d *Driver) measure(ctx context.Context, h *host) (measured, error) {
	var m measured
	node, err := call(ctx, h, func(lv *golibvirt.Libvirt) ([2]uint64, error) {
		_, memory, cpus, _, _, _, _, _, err := lv.NodeGetInfo()
		return [2]uint64{memory >> 10, uint64(cpus)}, err
	})
	if err != nil {
		return m, err
	}
	m.capacity = hcp.Sizes{MemoryMiB: int64(node[0]), VCPUs: int64(node[1])}
	m.free = m.capacity
	doms, err := listDomains(ctx, h)
	if err != nil {
		return m, err
	}
	for _, dom := range doms {
		f, err := d.factsOf(ctx, h, dom, recent)
		if isCode(err, codeNoDomain) {
			continue
		}
		if err != nil {
			return m, err
		}
		m.free.MemoryMiB -= int64(f.memoryMiB)
		m.free.VCPUs -= int64(f.vcpus)
	}
	return m, nil
}

func (d *Driver) measurePool(ctx context.Context, h *host, m *measured) error {
	if d.isRBDPool(d.opts.pool) { // surveyRBD measures it once for all hosts.
		return nil
	}
	capacity, available, err := d.poolSpace(ctx, h, d.opts.pool)
	m.capacity.DiskGiB, m.free.DiskGiB = int64(capacity>>30), int64(available>>30)
	return err
}

// poolSpace returns the size and the free space of a pool for disks, in bytes.
func (d *Driver) poolSpace(ctx context.Context, h *host, name string) (capacity, available uint64, err error) {
	pool, err := d.diskPool(ctx, h, name)
	if err != nil {
		return 0, 0, err
	}
	info, err := call(ctx, h, func(lv *golibvirt.Libvirt) ([2]uint64, error) {
		_, capacity, _, available, err := lv.StoragePoolGetInfo(pool)
		return [2]uint64{capacity, available}, err
	})
	return info[0], info[1], err
}

// survey is what a probe found on one host.
type survey struct {
	host     string
	kind     hostKind
	networks hostNetworks
	hasOVN   bool
	size     measured
	poolErr  error // Why the cluster's pool cannot be used.
	warnings []string
}

func (d *Driver) survey(ctx context.Context, h *host) (s survey, err error) {
	s.host = h.name
	if s.kind, err = d.kindOf(ctx, h); err != nil {
		return s, err
	}
	if s.networks, err = networksOf(ctx, h); err != nil {
		return s, err
	}
	if d.opts.ovnBridge != "" {
		if s.hasOVN, err = hasDevice(ctx, h, d.opts.ovnBridge); err != nil {
			return s, err
		}
	}
	if s.size, err = d.measure(ctx, h); err != nil {
		return s, err
	}
	if d.isProbeOnly { // Measuring the pool would define and start it.
		return s, nil
	}
	if err = d.measurePool(ctx, h, &s.size); err != nil {
		if _, isLost := asLink(err); isLost {
			return s, err
		}
		s.poolErr = fail(err, opSetup)
	}
	if s.warnings, err = d.warnings(ctx, h, s); err != nil {
		return s, err
	}
	if _, isKnown := h.owners.has(""); !isKnown && s.poolErr == nil { // while it answers; the next probe tries again
		_, _ = d.storedAt(ctx, h, "")
	}
	return s, nil
}

func (d *Driver) warnings(ctx context.Context, h *host, s survey) (warnings []string, err error) {
	const offline = "Storage pool %s is offline on host %s."
	if s.kind.checkCPU(h.name, d.opts.cpuModel) != nil {
		warnings = append(warnings, fmt.Sprintf("Host %s cannot run CPU model %s and gets no new VMs.", h.name, d.opts.cpuModel))
	}
	if d.opts.ovnBridge != "" && !s.hasOVN {
		warnings = append(warnings, fmt.Sprintf("Host %s has no Open vSwitch bridge %s and gets no VMs on subnets.", h.name, d.opts.ovnBridge))
	}
	switch {
	case s.poolErr == nil:
	case hcp.AsError(s.poolErr).Reason == reasonPoolType:
		warnings = append(warnings, fmt.Sprintf("Storage pool %s on host %s cannot be used: %v.", d.opts.pool, h.name, rootCause(s.poolErr)))
	default:
		warnings = append(warnings, fmt.Sprintf(offline, d.opts.pool, h.name))
	}
	inactive, err := call(ctx, h, func(lv *golibvirt.Libvirt) ([]golibvirt.StoragePool, error) {
		p, _, err := lv.ConnectListAllStoragePools(1, golibvirt.ConnectListStoragePoolsInactive|golibvirt.ConnectListStoragePoolsAutostart)
		return p, err
	})
	if err != nil && !isAnswer(err) {
		return nil, err
	}
	for _, pool := range inactive {
		if pool.Name != d.opts.pool && !d.isRBDPool(pool.Name) {
			warnings = append(warnings, fmt.Sprintf(offline, pool.Name, h.name))
		}
	}
	slices.Sort(warnings)
	return warnings, nil
}

// Probe looks at every host. It makes the cluster's pool where it is missing:
// without it a host has no room at all.
func (d *Driver) Probe(ctx context.Context) (hcp.ClusterInfo, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	info := hcp.ClusterInfo{Hosts: make([]hcp.Host, len(d.hosts)), ProbedAt: d.now()}
	found := make([]survey, len(d.hosts))
	errs := each(d.hosts, func(i int, h *host) (err error) {
		found[i], err = d.survey(ctx, h)
		return err
	})
	info.Warnings = d.surveyRBD(ctx, found, errs)
	var last error
	var reached []survey
	var networks []hostNetworks
	networksByHost := map[string][]string{}
	versions := map[string]bool{}
	uefi, screen, spice := "", "", ""
	for i, s := range found {
		if errs[i] != nil {
			e := hcp.AsError(fail(errs[i], opRead))
			info.Hosts[i] = hcp.Host{Name: s.host, Message: strings.TrimSpace(e.Message + " " + e.Reason)}
			last = e
			continue
		}
		info.Hosts[i] = hcp.Host{Name: s.host, Reachable: true, Capacity: s.size.capacity, Free: floor(s.size.free), Accelerator: hcp.AcceleratorEmulation}
		if s.kind.domainType == "kvm" {
			info.Hosts[i].Accelerator = hcp.AcceleratorKVM
		}
		if s.poolErr != nil {
			info.Hosts[i].Message = "storage: " + hcp.AsError(s.poolErr).Message
		}
		reached, networks = append(reached, s), append(networks, s.networks)
		networksByHost[s.host], _ = networkNames([]hostNetworks{s.networks})
		info.Warnings = append(info.Warnings, s.warnings...)
		info.Capacity = info.Capacity.Plus(s.size.capacity)
		versions[s.kind.version] = true
		if !s.kind.uefi {
			uefi = "a host has no UEFI guest firmware; install the ovmf package on it"
		}
		if !s.kind.vnc {
			screen = "QEMU on one of the hosts has no VNC support"
		}
		if !s.kind.spice {
			spice = "QEMU on one of the hosts has no SPICE support; install qemu-system-modules-spice if the distribution provides it"
		}
	}
	if len(reached) == 0 {
		return hcp.ClusterInfo{}, last
	}
	if slices.ContainsFunc(d.hosts, func(h *host) bool { return h.ep.isTLS }) {
		screen = "graphical consoles are not available over qemu+tls; use the serial console, or connect with qemu+ssh"
		spice = screen
	}
	d.surveys.Store(&reached)
	info.Networks, info.UntaggedNetworks = networkNames(networks)
	info.NetworkGaps = hcp.FindNetworkGaps(networksByHost)
	info.Version = strings.Join(sortedKeys(versions), ", ")
	info.Capabilities = capabilities(uefi, screen, spice)
	d.addDeviceCapabilities(info.Capabilities, reached)
	d.describeRBD(&info)
	info.Capabilities[hcp.CapSubnets] = d.subnetsCapability(reached)
	info.Capabilities[hcp.CapMigrate] = hcp.CapabilityState{Supported: true}
	if len(d.hosts) == 1 {
		info.Capabilities[hcp.CapMigrate] = hcp.CapabilityState{Reason: "the cluster has only one host"}
	}
	return info, nil
}

func capabilities(noUEFI, noScreen, noSPICE string) hcp.Capabilities {
	yes := hcp.CapabilityState{Supported: true}
	return hcp.Capabilities{hcp.CapWatch: yes, hcp.CapImageImport: yes, hcp.CapGuestAddresses: yes, hcp.CapAdopt: yes,
		hcp.CapSnapshot: yes, hcp.CapResize: yes, hcp.CapDisks: yes, hcp.CapPause: yes, hcp.CapSuspend: yes, hcp.CapSerialConsole: yes,
		hcp.CapDiskExport: yes, hcp.CapDiskImport: yes, hcp.CapClone: yes, hcp.CapNICs: yes, hcp.CapISO: yes, hcp.CapBootLog: yes,
		hcp.CapConsole:      {Supported: noScreen == "", Reason: noScreen},
		hcp.CapSPICEConsole: {Supported: noSPICE == "", Reason: noSPICE},
		hcp.CapUEFI:         {Supported: noUEFI == "", Reason: noUEFI},
		hcp.CapReboot:       {Reason: "a reboot is performed as a stop followed by a start, so that it can be verified"},
		hcp.CapHA:           {Reason: "libvirt has no high availability"},
		hcp.CapResizeLive:   {Reason: "vCPUs and memory can be removed only while the VM is stopped"},
		hcp.CapPinHost:      yes, hcp.CapAntiAffinity: yes, hcp.CapCloneVolumes: yes,
		hcp.CapIndependentVolumes: yes, hcp.CapCopyVolumes: yes, hcp.CapVolumeTransfer: yes, hcp.CapRevertSparesVolumes: yes,
		hcp.CapMigrateDisk: yes, hcp.CapMigrateVolumes: yes, hcp.CapEncryptedVolumes: yes,
		hcp.CapCopyAttachedVolumes: {Reason: "a volume in a file pool can be copied only while it is detached; the cluster option rbd_pools lists no RBD pool"}}
}

func floor(s hcp.Sizes) hcp.Sizes {
	return hcp.Sizes{VCPUs: max(0, s.VCPUs), MemoryMiB: max(0, s.MemoryMiB), DiskGiB: max(0, s.DiskGiB)}
}

func sortedKeys(m map[string]bool) []string {
	var keys []string
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}

// hostKind is what a host can do.
type hostKind struct {
	version               string
	domainType            string
	uefi, vnc, spice      bool
	secureBoot, tpm, vfio bool
	backupJobs            bool
	cpus                  []string // The usable values of the cpu_model option.
}

func (d *Driver) kindOf(ctx context.Context, h *host) (hostKind, error) {
	var k hostKind
	v, err := versionsOf(ctx, h)
	if err != nil {
		return k, err
	}
	k.version = fmt.Sprintf("libvirt %s, QEMU %s", dotted(v[0]), dotted(v[1]))
	k.backupJobs = v[0] >= backupLibvirt && v[1] >= backupQEMU
	if k.domainType, err = d.domainType(ctx, h); err != nil {
		return k, err
	}
	raw, err := call(ctx, h, func(lv *golibvirt.Libvirt) (string, error) {
		return lv.ConnectGetDomainCapabilities(nil, golibvirt.OptString{"x86_64"}, golibvirt.OptString{d.opts.machineUEFI}, golibvirt.OptString{k.domainType}, 0)
	})
	if err != nil {
		if libvirtCode(err) != 0 {
			return k, nil // no such machine type: no UEFI
		}
		return k, err
	}
	var caps libvirtxml.DomainCaps
	if err := xml.Unmarshal([]byte(raw), &caps); err != nil {
		return k, err
	}
	k.readFeatures(caps)
	return k, nil
}

func dotted(v uint64) string { return fmt.Sprintf("%d.%d.%d", v/1000000, v/1000%1000, v%1000) }

// domainType is kvm where the host offers it, else qemu; asked once per host, by
// one caller: the host looks at its emulators anew for each, which takes seconds.
func (d *Driver) domainType(ctx context.Context, h *host) (string, error) {
	if d.opts.domainType != "auto" {
		return d.opts.domainType, nil
	}
	select {
	case h.asking <- struct{}{}:
		defer func() { <-h.asking }()
	case <-ctx.Done():
		return "", busy.WithCause(ctx.Err())
	}
	if h.kind != "" {
		return h.kind, nil
	}
	raw, err := call(ctx, h, func(lv *golibvirt.Libvirt) (string, error) { return lv.ConnectGetCapabilities() })
	if err != nil {
		return "", err
	}
	kind, err := kindIn(raw)
	if err != nil {
		return "", err
	}
	h.kind = kind
	return kind, nil
}

func kindIn(capabilities string) (string, error) {
	var caps libvirtxml.Caps
	if err := caps.Unmarshal(capabilities); err != nil {
		return "", err
	}
	kind := ""
	for _, g := range caps.Guests {
		if g.OSType != "hvm" || g.Arch.Name != "x86_64" {
			continue
		}
		for _, dom := range g.Arch.Domains {
			switch dom.Type {
			case "kvm":
				return "kvm", nil
			case "qemu":
				kind = "qemu"
			}
		}
	}
	if kind == "" {
		return "", hcp.Errorf(hcp.CodeFeatureNotSupported, "no_x86_64", "a host cannot run x86_64 VMs").WithCause(errors.New("no x86_64 hvm guest in its capabilities"))
	}
	return kind, nil
}

// versionsOf returns the versions of libvirt and QEMU.
func versionsOf(ctx context.Context, h *host) ([2]uint64, error) {
	return call(ctx, h, func(lv *golibvirt.Libvirt) ([2]uint64, error) {
		lib, err := lv.ConnectGetLibVersion()
		if err != nil {
			return [2]uint64{}, err
		}
		qemu, err := lv.ConnectGetVersion()
		return [2]uint64{lib, qemu}, err
	})
}
