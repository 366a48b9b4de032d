package e2e

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
	"github.com/lotuscloud/hcp/transport/spice/spicetest"
)

// spice is what a SPICE viewer does, from the file that hcpctl writes to a real machine:
// the main channel first, then another one of the session that it tells.
func (l *lab) spice(t *testing.T) {
	v := l.w.P.Made(t, "spiced", l.guest("guest")...)
	file := filepath.Join(t.TempDir(), "spiced.vv")
	hcpctl := start(t, l.w, "vm", "console", "spiced", "--type", "spice", "--viewer", file)
	port, password := forViewer(t, file)
	enter := func(channel byte, session uint32, word string) (net.Conn, error) {
		viewer, err := net.Dial("tcp", "127.0.0.1:"+port)
		ok(t, err)
		t.Cleanup(func() { _ = viewer.Close() })
		ok(t, viewer.SetDeadline(time.Now().Add(time.Minute)))
		return viewer, spicetest.Enter(viewer, channel, session, word)
	}
	if _, err := enter(spicetest.Main, 0, "wrong"); err == nil {
		t.Error("any password will do")
	}
	viewer, err := enter(spicetest.Main, 0, password)
	ok(t, err)
	session, err := spicetest.Session(viewer)
	ok(t, err)
	_, err = enter(spicetest.Inputs, session, password)
	ok(t, err)
	if _, err := enter(spicetest.Inputs, session+1, password); err == nil {
		t.Error("a connection of another session is let in")
	}
	ok(t, viewer.Close())
	ok(t, hcpctl.cmd.Wait()) // who leaves the main channel has left the console
	harness.Eventually(t, time.Minute, "the audit log tells one start and one end", func() string {
		code, out, errs := hcpctlAs(t, l.w, l.w.Ready.OpsToken, "audit", "list", "--kind", "console_ended", "-o", "json")
		if code != 0 || strings.Count(out, "viewer_left") != 1 {
			return out + errs
		}
		return ""
	})

	// Without --viewer hcpctl starts the viewer, and ends with it.
	programs, seen := t.TempDir(), filepath.Join(t.TempDir(), "seen.vv")
	ok(t, os.WriteFile(filepath.Join(programs, "remote-viewer"), []byte("#!/bin/sh\nexec cp \"$1\" "+seen+"\n"), 0o755))
	cmd := command(t, l.w, l.w.Ready.Token, "vm", "console", "spiced", "--type", "spice")
	cmd.Env = append(cmd.Env, "DISPLAY=:0", "PATH="+programs+":"+os.Getenv("PATH"), "XDG_CACHE_HOME="+programs)
	out, err := cmd.CombinedOutput()
	if content, _ := os.ReadFile(seen); err != nil || !strings.Contains(string(content), "type=spice\nhost=127.0.0.1\n") {
		t.Errorf("hcpctl says %s (%v), and the viewer read %q", out, err, content)
	}
	if left, _ := filepath.Glob(filepath.Join(programs, "hcpctl", "*")); len(left) > 0 {
		t.Errorf("the password is left in %v", left)
	}
	l.delete(t, v.ID, nil)
}
