package rgw_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/backendtest"
	"github.com/lotuscloud/hcp/internal/services/buckets/rgw"
)

// A proxy's error page must never count as a bucket that is gone or empty.
func TestOtherServersAreNotBelieved(t *testing.T) {
	for _, status := range []int{200, 302, 404, 503} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			_, _ = w.Write([]byte("<html><body>maintenance</body></html>"))
		}))
		defer server.Close()
		g, b := open(t, config(cephtest.Gateway{Endpoint: server.URL, AccessKey: "a", SecretKey: "b"})), backendtest.Bucket("prj_a", "b")
		_, _, checkErr := g.Check(t.Context())
		_, removeErr := g.Sync(t.Context(), b.ID, backendtest.Want(nil))
		_, usageErr := g.Usage(t.Context(), b.Name)
		_, purgeErr := g.Purge(t.Context(), b.Name)
		for call, err := range map[string]error{"Check": checkErr, "Sync": removeErr, "Usage": usageErr, "Purge": purgeErr} {
			if !hcp.IsCode(err, hcp.CodeProviderUnavailable) {
				t.Errorf("%s with status %d: %v; want PROVIDER_UNAVAILABLE", call, status, err)
			}
		}
	}
}

// Open does not connect.
func TestInvalidSettingsAreRefused(t *testing.T) {
	for pointer, change := range map[string]func(*backend.Config){
		"/endpoint 1":               func(c *backend.Config) { c.Endpoint = "http://s3.example.net" },
		"/endpoint 2":               func(c *backend.Config) { c.Endpoint = "https://s3.example.net/admin" },
		"/endpoint 3":               func(c *backend.Config) { c.Endpoint = "https://user:secret@s3.example.net" },
		"/options/public_endpoint ": func(c *backend.Config) { c.Options = map[string]string{"public_endpoint": "s3.example.net"} },
		"/options/allow_http ":      func(c *backend.Config) { c.Options = map[string]string{"allow_http": "yes"} },
		"/credentials/secret_key ":  func(c *backend.Config) { delete(c.Credentials, "secret_key") },
		"/credentials/ca ":          func(c *backend.Config) { c.Credentials["ca"] = "text" },
	} {
		c := config(cephtest.Gateway{Endpoint: "https://s3.example.net/", AccessKey: "a", SecretKey: "b"})
		open(t, c)
		change(&c)
		if _, err := rgw.Driver().Open(c); !hcp.IsCode(err, hcp.CodeInvalidRequest) || hcp.AsError(err).Fields[0].Pointer != strings.Fields(pointer)[0] {
			t.Errorf("%s: %v", pointer, err)
		}
	}
}
