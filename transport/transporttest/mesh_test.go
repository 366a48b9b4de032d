package transporttest

import (
	"log/slog"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/transport"
)

func TestACutRouteIsNoticedAndHeals(t *testing.T) {
	t.Cleanup(func() { goleak.VerifyNone(t) })
	m := Start(t, 3)
	for range 2 {
		began := time.Now()
		m.Cut(0, 1)
		for _, pair := range [][2]int{{0, 1}, {1, 0}} {
			if err := m.Await(pair[0], pair[1], transport.ErrNoResponders, 30*time.Second); err != nil {
				t.Fatal(err)
			}
		}
		testenv.CheckSpeed(t, "noticing the cut", time.Since(began), 4*time.Second)
		for _, pair := range [][2]int{{0, 2}, {2, 0}, {1, 2}, {2, 1}} {
			if err := m.ask(pair[0], pair[1], 30*time.Second); err != nil {
				t.Errorf("beside the cut, %v: %v", pair, err)
			}
		}
		began = time.Now()
		m.Heal(0, 1)
		for _, pair := range [][2]int{{0, 1}, {1, 0}} {
			if err := m.Await(pair[0], pair[1], nil, 30*time.Second); err != nil {
				t.Fatal(err)
			}
		}
		testenv.CheckSpeed(t, "healing", time.Since(began), 5*time.Second)
	}
}

func TestAStoppedNodeHasNoResponders(t *testing.T) {
	t.Cleanup(func() { goleak.VerifyNone(t) })
	m := Start(t, 3)
	m.Stop(1)
	if err := m.Await(0, 1, transport.ErrNoResponders, 30*time.Second); err != nil {
		t.Error(err)
	}
	if err := m.ask(0, 2, 30*time.Second); err != nil {
		t.Error(err)
	}
}

func TestAShortCutDeliversLate(t *testing.T) {
	t.Cleanup(func() { goleak.VerifyNone(t) })
	m := Start(t, 2)
	m.Cut(0, 1)
	answer := make(chan error, 1)
	go func() { answer <- m.ask(0, 1, 30*time.Second) }()
	select {
	case err := <-answer:
		t.Fatalf("an answer over a cut route: %v", err)
	case <-time.After(300 * time.Millisecond):
	}
	m.Heal(0, 1)
	if err := <-answer; err != nil {
		t.Errorf("what was under way is lost: %v", err)
	}
}

func TestAClientNoticesThatItsServerIsSilent(t *testing.T) {
	t.Cleanup(func() { goleak.VerifyNone(t) })
	quiet := slog.New(slog.DiscardHandler)
	cfg := transport.Config{Node: "a", Listen: "127.0.0.1:0", User: "hcp", Password: "of-the-two"}
	server, err := transport.Open(t.Context(), cfg, quiet)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	way, err := newLink()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(way.close)
	way.to(server.ClientAddr())
	cfg.Node, cfg.Listen, cfg.Servers = "b", "", []string{"nats://" + way.address()}
	client, err := transport.Open(t.Context(), cfg, quiet)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	if _, err := server.Serve(echo(0), func(p []byte, reply func([]byte)) { reply(p) }); err != nil {
		t.Fatal(err)
	}
	m := &Mesh{Conns: []*transport.Conn{server, client}}
	if err := m.Await(1, 0, nil, 30*time.Second); err != nil {
		t.Fatal(err)
	}
	way.cut()
	if err := m.Await(1, 0, transport.ErrDisconnected, 30*time.Second); err != nil {
		t.Fatal(err)
	}
	if err := m.ask(0, 0, 30*time.Second); err != nil {
		t.Errorf("the server's own node: %v", err)
	}
	way.heal()
	if err := m.Await(1, 0, nil, 30*time.Second); err != nil {
		t.Fatal(err)
	}
}
