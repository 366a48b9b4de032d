package peer

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// ring is the store's key ring, and a sealer that seals nothing.
type ring struct {
	mu   sync.Mutex
	keys map[string]hcp.Sealed
}

func (r *ring) RingKey(_ context.Context, purpose string, fresh hcp.Sealed) (hcp.Sealed, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.keys == nil {
		r.keys = map[string]hcp.Sealed{}
	}
	if _, ok := r.keys[purpose]; !ok {
		r.keys[purpose] = fresh
	}
	return r.keys[purpose], nil
}

func (r *ring) Seal(plain []byte, _ string) (hcp.Sealed, error)  { return plain, nil }
func (r *ring) Open(sealed hcp.Sealed, _ string) ([]byte, error) { return sealed, nil }

func identity(t *testing.T, r *ring, node string, now func() time.Time) *Identity {
	t.Helper()
	i, err := NewIdentity(t.Context(), r, r, node, now)
	if err != nil {
		t.Fatal(err)
	}
	return i
}

// serve starts a server of node "b" and returns its address.
func serve(t *testing.T, id *Identity, handlers map[string]Handler) (addr string, s *Server) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s = Listen(ln, id, handlers, slog.New(slog.DiscardHandler))
	t.Cleanup(func() { _ = s.Close() })
	return ln.Addr().String(), s
}

func echo(_ context.Context, header []byte, s Stream) error {
	if _, err := s.Write(header); err != nil {
		return err
	}
	if _, err := io.Copy(s, s); err != nil {
		return err
	}
	return s.CloseWrite()
}

func TestBytesGoBothWaysAndNothingIsLeft(t *testing.T) {
	defer goleak.VerifyNone(t)
	r := &ring{}
	a, b := identity(t, r, "a", time.Now), identity(t, r, "Knoten b/ü", time.Now)
	addr, srv := serve(t, b, map[string]Handler{"echo": echo})
	defer srv.Close()
	s, err := a.Dial(t.Context(), addr, "Knoten b/ü", "echo", "hello")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	want := make([]byte, 3<<20)
	_, _ = rand.Read(want)
	go func() {
		_, _ = s.Write(want)
		_ = s.CloseWrite()
	}()
	got, err := io.ReadAll(s)
	if err != nil || !bytes.Equal(got, append([]byte(`"hello"`), want...)) {
		t.Errorf("%d bytes came back: %v", len(got), err)
	}
}

// A machine whose clock had stepped ended each stream at once: the nodes' own time, which
// does not follow a step, was given to the sockets, which do.
func TestStreamsOutliveAStepOfTheMachinesClock(t *testing.T) {
	for _, off := range []time.Duration{time.Hour, -time.Hour} {
		own := func() time.Time { return time.Now().Add(off).Round(0) }
		r := &ring{}
		a, b := identity(t, r, "a", own), identity(t, r, "b", own)
		addr, _ := serve(t, b, map[string]Handler{"echo": echo})
		s, err := a.Dial(t.Context(), addr, "b", "echo", "hello")
		if err != nil {
			t.Fatalf("%v: %v", off, err)
		}
		if got, err := io.ReadAll(io.LimitReader(s, 7)); err != nil || string(got) != `"hello"` {
			t.Errorf("%v: %q, %v", off, got, err)
		}
		_ = s.Close()
	}
}

