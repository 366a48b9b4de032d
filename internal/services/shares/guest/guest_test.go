//go:build linux

package guest

import (
	"context"
	"io"
	"net"
	"net/netip"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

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
