//go:build linux

package gateway

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net"
	"net/http"
	"path"
	"strconv"

	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

// control is the server for the pods and their nodes. The whole VPC reaches it, so each path ends with its own signature.
type control struct {
	address, secret string
	sources         *sources
}

func (c control) signed(resource string) string {
	mac := hmac.New(sha256.New, []byte(c.secret))
	_, _ = mac.Write([]byte(resource)) // A hash never fails.
	return resource + "/" + hex.EncodeToString(mac.Sum(nil)[:16])
}

// Drain implements fleet.Links.
func (c control) Drain(replica string) (host string, port int, path string) {
	return c.address, workload.ControlPort, c.signed("/drain/" + replica)
}

// Source implements fleet.Links.
func (c control) Source(s workload.Source) string {
	return fmt.Sprint("http://", net.JoinHostPort(c.address, strconv.Itoa(workload.ControlPort)), c.signed("/sources/"+s.SHA256))
}

func (c control) handler(drain func(context.Context, string)) http.Handler {
	routes := http.NewServeMux()
	routes.HandleFunc("GET /drain/{replica}/{signature}", func(_ http.ResponseWriter, r *http.Request) {
		drain(r.Context(), r.PathValue("replica"))
	})
	routes.HandleFunc("GET /sources/{sha256}/{signature}", func(w http.ResponseWriter, r *http.Request) {
		if err := c.sources.writeTar(w, r.PathValue("sha256")); err != nil {
			panic(http.ErrAbortHandler) // The pod must not take a part for the whole.
		}
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !hmac.Equal([]byte(r.URL.Path), []byte(c.signed(path.Dir(r.URL.Path)))) {
			http.NotFound(w, r)
			return
		}
		routes.ServeHTTP(w, r)
	})
}
