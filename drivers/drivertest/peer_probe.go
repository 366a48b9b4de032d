package drivertest

import (
	"errors"
	"sync/atomic"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// peerProbe does what a node does to find out whether it could take a cluster over: it opens a
// driver, probes and closes it, while the owner's driver stays in use.
func (s *suite) peerProbe() {
	s.need(s.Hooks.Changes != nil && s.Hooks.Sessions != nil, "hooks Changes and Sessions")
	v := s.running()
	changes, sessions := s.Hooks.Changes(s.T), s.Hooks.Sessions(s.T)
	var attempts atomic.Int32
	ctx := drivers.WithPermit(s.Context(), func() error {
		attempts.Add(1)
		return errors.New("this node does not own the cluster")
	})
	for range 3 {
		d := s.open()
		_, err := d.Probe(ctx)
		s.must(err, "probe")
		s.must(d.Close(), "close")
	}
	if made := s.Hooks.Changes(s.T) - changes; made > 0 || attempts.Load() > 0 {
		s.Errorf("the probes made %d changes and asked %d times for a permit", made, attempts.Load())
	}
	if !s.eventually(s.Wait, func() bool { return s.Hooks.Sessions(s.T) <= sessions }) {
		s.Errorf("%d sessions are open after the probes, %d were before", s.Hooks.Sessions(s.T), sessions)
	}
	s.get(v)
}

// unreachableProbe checks the error that starts a takeover. With any other result, the owner
// keeps a cluster that it cannot reach.
func (s *suite) unreachableProbe() {
	s.need(s.Hooks.Down != nil && s.Hooks.Up != nil, "hooks Down and Up")
	_, err := s.d.Probe(s.Context())
	s.must(err, "probe")
	fresh := s.open()
	s.Hooks.Down(s.T)
	s.Cleanup(func() { s.Hooks.Up(s.T) })
	for _, d := range []drivers.Driver{s.d, s.d, fresh} {
		if _, err := d.Probe(s.Context()); !hcp.IsCode(err, hcp.CodeProviderTimeout) {
			s.refuse(err, hcp.CodeProviderUnavailable, "unreachable", "probe of an unreachable provider")
		}
	}
}
