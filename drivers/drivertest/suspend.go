package drivertest

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func (s *suite) pause() {
	p := can[drivers.Pauser](s, hcp.CapPause)
	v := s.running()
	task, err := p.Pause(s.Context(), s.tok(v.id, "pause"), v.ref)
	s.done(s.d, task, err, "pause")
	s.power(v, hcp.PowerPaused)
	task, err = p.Pause(s.Context(), s.tok(v.id, "pause"), v.ref)
	s.noted(task, err, drivers.NoteAlreadyPaused, "pause of a paused machine")
	s.resumed(v, p.Resume)
	s.stop(v)
	_, err = p.Pause(s.Context(), s.tok(v.id, "pause"), v.ref)
	s.refuse(err, hcp.CodeConflict, "not_running", "pause of a machine that is off")
}

func (s *suite) suspend() {
	p := can[drivers.Suspender](s, hcp.CapSuspend)
	v := s.running()
	task, err := p.Suspend(s.Context(), s.tok(v.id, "suspend"), v.ref)
	s.done(s.d, task, err, "suspend")
	if o := s.power(v, hcp.PowerSuspended); o.Locked {
		s.Error("a suspended machine is shown as one that the provider is at work on")
	}
	task, err = p.Suspend(s.Context(), s.tok(v.id, "suspend"), v.ref)
	s.noted(task, err, drivers.NoteAlreadySuspended, "suspend of a suspended machine")
	s.resumed(v, p.Resume)

	// Who never resumes it must be rid of it all the same.
	task, err = p.Suspend(s.Context(), s.tok(v.id, "suspend"), v.ref)
	s.done(s.d, task, err, "suspend again")
	s.power(v, hcp.PowerSuspended)
	if !s.eventually(s.Wait, func() bool {
		if task, err = s.d.Stop(s.Context(), s.tok(v.id, "stop"), v.ref, hcp.StopForce); err == nil {
			err = s.wait(s.Context(), s.d, task)
		}
		o, gerr := s.d.Get(s.Context(), v.ref)
		return gerr == nil && o.Power == hcp.PowerStopped
	}) {
		s.Fatalf("a suspended machine cannot be stopped: %v", err)
	}
	_, err = p.Suspend(s.Context(), s.tok(v.id, "suspend"), v.ref)
	s.refuse(err, hcp.CodeConflict, "not_running", "suspend of a machine that is off")
}

// resumed lets a machine run on, twice, and shows that resume starts nothing.
func (s *suite) resumed(v vm, resume func(context.Context, drivers.Token, hcp.ProviderRef) (drivers.Task, error)) {
	s.Helper()
	task, err := resume(s.Context(), s.tok(v.id, "resume"), v.ref)
	s.done(s.d, task, err, "resume")
	s.power(v, hcp.PowerRunning)
	task, err = resume(s.Context(), s.tok(v.id, "resume"), v.ref)
	s.noted(task, err, drivers.NoteAlreadyRunning, "resume of a running machine")
	off := s.created()
	_, err = resume(s.Context(), s.tok(off.id, "resume"), off.ref)
	s.refuse(err, hcp.CodeConflict, "not_suspended", "resume of a machine that is off")
	s.power(off, hcp.PowerStopped)
}
