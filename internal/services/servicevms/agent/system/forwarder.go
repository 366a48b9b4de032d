//go:build linux

package system

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// forwarder serves agent.ObjectStoreAddress, the only way from the namespace to the management network.
type forwarder struct {
	log         *slog.Logger
	isListening bool
	certificate atomic.Pointer[tls.Certificate]
	proxy       atomic.Pointer[httputil.ReverseProxy]
}

func (f *forwarder) configure(d protocol.Document) error {
	if d.ObjectStore == nil {
		f.proxy.Store(nil)
		return nil
	}
	certificate, err := tls.X509KeyPair([]byte(d.TLS.Certificate), []byte(d.TLS.Key))
	if err != nil {
		return err
	}
	proxy, err := newProxy(*d.ObjectStore, f.log)
	if err != nil {
		return err
	}
	f.certificate.Store(&certificate)
	f.proxy.Store(proxy)
	if f.isListening {
		return nil
	}
	return inNamespace(f.listen)
}

func (f *forwarder) listen() error {
	listener, err := tls.Listen("tcp4", agent.ObjectStoreAddress, &tls.Config{
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return f.certificate.Load(), nil },
	})
	if err != nil {
		return err
	}
	f.isListening = true
	server := &http.Server{Handler: f, ReadHeaderTimeout: time.Minute, ErrorLog: slog.NewLogLogger(f.log.Handler(), slog.LevelWarn)}
	go func() { panic(server.Serve(listener)) }() // Nothing closes the listener, and systemd restarts the agent.
	return nil
}

func (f *forwarder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch proxy := f.proxy.Load(); {
	case proxy == nil:
		http.Error(w, "the member has no object store", http.StatusServiceUnavailable)
	case r.Method == http.MethodConnect || r.Header.Get("Upgrade") != "":
		http.Error(w, "only S3 requests are forwarded", http.StatusMethodNotAllowed)
	default:
		proxy.ServeHTTP(w, r)
	}
}

// newProxy leaves the Host header, the path and the query as they were signed. Tenants read the engines' logs, so the
// cause of a failure, which names the operator's addresses, goes only to the agent's.
func newProxy(store protocol.ObjectStore, log *slog.Logger) (*httputil.ReverseProxy, error) {
	endpoint, err := url.Parse(store.Endpoint)
	if err != nil {
		return nil, err
	}
	var roots *x509.CertPool
	if store.CA != "" {
		if roots, err = x509.SystemCertPool(); err != nil {
			return nil, err
		}
		roots.AppendCertsFromPEM([]byte(store.CA))
	}
	return &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			signed := r.In.URL
			r.Out.URL = &url.URL{Scheme: endpoint.Scheme, Host: endpoint.Host, Path: signed.Path, RawPath: signed.RawPath, RawQuery: signed.RawQuery}
		},
		Transport: &http.Transport{
			DialContext:         (&net.Dialer{Timeout: 10 * time.Second}).DialContext,
			TLSClientConfig:     &tls.Config{RootCAs: roots},
			TLSHandshakeTimeout: 10 * time.Second,
			IdleConnTimeout:     30 * time.Second,
			MaxIdleConnsPerHost: 8,
			DisableCompression:  true,
		},
		ModifyResponse: func(r *http.Response) error {
			// Redirects and the error pages of load balancers name hosts too.
			if location := r.Header.Get("Location"); r.StatusCode/100 == 3 && location != "" || r.StatusCode/100 == 5 {
				return fmt.Errorf("%s answered %s %s", endpoint.Host, r.Status, location)
			}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			log.Warn("the member cannot reach the object store", "error", err)
			http.Error(w, "the object store is not available", http.StatusBadGateway)
		},
	}, nil
}
