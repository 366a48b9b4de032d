package cluster

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/text/fastjson"
	"github.com/lotuscloud/hcp/transport"
)

// envelope is a command on its way: how many microseconds its caller still waits,
// then the command as JSON. The time is a duration, because no two nodes' clocks agree.
func envelope(left time.Duration, command []byte) []byte {
	b := make([]byte, 8, 8+len(command))
	binary.BigEndian.PutUint64(b, uint64(max(left.Microseconds(), 0)))
	return append(b, command...)
}

func unwrap(b []byte, now time.Time) (c hcp.Command, err error) {
	if len(b) < 8 {
		return c, hcp.Errorf(hcp.CodeInternal, "malformed_command", "received a truncated command")
	}
	if err := fastjson.Unmarshal(b[8:], &c); err != nil {
		return c, err
	}
	c.Verb, c.DryRun = c.Verb.Untried()
	left := binary.BigEndian.Uint64(b)
	c.Deadline = now.Add(time.Duration(min(left, uint64(time.Hour.Microseconds()))) * time.Microsecond)
	return c, nil
}

// Service answers commands for the clusters that this node owns.
type Service struct {
	members Membership
	clock   clock.Clock
	handle  func(hcp.Command, func(hcp.Answer))
	stops   []func()
	stopped atomic.Bool
}

// Serve starts it; handle must answer exactly once and must not block.
func Serve(bus transport.Bus, members Membership, clk clock.Clock, handle func(hcp.Command, func(hcp.Answer))) (*Service, error) {
	s := &Service{members: members, clock: clk, handle: handle}
	for kind, serve := range map[string]func([]byte, func([]byte)){
		transport.KindCommand: s.Take,
		kindRelay:             relay(bus),
	} {
		stop, err := bus.Serve(transport.SubjectNode(members.Self().Name, kind), serve)
		if err != nil {
			s.Stop()
			return nil, err
		}
		s.stops = append(s.stops, stop)
	}
	return s, nil
}

// Stop takes nothing more: whoever asks is sent on to the next owner.
func (s *Service) Stop() {
	s.stopped.Store(true)
	for _, stop := range s.stops {
		stop()
	}
}

// Take handles one envelope, from the bus or from this node itself (R5): only
// with a lease, with the store in reach, and when the cluster is this node's.
func (s *Service) Take(payload []byte, reply func([]byte)) {
	answer := func(a hcp.Answer) { reply(pack(a)) }
	c, err := unwrap(payload, s.clock.Now())
	judged := func(a hcp.Answer) {
		a.DryRun = c.DryRun
		answer(a)
	}
	switch {
	case err != nil:
		answer(hcp.Answer{Fault: hcp.AsError(err).Wire()})
	case s.stopped.Load():
		answer(moved("this node is shutting down", nil))
	case s.members.MayAct() != nil:
		answer(moved("this node cannot currently process commands", s.members.MayAct()))
	case !IsMine(s.members, c.Cluster):
		answer(moved("another node owns the cluster", nil))
	default:
		s.handle(c, judged)
	}
}

// moved sends the router on: it asks again while its caller waits.
func moved(message string, cause error) hcp.Answer {
	return hcp.Answer{Fault: hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonMoved, "%s", message).WithCause(cause).Wire()}
}
