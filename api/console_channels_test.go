package api_test

import (
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport/spice/spicetest"
)

// spiceOf opens a SPICE console of a new VM.
func (w *world) spiceOf(name string) (v1.Console, *client.Channels) {
	w.t.Helper()
	var con v1.Console
	r := w.do("POST", "/v1/projects/demo/vms/"+string(w.running(name))+"/console", w.token, `{"type":"spice"}`)
	if r.status != http.StatusCreated {
		w.t.Fatalf("asking for a console answered %d: %s", r.status, r.body)
	}
	r.into(w.t, &con)
	screen, err := w.client(w.token).Project("demo").DialChannels(w.t.Context(), con)
	must(w.t, err)
	w.t.Cleanup(func() { _ = screen.Close() })
	return con, screen
}

// channel opens one connection; the machine, which repeats all, must have heard its greeting.
func (w *world) channel(screen *client.Channels, typ byte) net.Conn {
	w.t.Helper()
	conn, err := screen.Open()
	must(w.t, err)
	link := spicetest.Link(typ, 1)
	_, err = conn.Write(link)
	must(w.t, err)
	heard := make([]byte, len(link))
	if _, err := io.ReadFull(conn, heard); err != nil || string(heard) != string(link) {
		w.t.Fatalf("the machine heard %x (%v), want %x", heard, err, link)
	}
	return conn
}

// SPICE viewers open several connections. One token lets all of them in, nobody else in,
// and they end together.
func TestH01_ASPICEConsoleIsOneSessionOfSeveralConnections(t *testing.T) {
	t.Parallel()
	w := newWorld(t, quick)
	con, screen := w.spiceOf("web")
	if con.URL != "" {
		t.Errorf("there is a page for SPICE: %s", con.URL)
	}
	w.refusesConsole(con, "bad_console_token")
	w.channel(screen, spicetest.Main)
	inputs := w.channel(screen, spicetest.Inputs)
	w.channel(screen, spicetest.Display)
	must(t, inputs.Close()) // ends itself only
	eventually(t, "one connection less is open", func() bool { return w.consoles.count() == 2 })
	w.channel(screen, spicetest.Inputs)
	if r := w.do("DELETE", "/v1/projects/demo/consoles/"+string(con.ID), w.token, nil); r.status != http.StatusNoContent {
		t.Fatalf("ending the console answered %d", r.status)
	}
	if why, _, _ := client.ConsoleEnded(screen.Wait()); why != hcp.ConsoleEnded {
		t.Errorf("the viewer reads %q", why)
	}
	w.tells(hcp.ConsoleEnded)
	eventually(t, "the hypervisor's side is closed", func() bool { return w.consoles.count() == 0 })
	rows, err := w.store.ListAudit(t.Context(), persistence.AuditFilter{Kind: hcp.AuditConsoleEnded, Page: persistence.Page{Limit: 9}})
	must(t, err)
	if len(rows) != 1 {
		t.Errorf("the audit log has %d ends of one console", len(rows))
	}
}

// The main channel is the session: when the hypervisor closes it, nothing is left to see.
func TestASPICEConsoleEndsWithItsMainChannel(t *testing.T) {
	t.Parallel()
	w := newWorld(t, quick)
	_, screen := w.spiceOf("web")
	w.channel(screen, spicetest.Main)
	w.consoles.cut()
	if why, _, _ := client.ConsoleEnded(screen.Wait()); why != hcp.ConsoleCut {
		t.Errorf("the viewer reads %q", why)
	}
}

// Each connection is one at the hypervisor, and nobody may take all that it has.
func TestASPICEConsoleHasSoManyConnections(t *testing.T) {
	t.Parallel()
	w := newWorld(t, quick)
	_, screen := w.spiceOf("web")
	const most = 16
	for range most {
		w.channel(screen, spicetest.Inputs)
	}
	over, err := screen.Open()
	must(t, err)
	if n, err := over.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("one more connection reads %d bytes, %v", n, err)
	}
	if n := w.consoles.count(); n != most {
		t.Errorf("%d connections are open", n)
	}
	must(t, screen.Close())
	w.tells(hcp.ConsoleLeft)
	eventually(t, "the hypervisor's side is closed", func() bool { return w.consoles.count() == 0 })
}
