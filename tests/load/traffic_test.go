package load

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

// traffic counts what clients send to PostgreSQL.
type traffic struct{ statements, roundTrips atomic.Int64 }

// count reads the messages of one unencrypted connection until it ends.
func (c *traffic) count(client io.Reader) {
	// The startup message has no type, so it gets a placeholder.
	in := bufio.NewReaderSize(io.MultiReader(strings.NewReader("-"), client), 1<<20)
	for {
		header, err := in.Peek(5)
		if err != nil {
			return
		}
		const execute, query, sync = 'E', 'Q', 'S'
		if header[0] == execute || header[0] == query {
			c.statements.Add(1)
		}
		if header[0] == sync || header[0] == query {
			c.roundTrips.Add(1)
		}
		if _, err := in.Discard(1 + int(binary.BigEndian.Uint32(header[1:]))); err != nil {
			return
		}
	}
}

// countTraffic points the database's URL at a counting proxy.
func (d *database) countTraffic(t testing.TB) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	d.url = strings.Replace(d.url, d.server.Addr(), listener.Addr().String(), 1)
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go d.forward(client)
		}
	}()
}

func (d *database) forward(client net.Conn) {
	defer func() { _ = client.Close() }()
	server, err := net.Dial("tcp", d.server.Addr())
	if err != nil {
		return
	}
	go func() {
		d.traffic.count(io.TeeReader(client, server))
		_ = server.Close()
	}()
	_, _ = io.Copy(client, server)
}

func TestAPipelineIsOneRoundTrip(t *testing.T) {
	var sent bytes.Buffer
	client := pgproto3.NewFrontend(nil, &sent)
	for _, message := range []pgproto3.FrontendMessage{&pgproto3.StartupMessage{}, &pgproto3.Bind{}, &pgproto3.Execute{},
		&pgproto3.Bind{}, &pgproto3.Execute{}, &pgproto3.Sync{}, &pgproto3.Query{String: "SELECT 1"}} {
		client.Send(message)
	}
	check(t, client.Flush())
	var c traffic
	c.count(&sent)
	if c.statements.Load() != 3 || c.roundTrips.Load() != 2 {
		t.Errorf("counted %d statements in %d round trips, want 3 in 2", c.statements.Load(), c.roundTrips.Load())
	}
}
