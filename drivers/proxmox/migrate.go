package proxmox

import (
	"context"
	"net/http"
	"net/url"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Migrate starts a migration with the VM's local disks. Once the VM is on host, it puts the seed
// back into its drive.
func (d *Driver) Migrate(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, host string) (drivers.Task, error) {
	return d.switching(ctx, tok, ref, func(ctx context.Context, m *machine, s state) (drivers.Task, error) {
		t, isActive, err := d.activeMigration(ctx, m, ref.Host)
		switch {
		case err != nil:
			return drivers.Task{}, surelyNot(err)
		case isActive:
			return promised(t.upid, opTaskMigrate), nil
		case m.node == host:
			if err := d.reloadMigrated(ctx, m, tok.VM); err != nil {
				return drivers.Task{}, err
			}
			return drivers.Finished(drivers.NoteAlreadyThere), d.finishMigration(ctx, m, tok.VM, ref.Host)
		}
		if err := d.checkMigration(ctx, m, host); err != nil {
			return drivers.Task{}, surelyNot(err)
		}
		if err := d.sendSeedAhead(ctx, m, tok.VM, host); err != nil {
			return drivers.Task{}, err
		}
		d.firewalls.forget(m.id)
		params := url.Values{"target": {host}}
		if s.Status == "running" {
			params.Set("online", "1")
			params.Set("with-local-disks", "1")
		}
		return d.task(ctx, http.MethodPost, m.path("migrate"), params, opTaskMigrate)
	})
}

// AbortMigration stops the migration task, which then removes its copies from the target. It
// waits for a task that has already handed the VM over, and for a migration by the HA manager,
// whose request cannot be withdrawn and whose task belongs to root.
func (d *Driver) AbortMigration(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, host string) (drivers.Task, error) {
	m, ctx, end, err := d.begin(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if m == nil {
		return drivers.Finished(drivers.NoteAlreadyAbsent), nil
	}
	t, isActive, err := d.activeMigration(ctx, m, ref.Host)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	if !isActive {
		if err := d.reloadMigrated(ctx, m, tok.VM); err != nil {
			return drivers.Task{}, err
		}
		d.reportAbortedCopies(ctx, m, ref.Host, host)
		return drivers.Finished(drivers.NoteAlreadyAbsent), d.finishMigration(ctx, m, tok.VM, ref.Host, host)
	}
	if t.kind == "qmigrate" && t.node == m.node && t.node != host {
		err := d.api.change(ctx, http.MethodDelete, apiPath("nodes", t.node, "tasks", t.upid), nil, nil)
		if e := classify(err, opChange); e != nil && e.Reason != "forbidden" {
			return drivers.Task{}, e
		}
	}
	return promised(t.upid, opTaskAbortMigration), nil
}

// reloadMigrated reads the VM again after its migration task has ended.
func (d *Driver) reloadMigrated(ctx context.Context, m *machine, vm hcp.VMID) error {
	err := d.reload(ctx, m, vm)
	if isMissing(err, m.id) {
		return busy.WithCause(err) // The task ended just after the VM was found.
	}
	return surelyNot(err)
}

// finishMigration restores the seed wherever the VM is now, and removes it from the other nodes.
// A lock that outlived its task is left to an operator, because a second QEMU process may remain.
func (d *Driver) finishMigration(ctx context.Context, m *machine, vm hcp.VMID, others ...string) error {
	if m.conf["lock"] == "migrate" {
		return m.busy()
	}
	if err := d.reinsertSeed(ctx, m, vm); err != nil {
		return err
	}
	return d.removeSeedCopies(ctx, m, others)
}
