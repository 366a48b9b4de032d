package simulated

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/backendtest"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

func TestNetworkConformance(t *testing.T) {
	backendtest.Run(t, backendtest.Suite{
		Driver:      new(World).Driver(backend.Network),
		Unreachable: backend.Config{Options: map[string]string{"down": "true"}},
		Fixture:     backendtest.Network,
	})
}

func TestDNSConformance(t *testing.T) {
	backendtest.Run(t, backendtest.Suite{
		Driver:      new(World).Driver(backend.DNS),
		Unreachable: backend.Config{Options: map[string]string{"down": "true"}},
		Fixture:     backendtest.DNS,
	})
}

func TestInvalidOptionsAreRefused(t *testing.T) {
	for key, value := range map[string]string{"mtu": "100", "dns_servers": "ns1", "down": "maybe"} {
		_, err := new(World).Driver(backend.Network).Open(backend.Config{Options: map[string]string{key: value}})
		if !hcp.IsCode(err, hcp.CodeInvalidRequest) {
			t.Errorf("%s=%s: %v; want INVALID_REQUEST", key, value, err)
		}
	}
}

func TestObjectStorageConformance(t *testing.T) {
	w := new(World)
	backendtest.RunObjectStorage(t, backendtest.Suite{
		Driver:      w.Driver(backend.ObjectStorage),
		Unreachable: backend.Config{Options: map[string]string{"down": "true"}},
		Fixture:     backendtest.ObjectStorage,
	}, backendtest.Data{
		Put: func(_ *testing.T, b objectstore.Bucket, _ objectstore.Key) {
			w.Fill(b.Name, objectstore.Usage{Bytes: 4096, Objects: 1})
		},
		Lose: func(_ *testing.T, b objectstore.Bucket) { w.Lose(b.Name) },
	})
}
