package proxmox

import (
	"bytes"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// clientOf returns a client with one endpoint for each handler.
func clientOf(t *testing.T, handlers ...http.HandlerFunc) *client {
	t.Helper()
	var endpoints []*url.URL
	var ca []byte
	for _, handler := range handlers {
		server := httptest.NewTLSServer(handler)
		t.Cleanup(server.Close)
		endpoints = append(endpoints, &url.URL{Scheme: "https", Host: server.Listener.Addr().String()})
		ca = append(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})...)
	}
	c, err := newClient(endpoints, credentials{TokenID: "a@pve!b", TokenSecret: "secret", CA: string(ca)}, false, clock.Real().Now, t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.close)
	return c
}

// go-proxmox reads a response without a limit, so an endless one would exhaust the memory.
func TestAnOversizedResponseIsAnError(t *testing.T) {
	c := clientOf(t, func(rw http.ResponseWriter, _ *http.Request) {
		spaces := bytes.Repeat([]byte(" "), 1<<20)
		for range maxResponse/len(spaces) + 1 {
			_, _ = rw.Write(spaces)
		}
	})
	err := c.get(t.Context(), "/nodes", nil, nil)
	if _, isTooLarge := errors.AsType[*http.MaxBytesError](err); !isTooLarge {
		t.Fatalf("got %v, want the size limit", err)
	}
}

// A reverse proxy can answer a change with a page of its own, after it passed the change on.
func TestAChangeWithAnUnreadableResponseHasAnUnknownOutcome(t *testing.T) {
	c := clientOf(t, func(rw http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(rw, "<html>") })
	err := fail(c.change(t.Context(), http.MethodPost, "/x", url.Values{"a": {"1"}}, nil), opChange)
	if !hcp.IsCode(err, hcp.CodeOutcomeUnknown) {
		t.Fatalf("got %v, want an unknown outcome", err)
	}
}
