package libvirt

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// confirmWithin is how long the source may take to stop its copy after the guest has resumed on the target. If the link
// between the hosts has failed, libvirt resumes that copy after 30 seconds, and HCP must destroy it before then.
const confirmWithin = 5 * time.Second

// cleanUpMigration removes the VM from the host that does not have it, and returns the place that does. It can be
// interrupted and repeated at any point, because the record goes last.
func (d *Driver) cleanUpMigration(ctx context.Context, vm hcp.VMID, m *migration) (*place, error) {
	current, stale := m.sides()
	if !current.exists() {
		return nil, cannotMigrate(fmt.Errorf("the domain has left hosts %s and %s during a migration between them; "+
			"remove its metadata element %s with \"virsh metadata --remove\"", m.Source, m.Target, migrationNS))
	}
	f, err := d.factsOf(ctx, current.host, current.dom, fresh)
	if err != nil {
		return nil, err
	}
	if f.mark.ID != vm {
		return nil, foreign()
	}
	if err := d.recordStaleState(ctx, vm, m); err != nil {
		return nil, err
	}
	if stale.host != nil { // Otherwise it has left the cluster.
		if err := d.removeStaleCopy(ctx, m, f); err != nil {
			return nil, err
		}
	}
	if current.isHeld() && m.phase == phaseStayed { // libvirtd was restarted during the switchover.
		if err := run(ctx, current.host, func(lv *golibvirt.Libvirt) error { return lv.DomainResume(current.dom) }); err != nil {
			return nil, err
		}
	}
	if m.Autostart {
		if err := run(ctx, current.host, current.setAutostart(true)); err != nil {
			return nil, err
		}
	}
	if err := writeMigrationRecord(ctx, &current.place, nil); err != nil {
		return nil, err
	}
	d.migrations.byUUID.Delete(current.dom.UUID)
	d.traces.saw(formatUUID(current.dom.UUID), vm, current.host.name, d.now())
	return &current.place, nil
}

// recordStaleState saves what the state of the stale domain says about its files, because removing the domain erases it.
func (d *Driver) recordStaleState(ctx context.Context, vm hcp.VMID, m *migration) error {
	current, stale := m.sides()
	switch {
	case len(m.Files) == 0:
		return nil
	case m.mayHaveDiverged():
		d.log.WarnContext(ctx, "a VM may have run on both hosts of a migration; the second copy is removed, but its files are kept",
			"vm", vm, "host", stale.host.name, "files", m.Files)
		m.Files = nil
	case m.phase == phaseArrived && stale.isActive():
		m.IsSourceDestroyed = true
	default:
		return nil
	}
	return writeMigrationRecord(ctx, &current.place, &m.migrationRecord)
}

// endMigrationToRemovedHost drops the record of a migration whose other host has left the cluster. Once the VM has run
// here, that host's copy is stale, even if the host returns.
func (d *Driver) endMigrationToRemovedHost(ctx context.Context, vm hcp.VMID, p *place) error {
	f, err := d.factsOf(ctx, p.host, p.dom, recent)
	if err != nil || f.migration == nil {
		return err
	}
	m, err := d.recordedMigration(ctx, p)
	if err == nil && m != nil && (m.source.host == nil || m.target.host == nil) {
		_, err = d.cleanUpMigration(ctx, vm, m)
	}
	return err
}

// finishMigration cleans up after an earlier migration before the VM is deleted, which would lose the record.
func (d *Driver) finishMigration(ctx context.Context, vm hcp.VMID, p *place) error {
	if len(d.hosts) == 1 {
		return nil
	}
	m, err := d.recordedMigration(ctx, p)
	if err != nil {
		return surelyNot(fail(err, opRead))
	}
	if m == nil {
		return nil
	}
	if m.phase == phaseSending || d.migrations.of(p.dom.UUID).isActive() {
		return busyWith("domain "+p.dom.Name+" is being migrated", nil)
	}
	_, err = d.cleanUpMigration(ctx, vm, m)
	return fail(err, opDelete)
}

func (d *Driver) removeStaleCopy(ctx context.Context, m *migration, f facts) error {
	current, stale := m.sides()
	files, err := d.staleFiles(ctx, m, f)
	if err != nil {
		return err
	}
	if stale.exists() {
		keep := golibvirt.DomainUndefineKeepNvram // It may be shared, so it is deleted like the disks.
		if f.hasTPM {
			isShared, err := sharesTPMState(ctx, f.mark.ID, current.host, stale.host)
			if err != nil {
				return err
			}
			if isShared || m.mayHaveDiverged() {
				keep |= golibvirt.DomainUndefineKeepTpm
			}
		}
		if err := removeDomain(ctx, stale, f.mark.ID, keep); err != nil {
			return err
		}
	}
	// The directories are tested again, because a mount may have changed since the record was written.
	dirs := sharedDirs{vm: f.mark.ID, a: current.host, b: stale.host}
	for _, file := range files {
		if err := d.deleteStaleFile(ctx, &dirs, file); err != nil {
			return err
		}
		if home, _ := ourVolume(file); home != "" && m.phase == phaseStayed {
			if err := d.deleteStaleFile(ctx, &dirs, file+partialMark); err != nil {
				return err
			}
		}
	}
	if m.phase == phaseStayed {
		for _, file := range m.Images {
			if err := d.deletePartialImage(ctx, &dirs, file); err != nil {
				return err
			}
		}
	}
	if err := deleteReservations(ctx, stale.host, f); err != nil {
		return err
	}
	err = d.deleteConsoleLog(ctx, stale.host, current.dom.Name)
	if libvirtCode(err) != 0 {
		d.log.WarnContext(ctx, "failed to remove the console log of a migrated VM", "host", stale.host.name, "machine", current.dom.Name, "error", err)
		return nil
	}
	return err
}

