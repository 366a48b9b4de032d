package proxmox_test

import (
	"crypto/des"
	"encoding/binary"
	"io"
	"math/bits"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
)

// running is a machine that is on.
func (l *lab) running() (drivers.Spec, hcp.ProviderRef) {
	l.Helper()
	spec, ref := l.made()
	task, err := l.Start(l.Context(), tok(spec.VM), ref)
	ok(l, l.over(l.Driver, task, err))
	return spec, ref
}

// vncAnswer encrypts the challenge with the password: DES, whose key VNC reads with
// the bits of each byte the other way round.
func vncAnswer(t testing.TB, password string, challenge []byte) []byte {
	t.Helper()
	key := make([]byte, 8)
	copy(key, password)
	for i := range key {
		key[i] = bits.Reverse8(key[i])
	}
	block, err := des.NewCipher(key)
	ok(t, err)
	out := make([]byte, 16)
	block.Encrypt(out, challenge)
	block.Encrypt(out[8:], challenge[8:])
	return out
}

func TestAViewerGetsThroughToTheScreen(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.running()
	con, err := l.OpenConsole(t.Context(), spec.VM, ref, hcp.ConsoleVNC)
	ok(t, err)
	defer con.Close()
	hear := func(n int) []byte {
		t.Helper()
		b := make([]byte, n)
		_, err := io.ReadFull(con, b)
		ok(t, err)
		return b
	}
	say := func(b []byte) {
		t.Helper()
		_, err := con.Write(b)
		ok(t, err)
	}
	if v := string(hear(12)); v != "RFB 003.008\n" {
		t.Fatalf("the screen greets with %q", v)
	}
	say([]byte("RFB 003.008\n"))
	if types := hear(2); types[0] != 1 || types[1] != 2 {
		t.Fatalf("the security types are %v, want one: 2, the password", types)
	}
	say([]byte{2})
	say(vncAnswer(t, con.Password, hear(16)))
	if result := binary.BigEndian.Uint32(hear(4)); result != 0 {
		t.Fatalf("the password is refused with %d", result)
	}
	say([]byte{1}) // others may watch, too
	if size := hear(4); binary.BigEndian.Uint16(size) == 0 {
		t.Errorf("the screen is %v wide and high", size)
	}
}

// P22: the serial console was refused, although Proxmox VE 9.1 opens it for API tokens.
func TestASerialConsoleCarriesInputAndOutput(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.running()
	if info, err := l.Probe(t.Context()); err != nil || !info.Capabilities.Has(hcp.CapSerialConsole) {
		t.Fatalf("the probe offers no serial console: %+v (%v)", info.Capabilities[hcp.CapSerialConsole], err)
	}
	console, err := l.OpenConsole(t.Context(), spec.VM, ref, hcp.ConsoleSerial)
	ok(t, err)
	defer console.Close()
	const typed = "echo 0:1:é\n"
	_, err = io.WriteString(console, typed)
	ok(t, err)
	echoed := make([]byte, len(typed))
	if _, err := io.ReadFull(console, echoed); err != nil || string(echoed) != typed {
		t.Errorf("the guest echoed %q (%v), want %q", echoed, err, typed)
	}
}

func TestAConsoleEndsWithTheDriverAndWithTheMachine(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.running()
	end := func(what string, d drivers.ConsoleOpener, f func()) {
		t.Helper()
		con, err := d.OpenConsole(t.Context(), spec.VM, ref, hcp.ConsoleVNC)
		ok(t, err)
		defer con.Close()
		_, err = io.ReadFull(con, make([]byte, 12))
		ok(t, err)
		ended := make(chan struct{})
		go func() { _, _ = io.Copy(io.Discard, con); close(ended) }()
		f()
		late := time.NewTimer(20 * time.Second)
		defer late.Stop()
		select {
		case <-ended:
		case <-late.C:
			t.Errorf("the console goes on after %s", what)
		}
	}
	second := l.open(nil)
	end("the driver was closed", second, func() { ok(t, second.Close()) })
	end("the machine was stopped", l.Driver, func() {
		task, err := l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopForce)
		ok(t, l.over(l.Driver, task, err))
	})
}
