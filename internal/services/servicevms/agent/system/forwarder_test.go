//go:build linux

package system

import (
	"encoding/pem"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func TestTheForwarderKeepsRequestsAsSignedAndHidesTheEndpoint(t *testing.T) {
	store := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/moved" {
			http.Redirect(w, r, "https://internal.example", http.StatusTemporaryRedirect)
		}
		_, _ = fmt.Fprint(w, r.Host, r.RequestURI)
	}))
	defer store.Close()
	var f forwarder
	send := func(method, target string) string {
		w := httptest.NewRecorder()
		f.ServeHTTP(w, httptest.NewRequest(method, target, nil))
		return fmt.Sprint(w.Code, " ", w.Header().Get("Location"), w.Body)
	}
	trust := func(ca []byte) {
		proxy, err := newProxy(protocol.ObjectStore{Endpoint: store.URL, CA: string(ca)}, slog.New(slog.DiscardHandler))
		must(t, err)
		f.proxy.Store(proxy)
	}
	const signed, unavailable = "other.example/bucket//a%2Fb/../%3D?uploads&prefix=a;b%20c", "502 the object store is not available\n"

	equal(t, "without a store", send("GET", "/"), "503 the member has no object store\n")
	trust(nil)
	equal(t, "with an unknown CA", send("GET", "/"), unavailable)
	trust(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: store.Certificate().Raw}))
	equal(t, "a request", send("GET", "https://"+signed), "200 "+signed)
	equal(t, "a redirect", send("GET", "/moved"), unavailable)
	equal(t, "a tunnel", send("CONNECT", "other.example:443"), "405 only S3 requests are forwarded\n")
	store.Close()
	equal(t, "a store that is down", send("GET", "/"), unavailable)
}