// removeDomain destroys and undefines a stale domain.
func removeDomain(ctx context.Context, s side, vm hcp.VMID, keep golibvirt.DomainUndefineFlagsValues) error {
	defer s.host.facts.drop(s.dom.UUID)
	defer s.host.agents.drop(s.dom.UUID)
	grace, cancel := context.WithTimeout(ctx, confirmWithin)
	defer cancel()
	mark, err := readMarker(ctx, s.host, s.dom)
	for err == nil && s.isSending && waited(grace, migrationPoll) {
		mark, err = readMarker(ctx, s.host, s.dom)
	}
	if err == nil && mark.ID != vm {
		return foreign()
	}
	if err == nil {
		err = run(ctx, s.host, func(lv *golibvirt.Libvirt) error { return lv.DomainDestroyFlags(s.dom, 0) })
	}
	if err == nil || isCode(err, codeOperationInvalid) { // The latter means that it was off.
		err = run(ctx, s.host, func(lv *golibvirt.Libvirt) error {
			return lv.DomainUndefineFlags(s.dom, undefineAll&^golibvirt.DomainUndefineNvram|keep)
		})
	}
	if err != nil && !isCode(err, codeNoDomain, codeOperationInvalid) { // A transient domain cannot be undefined.
		return err
	}
	if _, exists, err := lookup(ctx, s.host, s.dom.UUID); !exists {
		return err
	}
	return busy.WithCause(fmt.Errorf("host %s has not yet released domain %s", s.host.name, s.dom.Name))
}

// deleteStaleFile deletes a file on host b, unless it is the same file as on host a or another VM uses it.
func (d *Driver) deleteStaleFile(ctx context.Context, dirs *sharedDirs, file string) error {
	isShared, err := dirs.isShared(ctx, file)
	if err != nil || isShared {
		return err
	}
	vol, exists, err := volumeAt(ctx, dirs.b, file)
	if !exists {
		return err
	}
	pool, err := activePoolOf(ctx, dirs.b, file)
	if err != nil {
		return err
	}
	if err := run(ctx, dirs.b, func(lv *golibvirt.Libvirt) error {
		_, err := lv.DomainLookupByName(syncPrefix + vol.Name)
		return err
	}); !isCode(err, codeNoDomain) { // The sync of an interrupted copy would count as another VM.
		return busyWith("domain "+syncPrefix+vol.Name+" still exists", err)
	}
	isUsed, err := d.usedByOthers(ctx, dirs.b, pool, file, dirs.vm, golibvirt.UUID{})
	if err != nil {
		return err
	}
	if isUsed {
		d.log.WarnContext(ctx, "kept a stale file of a migrated VM, because another VM uses it", "host", dirs.b.name, "file", file)
		return nil
	}
	return deleteVolume(ctx, dirs.b, pool.Name, vol)
}

func (d *Driver) deletePartialImage(ctx context.Context, dirs *sharedDirs, file string) error {
	if isShared, err := dirs.isShared(ctx, file); err != nil || isShared {
		return err
	}
	pool, err := activePoolOf(ctx, dirs.b, file)
	if err != nil {
		return err
	}
	release, err := d.turn(ctx, imagesTurn)
	if err != nil {
		return err
	}
	defer release()
	_, err = d.dropPartialImage(ctx, &importTarget{host: dirs.b, pool: pool}, path.Base(file))
	return err
}

func activePoolOf(ctx context.Context, h *host, file string) (golibvirt.StoragePool, error) {
	pool, isActive, err := poolOfFile(ctx, h, file)
	if err == nil && !isActive {
		err = drivers.StorageOffline(orDefault(pool.Name, path.Dir(file)), h.name, errors.New("the pool is inactive or undefined"))
	}
	return pool, err
}

func deleteReservations(ctx context.Context, h *host, f facts) error {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(f.networks))) {
		network, served, err := dhcpOf(ctx, h, name)
		if err != nil && !isCode(err, codeNoNetwork) {
			return err
		}
		for _, r := range reservationsOf(served, f) {
			if err := changeReservation(ctx, h, network, golibvirt.NetworkUpdateCommandDelete, r.MAC, r.IP); err != nil {
				return err
			}
		}
	}
	return nil
}
