package api_test

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api"
)

// Server embeds Deps, so a program can set them between New and Listen.
func TestDepsThatAreSetAfterNewTakeEffect(t *testing.T) {
	server, err := api.New(t.Context(), newWorld(t).deps)
	must(t, err)
	observed := make(chan api.Observation, 1)
	server.Version, server.Metrics = "set-later", func(o api.Observation) { observed <- o }
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	served := make(chan error, 1)
	go func() { served <- server.Listen(ln) }()

	res, err := http.Get("http://" + ln.Addr().String() + "/v1/version")
	must(t, err)
	body, err := io.ReadAll(res.Body)
	must(t, err)
	must(t, res.Body.Close())
	if !strings.Contains(string(body), "set-later") {
		t.Errorf("the server has another version: %s", body)
	}
	<-observed
	must(t, server.Shutdown(t.Context()))
	must(t, <-served)
}
