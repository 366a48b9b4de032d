package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// writeChecks begin with those that build the main VM, and end with the one that changes its sizes.
func writeChecks() []check {
	return []check{
		{"create", (*lab).createMain},
		capability(hcp.CapDisks, (*lab).createVolume),
		capability(hcp.CapDiskImport, (*lab).writePatterns),
		capability(hcp.CapDiskExport, (*lab).retire),
		onMain("power", (*lab).startAndStop),
		onMain("detach", (*lab).detachAndAttach, hcp.CapDisks),
		capability(hcp.CapSnapshot, (*lab).snapshot),
		capability(hcp.CapRevertSparesVolumes, (*lab).revertSparing, hcp.CapSnapshot, hcp.CapDisks),
		capability(hcp.CapLiveExport, (*lab).exportLive, hcp.CapDiskImport),
		capability(hcp.CapClone, (*lab).cloneBootDisk),
		capability(hcp.CapCloneVolumes, (*lab).cloneVolume, hcp.CapClone, hcp.CapDisks),
		capability(hcp.CapIndependentVolumes, (*lab).lendVolume, hcp.CapDisks),
		capability(hcp.CapVolumeTransfer, (*lab).transferVolume, hcp.CapIndependentVolumes),
		capability(hcp.CapCopyVolumes, (*lab).copyDetached, hcp.CapDisks),
		capability(hcp.CapCopyAttachedVolumes, (*lab).copyAttached, hcp.CapDisks),
		capability(hcp.CapPinHost, (*lab).pinHost),
		// The first two may need shared storage, which the other two can take the VM away from, or bring it to.
		capability(hcp.CapMigrate, (*lab).migrate),
		capability(hcp.CapHA, (*lab).setHA),
		capability(hcp.CapMigrateVolumes, (*lab).migrateVolume, hcp.CapDisks),
		capability(hcp.CapMigrateDisk, (*lab).migrateDisk),
		capability(hcp.CapNICs, (*lab).changeNICs),
		capability(hcp.CapPause, (*lab).pause),
		capability(hcp.CapSuspend, (*lab).suspend),
		capability(hcp.CapConsole, openConsole(hcp.ConsoleVNC)),
		capability(hcp.CapSerialConsole, openConsole(hcp.ConsoleSerial)),
		capability(hcp.CapBootLog, (*lab).readBootLog),
		capability(hcp.CapUEFI, bootUEFI(false, false)),
		capability(hcp.CapSecureBoot, bootUEFI(true, false), hcp.CapUEFI),
		capability(hcp.CapTPM, bootUEFI(false, true), hcp.CapUEFI),
		capability(hcp.CapResize, (*lab).resize),
	}
}

// untested says why no check covers a capability.
var untested = map[hcp.Capability]string{
	hcp.CapReboot:         needsGuest,
	hcp.CapGuestAddresses: needsGuest,
	hcp.CapGrowLive:       needsGuest,
	hcp.CapResizeLive:     needsGuest,
	hcp.CapImageImport:    leavesImage,
	hcp.CapISO:            leavesImage,
	hcp.CapSPICEConsole:   "it needs a SPICE viewer",
	hcp.CapRDPConsole:     "it needs an RDP client",
	hcp.CapAdopt:          "a VM without its marker could not be cleaned up",
	hcp.CapGPU:            "it would take a GPU from the tenants",
	hcp.CapSubnets:        "it needs a tenant's subnet",
	hcp.CapSecurityGroups: "it needs a tenant's subnet",

	hcp.CapEncryptedVolumes: "it needs a tenant's key",
	hcp.CapChangeTracking:   needsGuest,
}

const (
	needsGuest  = "it needs a guest operating system"
	leavesImage = "it would leave an image on the cluster; import one with hcpctl image import"
)

// otherCapabilities returns the capabilities that the cluster reports and that no check has covered.
func (l *lab) otherCapabilities(checks []check) []hcp.Capability {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.info.Capabilities)), func(c hcp.Capability) bool {
		return !l.info.Capabilities.Has(c) || slices.ContainsFunc(checks, func(one check) bool { return one.name == string(c) })
	})
}

