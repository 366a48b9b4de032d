package agent

import (
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func TestTheClientTriesAllEndpointsAndKeepsItsKey(t *testing.T) {
	serve := func() *agenttest.Server {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := agenttest.NewServer(t, listener)
		server.Publish(protocol.Document{Member: "m1", Generation: 1})
		return server
	}
	seed := serve().Seed("m1")
	seed.Endpoints = append(serve().Seed("m1").Endpoints, seed.Endpoints...)
	// JSON makes this log larger than a request may be.
	report := protocol.Report{Log: slices.Repeat([]string{strings.Repeat("<", protocol.MaxTextBytes)}, protocol.MaxLogLines)}
	startIn := func(dir string) ([]byte, error) {
		c, err := newClient(seed, dir, time.Now)
		if err != nil {
			t.Fatal(err)
		}
		return c.exchange(t.Context(), report)
	}
	dir := t.TempDir()
	for range 2 {
		if document, err := startIn(dir); err != nil || len(document) == 0 {
			t.Fatalf("got %q, %v", document, err)
		}
	}
	_, err := startIn(t.TempDir())
	for _, cause := range []string{"does not have the key", "refuses this VM"} {
		if err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("with another key: got %v, want %q", err, cause)
		}
	}
}

func TestAWrongClockIsAConditionUntilItIsSet(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := agenttest.NewServer(t, listener)
	server.Publish(protocol.Document{Member: "m1", Generation: 1})
	var offset time.Duration
	c, err := newClient(server.Seed("m1"), t.TempDir(), func() time.Time { return time.Now().Add(offset) })
	if err != nil {
		t.Fatal(err)
	}
	for _, offset = range []time.Duration{5 * time.Minute, -time.Hour, 0} {
		for range 2 {
			if _, err := c.exchange(t.Context(), protocol.Report{}); err != nil {
				t.Fatal(err)
			}
		}
		if got := server.Report("m1").Conditions; (len(got) == 1) != (offset != 0) {
			t.Errorf("with an offset of %s, the conditions are %v", offset, got)
		}
	}
}
