// Package agenttest runs real agents without hcpd: Server stands in for its listener, and Machine for a VM.
// Only tests may import it. Start reading at NewServer.
package agenttest

import (
	"crypto/ed25519"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// Group is the group of all seeds.
const Group = "group_test"

// Server serves given documents and records reports. Like hcpd, it binds a member to the first key that has its token.
type Server struct {
	*httptest.Server
	t testing.TB
	// IsDown makes it cut every request, as if hcpd had stopped.
	IsDown atomic.Bool
	key    string

	mu        sync.Mutex
	documents map[string]protocol.Document
	reports   map[string]protocol.Report
	keys      map[string]string
}

// NewServer serves on a listener until Close or the end of the test.
func NewServer(t testing.TB, listener net.Listener) *Server {
	t.Helper()
	_, key, err := ed25519.GenerateKey(nil)
	must(t, err)
	identity, err := protocol.Identity(key)
	must(t, err)
	s := &Server{
		t:         t,
		key:       protocol.Fingerprint(identity.Leaf),
		documents: map[string]protocol.Document{},
		reports:   map[string]protocol.Report{},
		keys:      map[string]string{},
	}
	routes := http.NewServeMux()
	routes.HandleFunc("POST "+protocol.SyncPath, s.sync)
	s.Server = &httptest.Server{Listener: listener, TLS: protocol.ServerTLS(identity), Config: &http.Server{Handler: routes}}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

// Seed returns the seed for a new VM of a member, and forgets the key and the report of its last one.
func (s *Server) Seed(member string) protocol.Seed {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.keys, member)
	delete(s.reports, member)
	endpoints := []string{s.Listener.Addr().String()}
	return protocol.Seed{Endpoints: endpoints, ServerKey: s.key, Group: Group, Member: member, Token: "of " + member}
}

// Publish sets the document of d.Member. The caller must not change its maps and slices afterwards.
func (s *Server) Publish(d protocol.Document) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.documents[d.Member] = d
}

// Report returns the last report of a member.
func (s *Server) Report(member string) protocol.Report {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reports[member]
}

// Await returns the first report of a member that is as wanted.
func (s *Server) Await(member, what string, isWanted func(protocol.Report) bool) (r protocol.Report) {
	s.t.Helper()
	if !Poll(func() bool { r = s.Report(member); return isWanted(r) }) {
		last, _ := json.Marshal(r)
		s.t.Fatalf("%s never reported %s; its last report is %s", member, what, last)
	}
	return r
}

// Poll reports whether a condition came true within five minutes.
func Poll(isTrue func() bool) bool {
	deadline, ticks := time.After(5*time.Minute), time.Tick(250*time.Millisecond)
	for !isTrue() {
		select {
		case <-ticks:
		case <-deadline:
			return false
		}
	}
	return true
}

func (s *Server) sync(w http.ResponseWriter, r *http.Request) {
	if s.IsDown.Load() {
		panic(http.ErrAbortHandler)
	}
	var in protocol.Sync
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, protocol.MaxSyncBytes)).Decode(&in); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	key, bound := protocol.Fingerprint(r.TLS.PeerCertificates[0]), s.keys[in.Member]
	d, isPublished := s.documents[in.Member]
	if !isPublished || in.Token != "of "+in.Member || bound != "" && bound != key {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	s.keys[in.Member], s.reports[in.Member] = key, in.Report
	if d.Generation == in.Report.Received {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	_ = json.NewEncoder(w).Encode(d) // The agent asks again.
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
