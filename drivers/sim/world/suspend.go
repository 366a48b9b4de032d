package world

import "github.com/lotuscloud/hcp/drivers/sim/simapi"

// hold is pause, suspend and resume.
type hold struct {
	op simapi.Op
	simapi.Target
}

func (h *hold) target() simapi.Target { return h.Target }
func (h *hold) adopt(string)          {}
func (h *hold) abort(*World)          {}

// after is the power that the request is to bring about.
func (h *hold) after() string {
	switch h.op {
	case simapi.OpPause:
		return simapi.Paused
	case simapi.OpSuspend:
		return simapi.Suspended
	}
	return simapi.Running
}

func (h *hold) begin(w *World) *simapi.Error {
	m, err := w.ready(h.Target)
	switch {
	case err != nil:
		return err
	case m.Power == h.after():
		return simapi.Errorf(simapi.CodeAlreadySo, "VM %s is %s", m.ID, m.Power)
	case h.op == simapi.OpResume && m.Power == simapi.Stopped:
		return simapi.Errorf(simapi.CodeNotSuspended, "VM %s is stopped", m.ID)
	case h.op != simapi.OpResume && m.Power != simapi.Running:
		return simapi.Errorf(simapi.CodeNotRunning, "VM %s is %s", m.ID, m.Power)
	case h.op == simapi.OpSuspend, m.Power == simapi.Suspended:
		return w.checkKeys(m, h.Target)
	}
	return nil
}

func (h *hold) effect(w *World) *simapi.Error {
	if err := h.begin(w); err != nil {
		return err
	}
	m := w.machines[h.ID]
	w.setPower(m, h.after())
	m.IOError = false
	w.touch(m.ID)
	return nil
}
