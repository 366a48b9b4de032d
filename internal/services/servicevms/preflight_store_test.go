package servicevms

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

// DZ3: the preflight said that nothing was missing, although no guest could reach the object storage.
func TestThePreflightFindsAnObjectStorageOnTheLoopback(t *testing.T) {
	for public, want := range map[string]int{
		"":                       1,
		"http://localhost:7480":  1,
		"http://[::1]:7480":      1,
		"http://0.0.0.0:7480":    1,
		"http://192.0.2.10:7480": 0,
		"https://s3.example.net": 0,
	} {
		provider := backend.Provider{Driver: "rgw", Endpoint: "http://127.0.0.1:7480"}
		if public != "" {
			provider.Options = map[string]string{objectstore.OptionPublicEndpoint: public}
		}
		var found problems
		if found.checkObjectStore(provider); len(found) != want {
			t.Errorf("the public endpoint %q gives %v", public, found)
		}
	}
}
