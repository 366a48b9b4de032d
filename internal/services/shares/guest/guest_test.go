//go:build linux

package guest

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

// stage is a supervisor's clock and its server.
type stage struct {
	clock.Clock
	now       time.Duration
	isRunning bool
	answer    error
}

func (s *stage) Mono() time.Duration                              { return s.now }
func (s *stage) start(context.Context, string, nfs.Backing) error { s.isRunning = true; return nil }
func (s *stage) stop(context.Context) error                       { s.isRunning = false; return nil }
func (s *stage) probe(context.Context) error                      { return s.answer }

func TestTheServerRunsOnlyWhereItFencesNoWorkingOne(t *testing.T) {
	st := &stage{isRunning: true}
	s := &supervisor{clk: st, log: slog.New(slog.DiscardHandler), server: st, relay: newRelay(nil)}
	expect := func(what string, w wish, d time.Duration, want phase) {
		t.Helper()
		for end := st.now + d; st.now < end; st.now += stepEvery {
			s.step(t.Context(), w)
		}
		letsIn := want == serving || want == hanging
		if s.phase() != want || st.isRunning != (letsIn || want == starting) || s.relay.isOpen != letsIn {
			t.Fatalf("%s: phase %d, want %d; running %v, open %v", what, s.phase(), want, st.isRunning, s.relay.isOpen)
		}
	}
	active, alone := wish{isActive: true}, wish{isActive: true, hasLostPeer: true}
	expect("a standby after a restart of the agent", wish{}, time.Second, stopped)
	expect("during a handover", active, time.Second, stopped)
	expect("cut off from the subnet", alone, time.Minute, stopped)

	s.relay.clients[&client{cut: func() {}}] = struct{}{}
	st.answer = context.DeadlineExceeded
	expect("alone with a client", alone, time.Second, starting)
	st.answer = nil
	expect("once the export answers", alone, time.Second, serving)
	st.answer = context.DeadlineExceeded
	expect("during a short outage of Ceph", active, giveUpAfter/2, hanging)
	expect("during a long one", active, giveUpAfter/2+time.Second, resting)
	st.answer = nil
	expect("after its rest", active, restFor+time.Second, serving)
	st.answer = errExport
	expect("once it is fenced", active, probeEvery+time.Second, resting)
}

func TestAChangeOfTheRulesCutsOnlyTheClientsThatItConcerns(t *testing.T) {
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	// The server answers each byte with the last one of the address that Ganesha would see.
	r := newRelay(func(_ context.Context, a nfs.Access) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			for _, err := far.Read([]byte{0}); err == nil; _, err = far.Read([]byte{0}) {
				_, _ = far.Write(sourceOf(a).AsSlice()[3:])
			}
		}()
		return near, nil
	})
	connect := func(from byte) net.Conn {
		conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, from)}}).Dial("tcp4", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		if accepted, err := listener.Accept(); err == nil {
			go r.carry(accepted)
		}
		return conn
	}
	expect := func(what string, conn net.Conn, want byte) {
		t.Helper()
		got := []byte{0}
		_, _ = conn.Write(got) // The read fails too.
		if _, err := io.ReadFull(conn, got); got[0] != want {
			t.Fatalf("%s: got %d, want %d: %v", what, got[0], want, err)
		}
	}
	rule := func(cidr string, a nfs.Access) nfs.Rule {
		return nfs.Rule{CIDR: netip.MustParsePrefix(cidr), Access: a}
	}

	r.enforce(nfs.Rules{rule("127.0.0.0/29", nfs.Access{})})
	r.open()
	kept, narrowed, revoked := connect(2), connect(3), connect(4)
	for _, conn := range []net.Conn{kept, narrowed, revoked} {
		expect("a client within the rules", conn, 1)
	}
	expect("a client outside the rules", connect(9), 0)

	r.enforce(nfs.Rules{rule("127.0.0.0/30", nfs.Access{}), rule("127.0.0.3/32", nfs.Access{IsReadOnly: true})})
	expect("the client that keeps its access", kept, 1)
	expect("the revoked client", revoked, 0)
	expect("the narrowed client", narrowed, 0)
	expect("its next connection", connect(3), 3)
}