func TestWhoIsNotTheNodeExpectedIsNotSpokenTo(t *testing.T) {
	r := &ring{}
	a, b := identity(t, r, "a", time.Now), identity(t, r, "b", time.Now)
	old := identity(t, r, "old", func() time.Time { return time.Now().Add(-30 * time.Hour) })
	stranger := identity(t, &ring{}, "a", time.Now)
	called := 0
	addr, _ := serve(t, b, map[string]Handler{"k": func(context.Context, []byte, Stream) error { called++; return nil }})
	for what, dial := range map[string]func() (Stream, error){
		"another node's name":      func() (Stream, error) { return a.Dial(t.Context(), addr, "c", "k", nil) },
		"another authority":        func() (Stream, error) { return stranger.Dial(t.Context(), addr, "b", "k", nil) },
		"an expired certificate":   func() (Stream, error) { return old.Dial(t.Context(), addr, "b", "k", nil) },
		"a header beyond all size": func() (Stream, error) { return a.Dial(t.Context(), addr, "b", "k", strings.Repeat("x", maxHeader)) },
	} {
		if s, err := dial(); !hcp.IsCode(err, hcp.CodeUnavailable) {
			t.Errorf("%s: %v %v", what, s, err)
		}
	}
	if _, err := a.Dial(t.Context(), addr, "b", "nothing", nil); !hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		t.Errorf("an unknown kind: %v", err)
	}
	if called != 0 {
		t.Errorf("the handler was called %d times", called)
	}
}

func TestRubbishAndSilenceEndAndOthersAreServed(t *testing.T) {
	r := &ring{}
	a, b := identity(t, r, "a", time.Now), identity(t, r, "b", time.Now)
	addr, srv := serve(t, b, map[string]Handler{"echo": echo,
		"panic": func(context.Context, []byte, Stream) error { panic("planted by the test") }})
	rubbish, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer rubbish.Close()
	if _, err := rubbish.Write([]byte("GET / HTTP/1.1\r\n\r\n")); err != nil {
		t.Fatal(err)
	}
	silent, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	if s, err := a.Dial(t.Context(), addr, "b", "panic", nil); err == nil {
		if _, err := io.ReadAll(s); err != nil && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, io.EOF) {
			t.Logf("the panicked stream ended with %v", err)
		}
		_ = s.Close()
	}
	s, err := a.Dial(t.Context(), addr, "b", "echo", 1)
	if err != nil {
		t.Fatal(err)
	}
	_ = s.CloseWrite()
	if got, _ := io.ReadAll(s); string(got) != "1" {
		t.Errorf("after the rubbish: %q", got)
	}
	_ = s.Close()
	if err := srv.Close(); err != nil { // returns although the silent one still sits there
		t.Error(err)
	}
}

func TestCloseEndsStreamsUnderWay(t *testing.T) {
	r := &ring{}
	a, b := identity(t, r, "a", time.Now), identity(t, r, "b", time.Now)
	addr, srv := serve(t, b, map[string]Handler{"echo": echo})
	s, err := a.Dial(t.Context(), addr, "b", "echo", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := srv.Close(); err != nil {
		t.Error(err)
	}
	if _, err := io.ReadAll(s); err == nil {
		t.Log("the stream ended cleanly")
	}
	if _, err := a.Dial(t.Context(), addr, "b", "echo", nil); !hcp.IsCode(err, hcp.CodeUnavailable) || hcp.AsError(err).RetryAfter == 0 {
		t.Errorf("after the close: %v", err)
	}
}

func TestACertificateIsMadeAnewBeforeItEnds(t *testing.T) {
	now := time.Now()
	i := identity(t, &ring{}, "a", func() time.Time { return now })
	first, err := i.certificate()
	if err != nil {
		t.Fatal(err)
	}
	if again, _ := i.certificate(); again != first {
		t.Error("it was made anew at once")
	}
	now = now.Add(lifetime/2 + time.Minute)
	if again, _ := i.certificate(); again == first {
		t.Error("it was not made anew at half its life")
	}
}

func TestAllNodesKnowTheSameSecretAndOnlyThey(t *testing.T) {
	r := &ring{}
	a, b := identity(t, r, "a", time.Now), identity(t, r, "b", time.Now)
	if a.Secret("nats") != b.Secret("nats") || a.Secret("nats") == a.Secret("other") ||
		a.Secret("nats") == identity(t, &ring{}, "a", time.Now).Secret("nats") {
		t.Error("the secrets are not what they should be")
	}
	if said := fmt.Sprintf("%v %+v %#v", a, a, a); strings.Contains(said, a.Secret("nats")) {
		t.Error("an identity prints its secret")
	}
}
