package api_test

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport/rfb"
)

// consoles have a machine behind each that repeats what is typed.
type consoles struct {
	mu   sync.Mutex
	open map[io.Closer]bool
}

func (c *consoles) OpenConsole(ctx context.Context, _ hcp.ClusterID, _ hcp.VMID, _ hcp.ProviderRef, _ hcp.ConsoleType) (io.ReadWriteCloser, error) {
	near, far := net.Pipe()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == nil {
		c.open = map[io.Closer]bool{}
	}
	c.open[far] = true
	context.AfterFunc(ctx, func() { _ = far.Close() })
	forget := func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.open, far)
	}
	go func() {
		_, _ = io.Copy(far, far)
		_ = far.Close()
		forget()
	}()
	return countedConn{near, forget}, nil
}

// countedConn is no longer counted once Close has returned.
type countedConn struct {
	net.Conn
	forget func()
}

func (c countedConn) Close() error {
	c.forget()
	return c.Conn.Close()
}

func (c *consoles) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open)
}

// cut is the hypervisor ending all of them.
func (c *consoles) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for far := range c.open {
		_ = far.Close()
	}
}

// power is what the VM's actor would store.
func (w *world) power(vm hcp.VMID, p hcp.Power) {
	w.t.Helper()
	st, err := w.store.LoadVM(context.Background(), vm)
	must(w.t, err)
	st.VM.Lifecycle, st.VM.Power, st.VM.PowerAt, st.VM.Ref = hcp.LifecycleActive, p, w.clock.Now(), &hcp.ProviderRef{ID: "ref-" + string(vm)}
	w.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(vm)}, Epoch: st.Epoch, Seq: st.Seq, VM: &st.VM})
}

func (w *world) running(name string) hcp.VMID {
	w.t.Helper()
	vm := w.created(name).ResourceID
	w.power(vm, hcp.PowerRunning)
	return vm
}

func (w *world) console(vm hcp.VMID, token string) (out v1.Console) {
	w.t.Helper()
	r := w.do("POST", "/v1/projects/demo/vms/"+string(vm)+"/console", token, `{"type":"vnc"}`)
	if r.status != http.StatusCreated {
		w.t.Fatalf("asking for a console answered %d: %s", r.status, r.body)
	}
	r.into(w.t, &out)
	return out
}

// connects opens a console and passes the beginning of its protocol.
func (w *world) connects(con v1.Console) net.Conn {
	w.t.Helper()
	conn, err := w.client(w.token).Project("demo").DialConsole(context.Background(), con)
	must(w.t, err)
	w.t.Cleanup(func() { _ = conn.Close() })
	must(w.t, rfb.Enter(conn, ""))
	return conn
}

func (w *world) refusesConsole(con v1.Console, reason string) {
	w.t.Helper()
	conn, err := w.client(w.token).Project("demo").DialConsole(context.Background(), con)
	if err == nil {
		_ = conn.Close()
		w.t.Fatalf("the console opened, want %s", reason)
	}
	if e := hcp.AsError(err); e.Code != hcp.CodeUnauthorized || e.Reason != reason {
		w.t.Fatalf("the console is refused with %v, want UNAUTHORIZED %s", err, reason)
	}
}

// ends demands why a console ended: what its viewer reads, and the audit log.
func (w *world) ends(conn net.Conn, want hcp.ConsoleEnd) {
	w.t.Helper()
	must(w.t, conn.SetReadDeadline(time.Now().Add(20*time.Second)))
	_, err := io.Copy(io.Discard, conn)
	if why, text, _ := client.ConsoleEnded(err); why != want || text == "" {
		w.t.Fatalf("the console ended with %v, want %s", err, want)
	}
	w.tells(want)
}

func (w *world) tells(want hcp.ConsoleEnd) {
	w.t.Helper()
	eventually(w.t, "a row of the audit log says "+string(want), func() bool {
		rows, err := w.store.ListAudit(context.Background(), persistence.AuditFilter{Kind: hcp.AuditConsoleEnded, Page: persistence.Page{Limit: 1}})
		must(w.t, err)
		return len(rows) == 1 && rows[0].Result == string(want) && rows[0].Actor == "alice" && strings.Contains(rows[0].Reason, "bytes of output")
	})
}

func quick(d *api.Deps) { d.Limits.Reread = 20 * time.Millisecond }

