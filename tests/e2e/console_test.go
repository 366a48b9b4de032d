package e2e

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/tests/browser"
	"github.com/lotuscloud/hcp/tests/harness"
	"github.com/lotuscloud/hcp/transport/rfb"
)

// askConsole is the way to a console of the VM.
func askConsole(t *testing.T, c *harness.Client, vm hcp.VMID, typ hcp.ConsoleType) (con v1.Console) {
	t.Helper()
	if r := c.Post("/vms/"+string(vm)+"/console", "", map[string]any{"type": typ}); r.Status != http.StatusCreated || r.Into(&con) != nil {
		t.Fatalf("ask for a console: %s", r)
	}
	return con
}

// line opens a serial line at a node and hears what it says first.
func line(t *testing.T, url string, con v1.Console) net.Conn {
	t.Helper()
	c, err := client.New(url, "")
	ok(t, err)
	conn, err := c.Project("demo").DialConsole(t.Context(), con)
	ok(t, err)
	ok(t, conn.SetReadDeadline(time.Now().Add(30*time.Second)))
	if _, err := io.ReadFull(conn, make([]byte, 9)); err != nil {
		t.Fatalf("the console says nothing: %v", err)
	}
	return conn
}

func noConsoleLeft(t *testing.T, sim *simctl.Client, within time.Duration) {
	t.Helper()
	harness.Eventually(t, within, "the hypervisor has no open console", func() string {
		counts, err := sim.Counts(t.Context())
		if err != nil {
			return err.Error()
		}
		if counts.OpenConsoles > 0 {
			return "it still has some"
		}
		return ""
	})
}

// H03: 40 consoles were left open at a hypervisor, and then none worked.
func TestH03_TheHypervisorsSideClosesWithTheViewer(t *testing.T) {
	w := system(t, harness.Options{})
	vm := w.P.Made(t, "web").ID
	for range 200 {
		conn := line(t, w.Ready.URL, askConsole(t, w.P, vm, hcp.ConsoleSerial))
		ok(t, conn.Close())
	}
	noConsoleLeft(t, w.Sim, 10*time.Second)

	viewer := terminal(t, w, "web")
	harness.Eventually(t, 30*time.Second, "hcpctl is connected", func() string {
		if counts, err := w.Sim.Counts(t.Context()); err != nil || counts.OpenConsoles != 1 {
			return "not yet"
		}
		return ""
	})
	ok(t, viewer.cmd.Process.Kill())
	noConsoleLeft(t, w.Sim, 30*time.Second)
}

// A console is asked of one node, opened at another, and governed by a third or either.
func TestAConsoleOpensAtEveryNode(t *testing.T) {
	p := harness.StartPlane(t, harness.PlaneOptions{Sims: 2})
	for i, s := range p.Sims {
		vm := p.Nodes[0].P.Made(t, name("web", i), harness.With("zone", s.Zone)).ID
		for n := range p.Nodes {
			conn := line(t, p.Nodes[(n+1)%len(p.Nodes)].URL, askConsole(t, p.Nodes[n].P, vm, hcp.ConsoleSerial))
			ok(t, conn.Close())
		}
		noConsoleLeft(t, s.Control, 30*time.Second)
	}
}

// A hypervisor wants a password of whoever opens a screen: HCP shows it, and its viewers
// need none. In a VNC viewer of one's own machine it is the one that hcpctl has made.
func TestAScreenNeedsNoPasswordOfTheHypervisor(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, on harness.Options) {
		w := system(t, on)
		vm := w.P.Made(t, "web").ID
		c, err := client.New(w.Ready.URL, "")
		ok(t, err)
		conn, err := c.Project("demo").DialConsole(t.Context(), askConsole(t, w.P, vm, hcp.ConsoleVNC))
		ok(t, err)
		ok(t, rfb.Enter(conn, ""))
		ok(t, conn.Close())

		file := filepath.Join(t.TempDir(), "web.vv")
		start(t, w, "vm", "console", "web", "--viewer", file)
		port, password := forViewer(t, file)
		for _, word := range []string{"wrong", password} { // who guesses is not let in, and is in nobody's way
			viewer, err := net.Dial("tcp", "127.0.0.1:"+port)
			ok(t, err)
			defer viewer.Close()
			if err := rfb.Enter(viewer, word); (err == nil) != (word == password) {
				t.Fatalf("with the password %q: %v", word, err)
			}
		}
	})
}

// forViewer waits for the file that hcpctl writes for a viewer.
func forViewer(t *testing.T, file string) (port, password string) {
	t.Helper()
	harness.Eventually(t, 30*time.Second, "hcpctl writes the file for a viewer", func() string {
		content, err := os.ReadFile(file)
		for line := range strings.Lines(string(content)) {
			key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
			switch key {
			case "port":
				port = value
			case "password":
				password = value
			}
		}
		if password == "" || !strings.HasSuffix(string(content), "\n") {
			return fmt.Sprintf("%q (%v)", content, err)
		}
		return ""
	})
	return port, password
}

