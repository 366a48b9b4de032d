package harness

import (
	"context"
	"net"
	"testing"
	"time"
)

// What the tests of faults stand on: machines hear each other, a cut is a silence and no
// refusal, it is mended whole, and a loopback is its machine's own.
func TestNetwork(t *testing.T) {
	n := NewNetwork(t)
	a, b := n.Add("a"), n.Add("b")
	var l, own net.Listener
	n.must(b.In(func() (err error) {
		if l, err = net.Listen("tcp", b.IP+":7000"); err == nil {
			own, err = net.Listen("tcp", "127.0.0.1:7001")
		}
		return err
	}))
	defer l.Close()
	defer own.Close()
	reachesWithin := func(limit time.Duration, from *Machine, address string) error {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		c, err := from.Dial(ctx, "tcp", address)
		if err == nil {
			err = c.Close()
		}
		return err
	}
	reaches := func(from *Machine, address string) error { return reachesWithin(time.Minute, from, address) }
	var here *Machine
	for _, from := range []*Machine{a, b, here} {
		if err := reaches(from, b.IP+":7000"); err != nil {
			t.Fatal(err)
		}
	}
	if err := reaches(b, "127.0.0.1:7001"); err != nil {
		t.Error(err)
	}
	if reaches(a, "127.0.0.1:7001") == nil || reaches(here, "127.0.0.1:7001") == nil {
		t.Error("the loopback of b is reached from outside")
	}
	a.Cut(b)
	if err, ok := reachesWithin(2*time.Second, a, b.IP+":7000").(net.Error); !ok || !err.Timeout() {
		t.Errorf("a cut is no silence: %v", err)
	}
	if err := reaches(here, b.IP+":7000"); err != nil {
		t.Errorf("others are cut as well: %v", err)
	}
	a.Mend(b)
	t.Log(b.Wear())
	if err := reaches(a, b.IP+":7000"); err != nil {
		t.Error(err)
	}
	b.Repair()
	if err := reaches(a, b.IP+":7000"); err != nil {
		t.Error(err)
	}
}
