package ovn

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

type byteCounter struct{ atomic.Int64 }

func (c *byteCounter) Write(p []byte) (int, error) { c.Add(int64(len(p))); return len(p), nil }

// countBytes connects the provider through a proxy that counts both directions.
func (c *cloud) countBytes() *byteCounter {
	t, transferred := c.t, new(byteCounter)
	listener, err := net.Listen("unix", filepath.Join(c.Dir, "counted.sock"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	server, err := net.Dial("unix", filepath.Join(c.Dir, "nb.sock"))
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		defer func() { _ = server.Close() }()
		if client, err := listener.Accept(); err == nil {
			go func() { _, _ = io.Copy(client, io.TeeReader(server, transferred)); _ = client.Close() }()
			_, _ = io.Copy(server, io.TeeReader(client, transferred))
		}
	}()
	config := configOf(c.Central)
	config.Endpoint = c.Endpoint("counted")
	c.provider = openProvider(t, config)
	return transferred
}

func TestSyncTransfersNoMoreBesideManyPorts(t *testing.T) {
	c := startCloud(t)
	transferred := c.countBytes()
	port := func(i int) network.Port {
		return network.Port{ID: fmt.Sprint("port", i), Subnet: "subnet_back_t", MAC: fmt.Sprintf("52:54:00:00:01:%02x", i),
			Addresses: []netip.Addr{ip(fmt.Sprint("10.0.2.", i))}, Secured: true, Groups: []string{"sg_web_t"}}
	}
	cost := func() int64 {
		before := transferred.Load()
		c.put(network.VM{ID: "vm_one", Ports: []network.Port{port(10)}})
		c.remove("vm_one")
		for _, id := range []string{"subnet_back_t", "sg_web_t"} {
			c.put(c.object(id))
		}
		return transferred.Load() - before
	}
	few, others := cost(), network.VM{ID: "vm_others"}
	for i := range 100 {
		others.Ports = append(others.Ports, port(100+i))
	}
	c.put(others)
	if many := cost(); many > few+2000 { // One list of the other ports would take 4,800 bytes.
		t.Errorf("the same Syncs transfer %d bytes beside 2 ports, and %d beside 102", few, many)
	}
}
