package libvirt_test

import (
	"crypto/des"
	"fmt"
	"io"
	"math/bits"
	"os/exec"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt"
	"github.com/lotuscloud/hcp/transport/spice/spicetest"
)

// Through SSH nobody hands a connection over: the screen's server is reached by its
// port, and asks for a password that the driver has just given it.
func TestScreenOverSSHAsksForThePasswordOfTheSession(t *testing.T) {
	one, _ := hosts(t)
	l := newLab(t, time.Minute, one)
	s := l.spec(hcp.FirmwareBIOS)
	ref := l.create(s)
	l.start(s, ref)
	endpoint, creds := libvirt.SSHTo(t, one.socket(), one.port)
	d, err := libvirt.Open(t.Context(), drivers.Config{Endpoint: endpoint + "&name=" + one.name, Credentials: creds, CallTimeout: time.Minute})
	l.must(err, "open the driver")
	defer d.Close()
	var words []string
	for range 2 { // the second viewer must not lock the first one out
		con, err := d.(drivers.ConsoleOpener).OpenConsole(t.Context(), s.VM, ref, hcp.ConsoleVNC)
		l.must(err, "open a screen")
		defer con.Close()
		words = append(words, con.Password)
		if len(words) == 2 {
			if result := signIn(t, con, words[0]); result != 0 {
				t.Errorf("the password of the first viewer is refused with %d", result)
			}
		} else if result := signIn(t, con, "expired!"); result == 0 {
			t.Error("any password will do")
		}
	}
}

// A SPICE viewer opens several connections, which the machine takes for one session: by
// libvirtd's hand, and through SSH to the socket.
func TestSPICEIsReachedByEveryWay(t *testing.T) {
	one, _ := hosts(t)
	l := newLab(t, time.Minute, one)
	s := l.spec(hcp.FirmwareBIOS)
	ref := l.create(s)
	l.start(s, ref)
	endpoint, creds := libvirt.SSHTo(t, one.socket(), one.port)
	far, err := libvirt.Open(t.Context(), drivers.Config{Endpoint: endpoint + "&name=" + one.name, Credentials: creds, CallTimeout: time.Minute})
	l.must(err, "open the driver")
	defer far.Close()
	for name, d := range map[string]drivers.Driver{"by hand": l.Driver, "through SSH": far} {
		enter := func(channel byte, session uint32) drivers.Console {
			con, err := d.(drivers.ConsoleOpener).OpenConsole(t.Context(), s.VM, ref, hcp.ConsoleSPICE)
			l.must(err, name+": open a connection")
			t.Cleanup(func() { _ = con.Close() })
			l.must(spicetest.Enter(con, channel, session, ""), name+": greet")
			return con
		}
		session, err := spicetest.Session(enter(spicetest.Main, 0))
		l.must(err, name+": hear the session")
		enter(spicetest.Inputs, session)
	}
}

// A machine that was made before its host had SPICE says so, and what to do.
func TestAMachineWithoutSPICESaysHowToGetIt(t *testing.T) {
	one, _ := hosts(t)
	l := newLab(t, time.Minute, one)
	s := l.spec(hcp.FirmwareBIOS)
	ref := l.create(s)
	one.sh(t, "sh", "-c", "virsh dumpxml --inactive --security-info "+ref.ID+
		" | sed \"/<graphics type='spice'/,/<\\/graphics>/d; /<channel type='spicevmc'/,/<\\/channel>/d; /<audio/d\" >/var/lib/libvirt/old.xml && virsh define /var/lib/libvirt/old.xml")
	l.start(s, ref)
	_, err := l.Driver.(drivers.ConsoleOpener).OpenConsole(t.Context(), s.VM, ref, hcp.ConsoleSPICE)
	if e := hcp.AsError(err); err == nil || e.Code != hcp.CodeFeatureNotSupported || e.Reason != "console_type" || e.Hint == "" {
		t.Errorf("it answers %v", err)
	}
}

// Of two people at one serial console each saw half of what the guest said.
func TestASerialConsoleHasOneSession(t *testing.T) {
	one, _ := hosts(t)
	l := newLab(t, time.Minute, one)
	s := l.spec(hcp.FirmwareBIOS)
	ref := l.create(s)
	l.start(s, ref)
	open := func() (drivers.Console, error) {
		return l.Driver.(drivers.ConsoleOpener).OpenConsole(t.Context(), s.VM, ref, hcp.ConsoleSerial)
	}
	first, err := open()
	l.must(err, "open the serial console")
	defer first.Close()
	if _, err := open(); err == nil || hcp.AsError(err).Reason != "console_in_use" {
		t.Errorf("a second one at the serial console gets %v", err)
	}
}

// port is a connection to the loopback of the host, which has a network of its own.
func (p peer) port(n int) (io.ReadWriteCloser, error) {
	bridge := fmt.Sprintf("exec 3<>/dev/tcp/127.0.0.1/%d 4<&0; cat <&3 & down=$!; cat <&4 >&3 & wait -n; kill $down $! 2>/dev/null", n)
	cmd := exec.Command(hostScript, "exec", p.name, "bash", "-c", bridge)
	cmd.Env = append(cmd.Environ(), "HCP_HOSTS="+peers.dir)
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return bridged{out, in, cmd}, cmd.Start()
}

type bridged struct {
	io.Reader
	io.WriteCloser
	cmd *exec.Cmd
}

func (b bridged) Close() error {
	_ = b.WriteCloser.Close()
	return b.cmd.Wait()
}

// signIn is what a VNC viewer does first; 0 lets it in.
func signIn(t testing.TB, con io.ReadWriter, password string) byte {
	t.Helper()
	read := func(n int) []byte {
		t.Helper()
		b := make([]byte, n)
		if _, err := io.ReadFull(con, b); err != nil {
			t.Fatalf("the screen ends: %v", err)
		}
		return b
	}
	write := func(b []byte) {
		t.Helper()
		if _, err := con.Write(b); err != nil {
			t.Fatalf("the screen ends: %v", err)
		}
	}
	write(read(len("RFB 003.008\n")))
	const byPassword = 2
	if ways := read(int(read(1)[0])); len(ways) != 1 || ways[0] != byPassword {
		t.Fatalf("the screen lets in by %v, want by password only", ways)
	}
	write([]byte{byPassword})
	key := make([]byte, 8)
	for i := range min(len(password), len(key)) {
		key[i] = bits.Reverse8(password[i])
	}
	lock, err := des.NewCipher(key)
	if err != nil {
		t.Fatal(err)
	}
	answer := read(16)
	lock.Encrypt(answer[:8], answer[:8])
	lock.Encrypt(answer[8:], answer[8:])
	write(answer)
	return read(4)[3]
}
