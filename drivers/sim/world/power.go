package world

import (
	"cmp"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// power is power_on, power_off, shutdown (the guest is asked, and obeys) and
// reset. As on real hypervisors a second power_on is refused, not ignored.
type power struct {
	op simapi.Op
	simapi.Target
}

func (p *power) target() simapi.Target { return p.Target }
func (p *power) adopt(string)          {}
func (p *power) abort(*World)          {}

func (p *power) begin(w *World) *simapi.Error {
	m, err := w.ready(p.Target)
	if err != nil {
		return err
	}
	switch running, off := m.Power == simapi.Running, m.Power == simapi.Stopped; {
	case p.op == simapi.OpPowerOn && m.Retired:
		return simapi.Errorf(simapi.CodeRetired, "VM %s is retired", m.ID)
	case p.op == simapi.OpPowerOn && running:
		return simapi.Errorf(simapi.CodeAlreadyRunning, "VM %s is running", m.ID)
	case (p.op == simapi.OpPowerOff || p.op == simapi.OpShutdown) && off:
		return simapi.Errorf(simapi.CodeAlreadyStopped, "VM %s is stopped", m.ID)
	case (p.op == simapi.OpReset || p.op == simapi.OpShutdown) && !running:
		return simapi.Errorf(simapi.CodeNotRunning, "VM %s is %s", m.ID, m.Power)
	case p.op == simapi.OpReset:
		return nil
	case p.op == simapi.OpPowerOn:
		return cmp.Or(w.checkGPUs(m), w.checkKeys(m, p.Target))
	}
	return w.checkKeys(m, p.Target)
}

func (p *power) effect(w *World) *simapi.Error {
	if err := p.begin(w); err != nil {
		return err
	}
	m := w.machines[p.ID]
	switch {
	case p.op == simapi.OpPowerOff || p.op == simapi.OpShutdown:
		w.halt(m)
	case m.Power == simapi.Paused || m.Power == simapi.Suspended: // it runs on from where it was
		w.setPower(m, simapi.Running)
		m.IOError = false
		w.touch(m.ID)
	default:
		w.boot(m)
	}
	return nil
}

// boot starts the guest; its address shows after the boot delay and stays the same for life.
func (w *World) boot(m *machine) {
	if m.IP == "" {
		m.IP = w.nextIP()
		w.touchFlag(&w.changed.seq)
	}
	w.beginRun(m)
	m.AddressAt = w.now + int64(w.settings.BootMS)
	m.IOError, m.StoppedByHost = false, false
	m.Boots++
	w.touch(m.ID)
}

func (w *World) halt(m *machine) {
	m.Power, m.AddressAt, m.IOError, m.StoppedByHost = simapi.Stopped, 0, false, false
	for c, id := range w.consoles {
		if id == m.ID {
			delete(w.consoles, c)
			w.touchFlag(&w.changed.consoles)
		}
	}
	w.touch(m.ID)
}