// A console's URL worked again, later and for other machines.
func TestH01_AConsoleTokenIsGoodOnceForOneVMWithinAMinute(t *testing.T) {
	t.Parallel()
	w := newWorld(t, quick)
	one, two := w.running("one"), w.running("two")
	con := w.console(one, w.token)
	if !strings.Contains(con.URL, "/console/vnc#") || strings.Contains(strings.Split(con.URL, "#")[0], con.Token) {
		t.Fatalf("the token stands in what a browser sends: %s", con.URL)
	}
	conn := w.connects(con)
	_, err := conn.Write([]byte("hello"))
	must(t, err)
	b := make([]byte, 5)
	if _, err := io.ReadFull(conn, b); err != nil || string(b) != "hello" {
		t.Fatalf("the machine said %q (%v)", b, err)
	}
	w.refusesConsole(con, "bad_console_token")

	late := w.console(one, w.token)
	w.clock.move(61 * time.Second)
	w.refusesConsole(late, "bad_console_token")

	mine, other := w.console(one, w.token), w.console(two, w.token)
	w.refusesConsole(v1.Console{ID: other.ID, Token: mine.Token}, "bad_console_token")
	w.connects(other) // the attempt did not use it up

	records, err := w.store.ListRecords(t.Context(), persistence.RecordConsole, "")
	must(t, err)
	rows, err := w.store.ListAudit(t.Context(), persistence.AuditFilter{Page: persistence.Page{Limit: 1000}})
	must(t, err)
	kept, err := json.Marshal([]any{records, rows})
	must(t, err)
	for _, c := range []v1.Console{con, late, mine, other} {
		if strings.Contains(w.logs.String(), c.Token) || strings.Contains(string(kept), c.Token) {
			t.Fatal("a token stands in the log, the store or the audit log")
		}
	}
}

// What takes the right to look away ends the look.
func TestAConsoleEndsWithWhatAllowsIt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		do   func(w *world, vm hcp.VMID, con v1.Console, binding hcp.RoleBinding)
		want hcp.ConsoleEnd
	}{
		"the role is taken away": {func(w *world, _ hcp.VMID, _ v1.Console, b hcp.RoleBinding) {
			w.do("DELETE", "/v1/ops/role-bindings/"+b.ID, w.ops, nil)
		}, hcp.ConsoleRevoked},
		"the caller is signed out": {func(w *world, _ hcp.VMID, _ v1.Console, _ hcp.RoleBinding) {
			w.do("POST", "/v1/ops/users", w.ops, `{"subject":"alice","sign_out":true,"reason":"lost"}`)
		}, hcp.ConsoleRevoked},
		"the VM is stopped":   {func(w *world, vm hcp.VMID, _ v1.Console, _ hcp.RoleBinding) { w.power(vm, hcp.PowerStopped) }, hcp.ConsoleVMStopped},
		"the time is over":    {func(w *world, _ hcp.VMID, _ v1.Console, _ hcp.RoleBinding) { w.clock.move(5 * time.Hour) }, hcp.ConsoleTimeOver},
		"the hypervisor cuts": {func(w *world, _ hcp.VMID, _ v1.Console, _ hcp.RoleBinding) { w.consoles.cut() }, hcp.ConsoleCut},
		"an owner ends it": {func(w *world, _ hcp.VMID, c v1.Console, _ hcp.RoleBinding) {
			w.do("DELETE", "/v1/projects/demo/consoles/"+string(c.ID), w.token, nil)
		}, hcp.ConsoleEnded},
		"an operator ends it": {func(w *world, _ hcp.VMID, c v1.Console, _ hcp.RoleBinding) {
			w.do("DELETE", "/v1/ops/consoles/"+string(c.ID), w.ops, nil)
		}, hcp.ConsoleEnded},
		"the node is to stop": {func(w *world, _ hcp.VMID, _ v1.Console, _ hcp.RoleBinding) { w.server.Drain() }, hcp.ConsoleNodeStops},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, quick)
			vm := w.running("web")
			must(t, w.unbind("alice"))
			binding := w.bind("alice", auth.ProjectOperator, "", w.project.ID)
			if name == "an owner ends it" {
				w.bind("alice", auth.ProjectOwner, "", w.project.ID)
			}
			con := w.console(vm, w.token)
			conn := w.connects(con)
			c.do(w, vm, con, binding)
			w.ends(conn, c.want)
			eventually(t, "the hypervisor's side is closed", func() bool { return w.consoles.count() == 0 })
		})
	}
}

// unbind takes all roles of a subject away, behind the server's back.
func (w *world) unbind(subject string) error {
	records, err := w.store.ListRecords(context.Background(), persistence.RecordBinding, subject)
	if err != nil {
		return err
	}
	var c persistence.Commit
	for _, r := range records {
		c.Records = append(c.Records, persistence.RecordChange{Record: r, Delete: true})
	}
	return w.store.Commit(context.Background(), c)
}

// dial is a viewer that may come back: it offers the hash of its next token.
func (w *world) dial(con v1.Console, next string, origin string) (*websocket.Conn, int) {
	w.t.Helper()
	protocols := []string{"binary", "hcp.token." + con.Token}
	if next != "" {
		protocols = append(protocols, "hcp.next."+next)
	}
	header := http.Header{}
	if origin != "" {
		header.Set("Origin", origin)
	}
	ws, resp, err := websocket.Dial(context.Background(), w.url+"/v1/consoles/"+string(con.ID), &websocket.DialOptions{Subprotocols: protocols, HTTPHeader: header})
	if err != nil {
		if resp == nil {
			w.t.Fatal(err)
		}
		return nil, resp.StatusCode
	}
	w.t.Cleanup(func() { _ = ws.CloseNow() })
	return ws, resp.StatusCode
}

