// Package server is the part of the edge that runs in hcpd.
package server

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"

	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/internal/services/edge"
)

// Service returns what the service adds to hcpd.
func Service() service.Service {
	return service.Service{Open: open, CheckSettings: func(c config.Config) error {
		_, err := roots(c)
		return err
	}}
}

func open(d service.Deps) (service.Instance, error) {
	pool, err := roots(d.Config)
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: pool}, DisableKeepAlives: true}
	s := edge.Service{
		Store:     d.Store,
		Sealer:    d.Sealer,
		Providers: d.Providers,
		Directory: edge.Directory().Of(d.Config),
		DNSWait:   edge.DNSWait().Of(d.Config),
		HTTP:      &http.Client{Transport: transport},
	}
	return service.Instance{Shared: s, CreateGuards: map[string]admission.Guard{edge.KindCertificate: s.GuardCertificate}}, err
}

// roots returns nil for the system's.
func roots(c config.Config) (*x509.CertPool, error) {
	path := edge.DirectoryCAFile().Of(c)
	if path == "" {
		return nil, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("acme.ca_file: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("acme.ca_file: %s has no certificate in PEM", path)
	}
	return pool, nil
}
