package drivertest

import (
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// withoutPermit: a process that was frozen after its check finds its lease over
// when it goes on; what it was about to send must stay unsent.
func (s *suite) withoutPermit() {
	asked := 0
	ctx := drivers.WithPermit(s.Context(), func() error {
		asked++
		return hcp.Errorf(hcp.CodeUnavailable, "no_lease", "the lease is over")
	})
	v := s.prepared()
	_, err := s.d.Create(ctx, s.tok(v.id, "create"), v.ref, v.spec)
	s.refuse(err, hcp.CodeUnavailable, "no_lease", "create without a permit")
	s.absent(v)
	r := s.running()
	_, err = s.d.Stop(ctx, s.tok(r.id, "stop"), r.ref, hcp.StopForce)
	s.refuse(err, hcp.CodeUnavailable, "no_lease", "stop without a permit")
	s.power(r, hcp.PowerRunning)
	s.stop(r)
	_, err = s.d.Start(ctx, s.tok(r.id, "start"), r.ref)
	s.refuse(err, hcp.CodeUnavailable, "no_lease", "start without a permit")
	s.power(r, hcp.PowerStopped)
	_, err = s.d.Delete(ctx, s.tok(r.id, "delete"), r.ref)
	s.refuse(err, hcp.CodeUnavailable, "no_lease", "delete without a permit")
	s.get(r)
	if asked < 4 {
		s.Errorf("the permit was asked for %d times", asked)
	}
}
