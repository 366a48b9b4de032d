package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/tests/harness"
)

// guestWithin bounds what a guest does by itself, to boot first of all: without hardware
// virtualisation that takes a minute and more, and several guests boot at once.
const guestWithin = 5 * time.Minute

// guest is somebody at the serial console of a guest, beside HCP: what is typed there
// and what it shows is the guest's own word.
type guest struct {
	t    *testing.T
	line io.ReadWriteCloser

	mu    sync.Mutex
	heard bytes.Buffer
	typed int
}

// guestOf sits down at the VM's console, on the real libvirt, and waits until a shell
// answers. A console ends with its machine, and with a revert to a running one: sit
// down again then.
func (l *lab) guestOf(t *testing.T, vm hcp.VMID) *guest {
	t.Helper()
	var ref hcp.ProviderRef
	for _, v := range l.w.VMs() {
		if v.ID == vm && v.ProviderRef != nil {
			ref = *v.ProviderRef
		}
	}
	d, err := libvirt.Open(l.w.Context(), drivers.Config{Endpoint: l.host.URI, CallTimeout: time.Minute, Now: clock.Real().Now})
	ok(t, err)
	t.Cleanup(func() { _ = d.Close() })
	g := &guest{t: t}
	harness.Eventually(t, guestWithin, "the serial console opens", func() string {
		// the life of a console is the context it was opened with
		con, err := d.(drivers.ConsoleOpener).OpenConsole(context.WithoutCancel(t.Context()), vm, ref, hcp.ConsoleSerial)
		if err != nil {
			return err.Error()
		}
		g.line = con
		return ""
	})
	t.Cleanup(func() { _ = g.line.Close() })
	go g.listen()
	g.awaken()
	return g
}

func (g *guest) listen() {
	b := make([]byte, 4096)
	for {
		n, err := g.line.Read(b)
		g.mu.Lock()
		g.heard.Write(b[:n])
		g.mu.Unlock()
		if err != nil {
			return
		}
	}
}

// shellProbe makes a shell print AWAKE, which the echo of the typed line does not contain. A
// booting guest resets its serial port and drops any part of a line, so the probe has no
// quotes: half a pair would swallow every later line.
const shellProbe = "echo A\\WA\\KE\n"

// awaken asks until a shell answers: what is typed before there is one is lost.
func (g *guest) awaken() {
	g.t.Helper()
	var asked time.Time
	harness.Eventually(g.t, guestWithin, "a shell", func() string {
		heard := g.said()
		if strings.Contains(heard, "AWAKE\r\n") {
			return ""
		}
		if time.Since(asked) > time.Second {
			asked = time.Now()
			_, _ = g.line.Write([]byte(shellProbe))
		}
		return fmt.Sprintf("the guest said last %q", heard[max(0, len(heard)-300):])
	})
}

func (g *guest) said() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.heard.String()
}

// kernelMessage matches what the kernel prints, which it can also do in the middle of a process's write.
var kernelMessage = regexp.MustCompile(`\[ *\d+\.\d{6}\] [^\n]*\n`)

// fromProcesses returns what the guest has said, without the kernel's messages.
func (g *guest) fromProcesses() string { return kernelMessage.ReplaceAllString(g.said(), "") }

// shows types a command and demands its output.
func (g *guest) shows(command, want string) {
	g.t.Helper()
	g.typed++
	// Other processes write to the console at any time, but never within one write. The quotes keep the echo of the typed
	// line from matching the marks.
	if _, err := fmt.Fprintf(g.line, "echo OU''T%d:\"$({ %s; } 2>&1)\":EN''D%[1]d\n", g.typed, command); err != nil {
		g.t.Fatalf("type %q: %v", command, err)
	}
	var got string
	harness.Eventually(g.t, guestWithin, "in the guest: "+command, func() string {
		heard, isComplete := g.said(), false
		if got, isComplete = commandOutput(g.fromProcesses(), g.typed); !isComplete {
			return fmt.Sprintf("it said last %q", heard[max(0, len(heard)-300):])
		}
		return ""
	})
	if got != want {
		g.t.Fatalf("in the guest, %s shows %q, want %q", command, got, want)
	}
	g.t.Logf("guest# %s\n%s", command, got)
}

// commandOutput returns the output of the nth command that shows has typed.
func commandOutput(heard string, n int) (output string, isComplete bool) {
	_, output, _ = strings.Cut(heard, fmt.Sprintf("OUT%d:", n))
	output, _, isComplete = strings.Cut(output, fmt.Sprintf(":END%d\r\n", n))
	return strings.TrimSpace(strings.ReplaceAll(output, "\r\n", "\n")), isComplete
}

// hears demands that the guest has written something by itself.
func (g *guest) hears(want string) {
	g.t.Helper()
	harness.Eventually(g.t, guestWithin, "the guest says "+want, func() string {
		if heard := g.said(); !strings.Contains(g.fromProcesses(), want) {
			return fmt.Sprintf("it said last %q", heard[max(0, len(heard)-300):])
		}
		return ""
	})
}
