package simulated_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/backendtest"
	"github.com/lotuscloud/hcp/internal/providers/simulated"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

func TestNetworkConformance(t *testing.T) {
	backendtest.Run(t, backendtest.Suite{
		Driver:      network.SimulatedDriver(new(simulated.World)),
		Unreachable: backend.Config{Options: map[string]string{"down": "true"}},
		Fixture:     backendtest.Network,
	})
}

func TestDNSConformance(t *testing.T) {
	backendtest.Run(t, backendtest.Suite{
		Driver:      dns.SimulatedDriver(new(simulated.World)),
		Unreachable: backend.Config{Options: map[string]string{"down": "true"}},
		Fixture:     backendtest.DNS,
	})
}

func TestInvalidOptionsAreRefused(t *testing.T) {
	for key, value := range map[string]string{"mtu": "100", "dns_servers": "ns1", "down": "maybe"} {
		_, err := network.SimulatedDriver(new(simulated.World)).Open(backend.Config{Options: map[string]string{key: value}})
		if !hcp.IsCode(err, hcp.CodeInvalidRequest) {
			t.Errorf("%s=%s: %v; want INVALID_REQUEST", key, value, err)
		}
	}
}

func TestObjectStorageConformance(t *testing.T) {
	w := new(objectstore.Simulator)
	backendtest.RunObjectStorage(t, backendtest.Suite{
		Driver:      w.Driver(),
		Unreachable: backend.Config{Options: map[string]string{"down": "true"}},
		Fixture:     backendtest.ObjectStorage,
	}, backendtest.Data{
		Put: func(_ *testing.T, b objectstore.Bucket, _ objectstore.Key) {
			w.Fill(b.Name, objectstore.Usage{Bytes: 4096, Objects: 1})
		},
		Lose: func(_ *testing.T, b objectstore.Bucket) { w.Lose(b.Name) },
	})
}