// A viewer whose connection breaks comes back with the token that it made itself, and
// once only.
func TestAConsoleGoesOnAfterACut(t *testing.T) {
	t.Parallel()
	w := newWorld(t, quick)
	con := w.console(w.running("web"), w.token)
	sum := sha256.Sum256([]byte("mine"))
	ws, _ := w.dial(con, base64.RawURLEncoding.EncodeToString(sum[:]), "")
	must(t, rfb.Enter(websocket.NetConn(t.Context(), ws, websocket.MessageBinary), ""))
	must(t, ws.CloseNow())
	w.tells(hcp.ConsoleLost)
	eventually(t, "the hypervisor's side is closed", func() bool { return w.consoles.count() == 0 })
	again := v1.Console{ID: con.ID, Token: "mine"}
	w.connects(again)
	w.refusesConsole(again, "bad_console_token")
}

// A viewer that was frozen, or whose network is gone, says nothing and closes nothing.
func TestAConsoleEndsWhenItsViewerIsSilent(t *testing.T) {
	t.Parallel()
	beats := holdTimers(200 * time.Millisecond) // no ping may time out during the handshake
	defer beats.release()
	w := newWorld(t, beats.install, func(d *api.Deps) { d.Limits.Heartbeat = beats.duration })
	ws, _ := w.dial(w.console(w.running("web"), w.token), "", "")
	must(t, rfb.Enter(websocket.NetConn(t.Context(), ws, websocket.MessageBinary), "")) // nobody reads from here on
	beats.release()
	w.tells(hcp.ConsoleLost)
	eventually(t, "the hypervisor's side is closed", func() bool { return w.consoles.count() == 0 })
}

// A console that is opened again, as after a reload, ends where it was, and the audit log
// has one row for each.
func TestAConsoleIsTakenOverByItsViewer(t *testing.T) {
	t.Parallel()
	w := newWorld(t, quick)
	con := w.console(w.running("web"), w.token)
	sum := sha256.Sum256([]byte("mine"))
	ws, _ := w.dial(con, base64.RawURLEncoding.EncodeToString(sum[:]), "")
	first := websocket.NetConn(t.Context(), ws, websocket.MessageBinary)
	must(t, rfb.Enter(first, ""))
	second := w.connects(v1.Console{ID: con.ID, Token: "mine"})
	_, err := io.Copy(io.Discard, first)
	if why, _, _ := client.ConsoleEnded(err); why != hcp.ConsoleReplaced {
		t.Fatalf("the first view ended with %v", err)
	}
	must(t, second.Close())
	eventually(t, "both ends are told", func() bool {
		rows, err := w.store.ListAudit(t.Context(), persistence.AuditFilter{Kind: hcp.AuditConsoleEnded, Page: persistence.Page{Limit: 9}})
		must(t, err)
		return len(rows) == 2 && rows[0].Result == string(hcp.ConsoleLeft) && rows[1].Result == string(hcp.ConsoleReplaced)
	})
}

func TestAForeignPageOpensNoConsole(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	con := w.console(w.running("web"), w.token)
	if _, status := w.dial(con, "", "https://evil.example"); status != http.StatusForbidden {
		t.Fatalf("a page of another origin got %d", status)
	}
	if _, status := w.dial(con, "", w.url); status != http.StatusSwitchingProtocols {
		t.Fatalf("our own page got %d", status)
	}
}

// Anybody could say where the API is, by a header that only a gateway may send: the address
// that was shown then, with the token in it, led elsewhere.
func TestOnlyAGatewaySaysWhereTheAPIIs(t *testing.T) {
	t.Parallel()
	for _, isGateway := range []bool{false, true} {
		w := newWorld(t, func(d *api.Deps) {
			if isGateway {
				d.Edge.Proxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
			}
		})
		vm := w.running("web-1")
		r := w.do("POST", "/v1/projects/demo/vms/"+string(vm)+"/console", w.token, nil, "X-Forwarded-Proto", "javascript", "X-Forwarded-Host", "hcp.example")
		var con v1.Console
		if err := json.Unmarshal(r.body, &con); err != nil || strings.HasPrefix(con.URL, "http://hcp.example/") != isGateway || !strings.HasPrefix(con.URL, "http://") {
			t.Errorf("gateway %v: %s", isGateway, r.body)
		}
	}
}

func TestAConsoleNeedsARunningVMAndACluster(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	vm := w.running("web")
	path := "/v1/projects/demo/vms/web/console"
	if r := w.do("POST", path, w.token, `{"type":"serial"}`); r.status != 422 || r.problem(t).Reason != "capability" || strings.Contains(string(r.body), "secret") {
		t.Errorf("a type that the cluster lacks answered %d: %s", r.status, r.body)
	}
	if r := w.do("POST", path, w.token, `{"type":"telegraph"}`); r.status != 422 || r.problem(t).Reason != "console_type" {
		t.Errorf("a type that nobody has answered %d: %s", r.status, r.body)
	}
	w.power(vm, hcp.PowerStopped)
	if r := w.do("POST", path, w.token, nil); r.status != 409 || r.problem(t).Reason != "not_running" {
		t.Errorf("a stopped VM answered %d: %s", r.status, r.body)
	}
}
