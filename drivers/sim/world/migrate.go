package world

import (
	"cmp"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// migrate relocates a machine. It stays on its source host until the task ends.
type migrate struct {
	simapi.MigrateRequest
	isAborted bool
}

func (g *migrate) target() simapi.Target { return g.Target }
func (g *migrate) adopt(string)          {}
func (g *migrate) abort(*World)          {}

func (g *migrate) begin(w *World) *simapi.Error {
	m, err := w.ready(g.Target)
	if err != nil {
		return err
	}
	switch h := w.host(g.Host); {
	case g.Pool != "" && g.Pool == cmp.Or(m.Pool, simapi.DefaultPool):
		return simapi.Errorf(simapi.CodeAlreadySo, "the disk of VM %s is already in pool %s", m.ID, g.Pool)
	case g.Pool != "" && len(m.Snapshots) > 0:
		return simapi.Errorf(simapi.CodeCannotMigrate, "VM %s has snapshots; delete them first", m.ID)
	case g.Pool != "":
	case h == nil:
		return simapi.Errorf(simapi.CodeCannotMigrate, "there is no host %q", g.Host)
	case m.Host == h.Name:
		return simapi.Errorf(simapi.CodeAlreadySo, "VM %s is already on %s", m.ID, h.Name)
	case m.Power == simapi.Suspended:
		return simapi.Errorf(simapi.CodeCannotMigrate, "VM %s is suspended", m.ID)
	case len(m.GPUs) > 0:
		return simapi.Errorf(simapi.CodeCannotMigrate, "VM %s has a GPU", m.ID)
	case h.Down:
		return simapi.Errorf(simapi.CodeCannotMigrate, "host %s is unreachable", h.Name)
	case h.Maintenance:
		return simapi.Errorf(simapi.CodeCannotMigrate, "host %s is in maintenance mode", h.Name)
	case !fits(h, m.MemoryMiB, m.DiskGiB):
		return simapi.Errorf(simapi.CodeCannotMigrate, "host %s does not have %d MiB of memory and %d GiB of disk free", h.Name, m.MemoryMiB, m.DiskGiB)
	}
	return nil
}

func (g *migrate) effect(w *World) *simapi.Error {
	if g.isAborted {
		return simapi.Errorf(simapi.CodeCannotMigrate, "the migration was aborted")
	}
	if err := g.begin(w); err != nil {
		return err
	}
	m := w.machines[g.ID]
	if g.Pool != "" {
		m.Pool = g.Pool
		w.touch(m.ID)
		return nil
	}
	w.account(m, -1)
	m.Host = g.Host
	w.account(m, 1)
	w.touch(m.ID)
	for console, id := range w.consoles { // A console is a connection to the source host.
		if id == m.ID {
			w.EndConsole(console)
		}
	}
	return nil
}

// CheckMigration returns the error that a migration would get now.
func (w *World) CheckMigration(req simapi.MigrateRequest) (simapi.OK, *simapi.Error) {
	return simapi.OK{}, (&migrate{MigrateRequest: req}).begin(w)
}

// abortMigration fails the machine's migration task at once.
type abortMigration struct{ simapi.Target }

func (a *abortMigration) target() simapi.Target       { return a.Target }
func (a *abortMigration) adopt(string)                {}
func (a *abortMigration) abort(*World)                {}
func (a *abortMigration) effect(*World) *simapi.Error { return nil }

func (a *abortMigration) begin(w *World) *simapi.Error {
	m, err := w.ready(a.Target)
	if err != nil {
		return err
	}
	if m.Lock == nil || m.Lock.Op != simapi.OpMigrate {
		return simapi.Errorf(simapi.CodeAlreadySo, "VM %s is not migrating", m.ID)
	}
	t := w.tasks[m.Lock.Task]
	t.act.(*migrate).isAborted = true
	w.due.remove(t)
	w.end(t)
	return nil
}

// progress is the percentage of its delay that a running migration has used.
func (w *World) progress(t *task) int {
	if t.Op != simapi.OpMigrate || t.Due <= t.Began {
		return 0
	}
	return int(100 * (w.now - t.Began) / (t.Due - t.Began))
}
