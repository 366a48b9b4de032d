package api_test

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/vmconnect"
	"github.com/lotuscloud/hcp/persistence"
)

// rdpHost checks the preconnection blob as a driver does, and then echoes.
type rdpHost struct{}

func (rdpHost) OpenConsole(_ context.Context, _ hcp.ClusterID, _ hcp.VMID, ref hcp.ProviderRef, _ hcp.ConsoleType) (io.ReadWriteCloser, error) {
	near, far := net.Pipe()
	go func() {
		defer func() { _ = far.Close() }()
		blob, err := vmconnect.Read(far)
		if err == nil {
			_, err = blob.Authorize("host-id", ref.ID)
		}
		if vmconnect.WriteResult(far, err) == nil && err == nil {
			_, _ = io.Copy(far, far)
		}
	}()
	return near, nil
}

func withRDP(d *api.Deps) { d.Consoles = rdpHost{} }

func (w *world) rdpConsole(token string, vm hcp.VMID) (v1.Console, net.Conn) {
	w.t.Helper()
	ops := w.client(token).Ops()
	con, err := ops.OpenRDPConsole(w.t.Context(), string(vm))
	must(w.t, err)
	conn, err := ops.DialConsole(w.t.Context(), con)
	must(w.t, err)
	w.t.Cleanup(func() { _ = conn.Close() })
	return con, conn
}

func (w *world) wantRDPRefusal(conn net.Conn, cause string) {
	w.t.Helper()
	_, err := io.Copy(io.Discard, conn)
	if why, text, _ := client.ConsoleEnded(err); why != hcp.ConsoleRefused || !strings.Contains(text, cause) {
		w.t.Fatalf("the console ended with %v, want a refusal with %q", err, cause)
	}
	rows, err := w.store.ListAudit(w.t.Context(), persistence.AuditFilter{Kind: hcp.AuditConsoleEnded, Page: persistence.Page{Limit: 1}})
	must(w.t, err)
	if len(rows) != 1 || rows[0].Result != string(hcp.ConsoleRefused) || rows[0].Actor != "oscar" || !strings.Contains(rows[0].Reason, cause) {
		w.t.Errorf("the audit log has %+v", rows)
	}
}

// FreeRDP 2421 and 4801, guacamole GLEN-235, Remmina 623: a vmconnect session needs the right blob first.
func TestRDPConsoleOpensOnlyItsVMAndOnlyOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t, quick, withRDP)
	one, two := w.running("one"), w.running("two")
	con, conn := w.rdpConsole(w.ops, one)
	if con.URL != "" || con.PreconnectionBlob != "ref-"+string(one) {
		t.Errorf("the console is %+v", con)
	}
	_, err := conn.Write(append(vmconnect.Blob(con.PreconnectionBlob).Bytes(), "hello"...))
	must(t, err)
	echo := make([]byte, 5)
	if _, err := io.ReadFull(conn, echo); err != nil || string(echo) != "hello" {
		t.Fatalf("the host sent %q (%v)", echo, err)
	}
	w.refusesConsole(con, "bad_console_token")

	for cause, sent := range map[string][]byte{
		"does not name the VM":        vmconnect.Blob("ref-" + two).Bytes(),
		"an option other than":        vmconnect.Blob("ref-" + one + ";ref-" + two).Bytes(),
		"no valid preconnection blob": {3, 0, 0, 19},
	} {
		con, conn := w.rdpConsole(w.ops, one)
		_, err := conn.Write(sent)
		must(t, err)
		w.wantRDPRefusal(conn, cause)
		w.refusesConsole(con, "bad_console_token")
	}
}

func TestRDPConsoleCannotBeResumed(t *testing.T) {
	t.Parallel()
	w := newWorld(t, quick, withRDP)
	con, err := w.client(w.ops).Ops().OpenRDPConsole(t.Context(), string(w.running("web")))
	must(t, err)
	sum, again := sha256.Sum256([]byte("next")), v1.Console{ID: con.ID, Token: "next"}
	ws, _ := w.dial(con, base64.RawURLEncoding.EncodeToString(sum[:]), "")
	w.refusesConsole(again, "bad_console_token")
	must(t, ws.CloseNow())
	eventually(t, "the lost session is in the audit log", func() bool {
		rows, err := w.store.ListAudit(t.Context(), persistence.AuditFilter{Kind: hcp.AuditConsoleEnded, Page: persistence.Page{Limit: 1}})
		return err == nil && len(rows) == 1 && rows[0].Result == string(hcp.ConsoleLost)
	})
	w.refusesConsole(again, "bad_console_token")
}

func TestRDPConsoleDoesNotWaitForeverForTheBlob(t *testing.T) {
	t.Parallel()
	timers := firingClock{duration: 15 * time.Second}
	w := newWorld(t, withRDP, func(d *api.Deps) { timers.Clock, d.Clock = d.Clock, &timers })
	_, conn := w.rdpConsole(w.ops, w.running("web"))
	w.wantRDPRefusal(conn, "within 15s")
}

func TestRDPConsoleIsForOperators(t *testing.T) {
	t.Parallel()
	w := newWorld(t, quick, withRDP)
	vm := w.running("web")
	r := w.do("POST", "/v1/projects/demo/vms/web/console", w.token, `{"type":"rdp"}`)
	if r.status != http.StatusUnprocessableEntity || r.problem(t).Reason != "console_type" || !strings.Contains(string(r.body), "vnc") {
		t.Errorf("a tenant's request returned %d: %s", r.status, r.body)
	}
	if r := w.do("POST", "/v1/ops/vms/"+string(vm)+"/rdp-console", w.token, ""); r.status != http.StatusForbidden {
		t.Errorf("a tenant's request to the operators' route returned %d: %s", r.status, r.body)
	}
	must(t, w.unbind("oscar"))
	w.bind("oscar", auth.CloudOperator, "", "")
	w.bind("oscar", auth.ProjectOwner, "", w.project.ID)
	_, conn := w.rdpConsole(w.ops, vm)
	must(t, w.unbind("oscar"))
	w.bind("oscar", auth.ProjectOwner, "", w.project.ID) // A role in the project does not keep the session open.
	_, err := io.Copy(io.Discard, conn)
	if why, _, _ := client.ConsoleEnded(err); why != hcp.ConsoleRevoked {
		t.Errorf("the console ended with %v", err)
	}
}

// firingClock fires the timers of one duration at once.
type firingClock struct {
	clock.Clock
	duration time.Duration
}

func (c *firingClock) AfterFunc(d time.Duration, f func()) func() bool {
	if d == c.duration {
		d = 0
	}
	return c.Clock.AfterFunc(d, f)
}
