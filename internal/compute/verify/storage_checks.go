package verify

import (
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/volumemigration"
)

// inOtherPool returns the first of the storage classes' pools that check accepts.
func (l *lab) inOtherPool(check func(pool string) error) (string, error) {
	refusal := error(skipped("it needs a storage class with another pool than that of the VM"))
	for _, pool := range l.ClassPools {
		switch err := check(pool); {
		case err == nil:
			return pool, nil
		case hcp.AsError(err).Reason == drivers.ReasonCannotMigrate:
			refusal = skipped(describe(err))
		case hcp.AsError(err).Reason != "already_in_state":
			return "", fmt.Errorf("pool %s: %w", pool, err)
		}
	}
	return "", refusal
}

// migrateDisk leaves the boot disk of the running VM in another pool.
func (l *lab) migrateDisk(ctx context.Context) error {
	m := l.main
	migrator, _ := drivers.As[drivers.DiskMigrator](l.Driver)
	pool, err := l.inOtherPool(func(pool string) error { return migrator.CheckDiskMigration(ctx, m.id, m.ref, pool) })
	if err != nil {
		return err
	}
	return l.running(ctx, m, func() error {
		return l.until(ctx, m.id, drivers.NoteAlreadyThere, func(tok drivers.Token) (drivers.Task, error) {
			return migrator.MigrateDisks(ctx, tok, m.ref, pool)
		})
	})
}

// migrateVolume leaves the VM's volume in another pool.
func (l *lab) migrateVolume(ctx context.Context) error {
	m := l.main
	d, _ := drivers.As[volumemigration.Driver](l.Driver)
	source := hcp.StoredVolume{Name: m.volume.name, Home: m.volume.home, Storage: m.volume.storage}
	var v hcp.StoredVolume
	_, err := l.inOtherPool(func(pool string) (err error) {
		v, err = volumemigration.Plan(ctx, d, source, drivers.VolumePlacement{Pool: pool, Near: m.ref})
		if err == nil && v.Leftover == "" {
			return drivers.AlreadyInPool()
		}
		return err
	})
	if err != nil {
		return err
	}
	moved := hcp.StoredVolume{Name: v.Name, Home: v.Home, Storage: v.Leftover, Leftover: v.Storage}
	copyIt := func(tok drivers.Token) (drivers.Task, error) { return volumemigration.Copy(ctx, d, tok, v) }
	remove := func(tok drivers.Token) (drivers.Task, error) {
		return volumemigration.RemoveLeftover(ctx, d, tok, moved)
	}
	return l.detached(ctx, func() error {
		m.volume.storage = "" // A cleanup must look for it in both storages.
		err := inOrder(
			func() error { return l.until(ctx, v.Home, drivers.NoteAlreadyThere, copyIt) },
			func() error { return l.until(ctx, v.Home, drivers.NoteAlreadyAbsent, remove) },
		)
		if err == nil {
			m.volume.storage = moved.Storage
		}
		return err
	})
}

// setHA turns high availability on for the stopped VM, and off again.
func (l *lab) setHA(ctx context.Context) error {
	m := l.main
	setter, _ := drivers.As[drivers.HASetter](l.Driver)
	for _, isOn := range []bool{true, false} {
		err := l.until(ctx, m.id, drivers.NoteAlreadyThere, func(tok drivers.Token) (drivers.Task, error) {
			return setter.SetHA(ctx, tok, m.ref, isOn)
		})
		if err != nil && hcp.AsError(err).Reason == "cannot_protect" {
			return skipped(describe(err))
		}
		if err != nil {
			return err
		}
		isSo := func(o drivers.Observation) bool { return o.HAManaged == isOn && o.Power == hcp.PowerStopped }
		if err := l.expect(ctx, m, fmt.Sprintf("stopped and under HA (%t)", isOn), isSo); err != nil {
			return err
		}
	}
	return nil
}
