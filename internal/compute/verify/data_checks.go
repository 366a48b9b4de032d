package verify

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const snapshotName = "verify"

// retire marks the VM as the source of a move, and back. The comparison that follows every check reads its disks.
func (l *lab) retire(ctx context.Context) error {
	m := l.main
	reader, _ := drivers.As[drivers.DiskReader](l.Driver)
	for _, isRetired := range []bool{true, false} {
		err := l.until(ctx, m.id, drivers.NoteAlreadyThere, func(tok drivers.Token) (drivers.Task, error) {
			return reader.SetRetired(ctx, tok, m.ref, isRetired)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (l *lab) detachAndAttach(ctx context.Context) error {
	return l.detached(ctx, func() error { return l.compareDisks(ctx, l.main) })
}

// detached calls use while the main VM's volume is detached.
func (l *lab) detached(ctx context.Context, use func() error) error {
	return inOrder(
		func() error { return l.setAttached(ctx, l.main, false) },
		use,
		func() error { return l.setAttached(ctx, l.main, true) },
	)
}

// withSnapshot takes a snapshot of the main VM, calls use and deletes the snapshot.
func (l *lab) withSnapshot(ctx context.Context, use func() error) error {
	m := l.main
	s, _ := drivers.As[drivers.Snapshotter](l.Driver)
	take := func(tok drivers.Token) (drivers.Task, error) {
		return s.TakeSnapshot(ctx, tok, m.ref, snapshotName, false)
	}
	remove := func(tok drivers.Token) (drivers.Task, error) { return s.DeleteSnapshot(ctx, tok, m.ref, snapshotName) }
	return inOrder(
		func() error { return l.until(ctx, m.id, drivers.NoteAlreadyThere, take) },
		use,
		func() error { return l.until(ctx, m.id, drivers.NoteAlreadyAbsent, remove) },
		func() error { return l.expectPower(ctx, m, hcp.PowerStopped) },
	)
}

// revert first gives the VM more memory, whose loss shows that the revert has happened.
func (l *lab) revert(ctx context.Context) error {
	m := l.main
	s, _ := drivers.As[drivers.Snapshotter](l.Driver)
	revert := func(tok drivers.Token) (drivers.Task, error) { return s.RevertSnapshot(ctx, tok, m.ref, snapshotName) }
	hasMemory := func(mib int) error {
		isSo := func(o drivers.Observation) bool { return o.Power == hcp.PowerStopped && o.MemoryMiB == mib }
		return l.expect(ctx, m, fmt.Sprintf("stopped with %d MiB", mib), isSo)
	}
	if resizer, has := capable[drivers.Resizer](l, hcp.CapResize); has {
		more := 2 * m.spec.MemoryMiB
		resize := func(tok drivers.Token) (drivers.Task, error) {
			return resizer.Resize(ctx, tok, m.ref, m.spec.VCPUs, more)
		}
		if err := inOrder(func() error { return l.do(ctx, m.id, resize) }, func() error { return hasMemory(more) }); err != nil {
			return err
		}
	}
	return inOrder(
		func() error { return l.do(ctx, m.id, revert) },
		func() error { return hasMemory(m.spec.MemoryMiB) },
	)
}

func (l *lab) snapshot(ctx context.Context) error {
	return l.withSnapshot(ctx, func() error { return l.revert(ctx) })
}

// revertSparing detaches the volume after a snapshot. A revert must leave it so.
func (l *lab) revertSparing(ctx context.Context) error {
	m := l.main
	spared := drivers.VolumeRecord{Name: m.volume.name, Storage: m.volume.storage, IsSpared: true}
	err := l.withSnapshot(ctx, func() error {
		return inOrder(
			func() error { return l.setAttached(ctx, m, false) },
			func() error { return l.revert(drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{spared})) },
			func() error { return l.expectVolume(ctx, m, false, 1) },
		)
	})
	if err != nil {
		return err
	}
	return l.setAttached(ctx, m, true)
}

// exportLive reads the disks of the running VM, as a backup does.
func (l *lab) exportLive(ctx context.Context) error {
	m := l.main
	reader, _ := drivers.As[drivers.LiveReader](l.Driver)
	export := drivers.Export{Name: "verify_export", Volumes: slices.Sorted(maps.Keys(m.patterns))}
	begin := func(tok drivers.Token) (drivers.Task, error) {
		task, err := reader.BeginExport(ctx, tok, m.ref, export)
		if hcp.IsCode(err, hcp.CodeConflict) && hcp.AsError(err).Reason == "not_stopped" && len(export.Volumes) > 1 {
			export.Volumes, l.note = export.Volumes[:1], "the volumes of a running VM cannot be read here"
			return drivers.Finished(""), nil
		}
		return task.Task, err
	}
	return l.running(ctx, m, func() error {
		if err := l.until(ctx, m.id, drivers.NoteAlreadyThere, begin); err != nil {
			return err
		}
		for _, name := range export.Volumes {
			err := l.compare(ctx, diskName(name), m.patterns[name], func(ctx context.Context, receive func(drivers.DiskLayer) error) error {
				return reader.ReadExport(ctx, l.token(m.id), m.ref, export, name, receive)
			})
			if err != nil {
				return err
			}
		}
		return l.until(ctx, m.id, drivers.NoteAlreadyAbsent, func(tok drivers.Token) (drivers.Task, error) {
			return reader.EndExport(ctx, tok, m.ref, export)
		})
	})
}

// withSecond creates the second VM, calls use and deletes the VM.
func (l *lab) withSecond(ctx context.Context, change func(*drivers.Spec), use func(context.Context) error) error {
	m, spec := l.second, l.specOf(l.second)
	change(&spec)
	return inOrder(
		func() error { return l.create(ctx, m, spec) },
		func() error { return use(l.about(ctx, m)) },
		func() error {
			_, err := l.removeMachine(ctx, m)
			return err
		},
	)
}

func (l *lab) cloneBootDisk(ctx context.Context) error {
	return l.clone(ctx, drivers.BootDisk, drivers.BootDisk)
}

func (l *lab) cloneVolume(ctx context.Context) error {
	if err := l.clone(ctx, l.main.volume.name, l.second.volume.name); err != nil {
		return err
	}
	return l.removeVolume(ctx, l.second.volume)
}

func (l *lab) clone(ctx context.Context, from, to string) error {
	m, source := l.second, drivers.DiskSource{VM: l.main.id, Ref: l.main.ref, Volume: drivers.BootDisk}
	cloner, _ := drivers.As[drivers.DiskCloner](l.Driver)
	beside := func(spec *drivers.Spec) { spec.Host, spec.CloneOf = source.Ref.Host, new(source) }
	return l.withSecond(ctx, beside, func(ctx context.Context) error {
		if to != drivers.BootDisk {
			if err := l.addVolume(ctx, m); err != nil {
				return err
			}
		}
		source.Volume = from
		err := l.until(ctx, m.id, drivers.NoteAlreadyThere, func(tok drivers.Token) (drivers.Task, error) {
			return cloner.CloneDisk(l.about(ctx, m), tok, m.ref, to, source)
		})
		if p, has := l.main.patterns[from]; has {
			m.patterns[to] = p
		}
		if err != nil {
			return err
		}
		return l.compareDisks(ctx, m)
	})
}

// migrate takes the stopped VM to another host, and the running VM back.
func (l *lab) migrate(ctx context.Context) error {
	m, home := l.main, l.main.ref.Host
	migrator, _ := drivers.As[drivers.Migrator](l.Driver)
	to := func(host string) error {
		from, recorded := m.ref, l.about(ctx, m)
		m.volume.storage = "" // Until the volume is seen again, a cleanup must look for it on both hosts.
		err := l.until(ctx, m.id, drivers.NoteAlreadyThere, func(tok drivers.Token) (drivers.Task, error) {
			return migrator.Migrate(recorded, tok, from, host)
		})
		if err == nil {
			err = l.expect(ctx, m, "on host "+host, func(o drivers.Observation) bool { return o.Ref.Host == host })
		}
		if err == nil && l.has(hcp.CapDisks) {
			err = l.expectVolume(ctx, m, true, 1)
		}
		if err != nil {
			return fmt.Errorf("to host %s: %w", host, err)
		}
		return nil
	}
	refusal := error(skipped("no other host takes VMs"))
	for _, host := range l.otherHosts() {
		err := migrator.CheckMigration(ctx, m.id, m.ref, host)
		if err != nil && hcp.AsError(err).Reason == drivers.ReasonCannotMigrate {
			refusal = skipped(describe(err))
			continue
		} else if err != nil {
			return err
		}
		return inOrder(
			func() error { return to(host) },
			func() error { return l.compareDisks(ctx, m) },
			func() error { return l.running(ctx, m, func() error { return to(home) }) },
		)
	}
	return refusal
}

// otherHosts returns the hosts that take VMs, except that of the main VM.
func (l *lab) otherHosts() (names []string) {
	for _, h := range l.info.Hosts {
		if h.Reachable && !h.Maintenance && h.Name != l.main.ref.Host && !slices.Contains(l.Cordoned, h.Name) {
			names = append(names, h.Name)
		}
	}
	return names
}

// resize doubles the sizes of the main VM, so it is the last check.
func (l *lab) resize(ctx context.Context) error {
	m := l.main
	resizer, _ := drivers.As[drivers.Resizer](l.Driver)
	memory := 2 * m.spec.MemoryMiB
	resize := func(tok drivers.Token) (drivers.Task, error) {
		return resizer.Resize(ctx, tok, m.ref, m.spec.VCPUs, memory)
	}
	growDisk := func(tok drivers.Token) (drivers.Task, error) { return resizer.GrowDisk(ctx, tok, m.ref, 2) }
	growVolume := func(tok drivers.Token) (drivers.Task, error) {
		return l.disks().GrowVolume(ctx, tok, m.ref, m.volume.name, 2)
	}
	isLarger := func(o drivers.Observation) bool { return o.MemoryMiB == memory && o.DiskGiB >= 2 }
	err := inOrder(
		func() error { return l.do(ctx, m.id, resize) },
		func() error { return l.do(ctx, m.id, growDisk) },
		func() error { return l.expect(ctx, m, "larger", isLarger) },
	)
	if err != nil || !l.has(hcp.CapDisks) {
		return err
	}
	return inOrder(
		func() error { return l.do(ctx, m.id, growVolume) },
		func() error { return l.expectVolume(ctx, m, true, 2) },
	)
}