func (l *lab) whyUntested(c hcp.Capability) error {
	if slices.ContainsFunc(writeChecks(), func(one check) bool { return one.name == string(c) }) {
		return skipped("it needs --write")
	}
	return skipped(cmp.Or(untested[c], "it has no check"))
}

// capability is onMain for a capability. Later checks do without one that has failed.
func capability(c hcp.Capability, run func(*lab, context.Context) error, needs ...hcp.Capability) check {
	one := onMain(string(c), run, append([]hcp.Capability{c}, needs...)...)
	return check{one.name, func(l *lab, ctx context.Context) error {
		err := one.run(l, ctx)
		if _, isSkipped := errors.AsType[skipped](err); err != nil && !isSkipped {
			l.failed = append(l.failed, c)
		}
		return err
	}}
}

// onMain runs a check on the main VM, and compares its disks afterwards. After a failure, the next check gets a new VM, so
// that one fault fails one check.
func onMain(name string, run func(*lab, context.Context) error, needs ...hcp.Capability) check {
	return check{name, func(l *lab, ctx context.Context) error {
		if i := slices.IndexFunc(needs, func(c hcp.Capability) bool { return !l.has(c) }); i >= 0 {
			return l.lacks(needs[i])
		}
		if l.broken == "" && !l.isReady {
			if err := l.rebuild(ctx, name); err != nil {
				l.broken = "the VM could not be replaced after a failure: " + describe(err)
			}
		}
		if l.broken != "" {
			return skipped(l.broken)
		}
		err := run(l, l.about(ctx, l.main))
		if _, isSkipped := errors.AsType[skipped](err); isSkipped {
			return err
		}
		// A fault in reading the disks is one of disk_export, which comes right after they are written.
		if err == nil && name != string(hcp.CapDisks) && name != string(hcp.CapDiskImport) {
			err = l.compareDisks(ctx, l.main)
		}
		l.isReady = err == nil
		return err
	}}
}

// createMain first deletes what a failed check or an earlier run of the job has left.
func (l *lab) createMain(ctx context.Context) error {
	if l.broken != "" {
		return skipped(l.broken)
	}
	if err := l.cleanUp(ctx); err != nil && l.mayHaveWritten { // Another VM would get the same name and marker.
		l.broken = "the run stopped writing, because it could not remove what it had created"
		return fmt.Errorf("%s: %w", l.broken, err)
	}
	l.mayHaveWritten = true
	l.update(func(p *Progress) { p.Left = nil })
	err := l.create(ctx, l.main, l.specOf(l.main))
	if err == nil {
		err = l.readAllOf(ctx, l.main.id, l.main.ref)
	}
	l.isReady = err == nil
	if err != nil {
		l.broken = "the VM could not be created"
	}
	return err
}

// rebuild repeats the checks that have built the main VM before the one with that name.
func (l *lab) rebuild(ctx context.Context, next string) error {
	if err := l.createMain(ctx); err != nil {
		return err
	}
	if l.has(hcp.CapDisks) {
		if err := l.createVolume(ctx); err != nil {
			return err
		}
	}
	if l.has(hcp.CapDiskImport) && next != string(hcp.CapDiskImport) {
		return l.writePatterns(ctx)
	}
	return nil
}

func (l *lab) createVolume(ctx context.Context) error { return l.addVolume(ctx, l.main) }

func (l *lab) writePatterns(ctx context.Context) error {
	m := l.main
	writer, _ := drivers.As[drivers.DiskWriter](l.Driver)
	target, err := writer.CheckTarget(ctx, m.spec)
	if err != nil {
		return err
	}
	names := []string{drivers.BootDisk}
	l.note = target.VolumeBlocker
	if l.has(hcp.CapDisks) && target.VolumeBlocker == "" {
		names = append(names, m.volume.name)
	}
	for _, name := range names {
		p := newPattern(string(m.id) + name)
		err := l.send(ctx, p, target.Format, func(ctx context.Context, file drivers.DiskFile) error {
			return writer.WriteDisk(l.about(ctx, m), l.token(m.id), m.ref, name, file)
		})
		if err != nil {
			return fmt.Errorf("%s: %w", diskName(name), err)
		}
		m.patterns[name] = p
	}
	return nil
}
