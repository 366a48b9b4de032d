package client_test

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// A certificate of an unknown authority was asked for again, and again, for seconds.
func TestACertificateThatIsNotTrustedIsSaidAtOnce(t *testing.T) {
	var connections atomic.Int32
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		if s == http.StateNew {
			connections.Add(1)
		}
	}
	server.StartTLS()
	defer server.Close()
	c, err := client.New(server.URL, "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Version(t.Context()); !hcp.IsCode(err, hcp.CodeUnavailable) || connections.Load() != 1 {
		t.Errorf("%d connections, %v", connections.Load(), err)
	}
}