// A page that is loaded again goes on, with a token that nobody has sent it.
func TestTheConsolePageOutlivesAReload(t *testing.T) {
	w := system(t, harness.Options{})
	page := browser.Open(t, askConsole(t, w.P, w.P.Made(t, "web").ID, hcp.ConsoleVNC).URL)
	for _, do := range []func(){func() {}, page.Reload} {
		do()
		harness.Eventually(t, time.Minute, "the page shows the test card", func() string {
			if state := page.Text("#state"); state != "connected" {
				return state + ": " + page.Text("#why")
			}
			if _, picture := page.Screenshot("#view"); browser.Colours(picture, 8) < 8 {
				return "it shows too few colours"
			}
			return ""
		})
	}
	if said := page.Troubles(); said != "" {
		t.Errorf("the browser complains: %s", said)
	}
	page.Click("#leave")
	noConsoleLeft(t, w.Sim, 30*time.Second)

	// The address of another console did nothing in a tab that had one.
	page.Go(askConsole(t, w.P, w.P.Made(t, "db").ID, hcp.ConsoleVNC).URL)
	harness.Eventually(t, time.Minute, "the other console is open", func() string {
		if counts, err := w.Sim.Counts(t.Context()); err != nil || counts.OpenConsoles != 1 {
			return fmt.Sprint(counts.OpenConsoles, err)
		}
		return ""
	})
	if name := page.Text("#name"); name != "db" {
		t.Errorf("the page shows %s", name)
	}
	page.Click("#leave")
	noConsoleLeft(t, w.Sim, 30*time.Second)
}

// attached is hcpctl at a serial line.
type attached struct {
	cmd *exec.Cmd
	io.Reader
	io.WriteCloser
}

func terminal(t *testing.T, w *harness.World, vm string) attached {
	t.Helper()
	return start(t, w, "vm", "console", vm, "--type", "serial")
}

// start starts hcpctl as the tenant of P and leaves it at work; it ends with the test.
func start(t *testing.T, w *harness.World, args ...string) attached {
	t.Helper()
	cmd := command(t, w, w.Ready.Token, args...)
	in, err := cmd.StdinPipe()
	ok(t, err)
	out, err := cmd.StdoutPipe()
	ok(t, err)
	ok(t, cmd.Start())
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	return attached{cmd, out, in}
}

// A real guest as a person has it: its line in hcpctl, its screen in a browser, and a
// key that is pressed there.
func (l *lab) consoles(t *testing.T) {
	v := l.w.P.Made(t, "seen", l.guest("guest")...)
	g := &guest{t: t, line: terminal(t, l.w, "seen")}
	go g.listen()
	g.awaken()
	g.shows("hostname", "seen")

	page := browser.Open(t, askConsole(t, l.w.P, v.ID, hcp.ConsoleVNC).URL)
	state := func(want string) {
		t.Helper()
		harness.Eventually(t, time.Minute, "the page is "+want, func() string {
			if state := page.Text("#state"); state != want {
				return "it is " + state + ": " + page.Text("#why")
			}
			return ""
		})
	}
	state("connected")
	g.shows("setsid sh </dev/tty1 >/dev/tty1 2>&1 & sleep 1; clear >/dev/tty1; echo HCP shows this >/dev/tty1", "")
	page.Click("#view canvas")
	page.Type("touch /tmp/typed\r")
	g.shows("until [ -e /tmp/typed ]; do sleep 1; done; echo it is there", "it is there")
	page.Click("#text")
	page.Click("#words")
	page.Type("echo 'All Keys: {}!' >/tmp/text\r")
	page.Click("#clipboard .main")
	g.shows("until [ -s /tmp/text ]; do sleep 1; done; cat /tmp/text", "All Keys: {}!")
	png, picture := page.Screenshot("#view")
	if file := os.Getenv("HCP_SCREENSHOT"); file != "" {
		ok(t, os.WriteFile(file, png, 0o644))
	}
	if n := browser.Colours(picture, 8); n < 4 { // letters have edges; an empty screen is one colour beside the page's
		t.Errorf("the picture of the screen has %d colours: nothing is shown", n)
	}
	if said := page.Troubles(); said != "" {
		t.Errorf("the browser complains: %s", strings.TrimSpace(said))
	}
	stop := harness.Accepted(t, l.w.P.Post("/vms/seen/stop", "", map[string]any{"mode": "force"}))
	state("ended")
	if why := page.Text("#why"); !strings.Contains(why, "VM") {
		t.Errorf("the page says %q of a VM that was stopped", why)
	}
	l.w.P.Succeeds(t, stop.JobID, time.Minute)
	l.delete(t, v.ID, nil)
}
