package guest

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/etcd"
	"github.com/lotuscloud/hcp/internal/services/databases/postgres"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

type config = contract.Config // Document has a field named Config.

// spec is a document whose texts are safe in configuration files. Its peers are sorted by name.
type spec struct {
	protocol.Document
	config
	client etcd.Client // for etcd and Patroni
}

var memberName = regexp.MustCompile(`^[a-z][a-z0-9]*$`)

func parse(d protocol.Document, dial agent.Dial) (*spec, error) {
	s := &spec{Document: d}
	s.Peers = slices.SortedFunc(slices.Values(d.Peers), func(a, b protocol.Peer) int { return strings.Compare(a.Name, b.Name) })
	if err := json.Unmarshal(d.Config, &s.config); err != nil {
		return nil, fmt.Errorf("the configuration is invalid: %w", err)
	}
	identity, err := tls.X509KeyPair([]byte(d.TLS.Certificate), []byte(d.TLS.Key))
	if err != nil {
		return nil, fmt.Errorf("the member's certificate is invalid: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(d.TLS.CA))
	s.client.HTTP = &http.Client{Transport: &http.Transport{
		DialContext:         dial,
		TLSClientConfig:     &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, Certificates: []tls.Certificate{identity}},
		TLSHandshakeTimeout: 10 * time.Second,
		IdleConnTimeout:     time.Minute,
	}}
	return s, errors.Join(s.checkPeers(), postgres.Engine().Check(s.config))
}

func (s *spec) checkPeers() error {
	for _, peer := range s.Peers {
		if _, err := netip.ParseAddr(peer.Address); err != nil || !memberName.MatchString(peer.Name) {
			return fmt.Errorf("member %q has an invalid name or address", peer.Name)
		}
	}
	if !slices.ContainsFunc(s.Peers, func(p protocol.Peer) bool { return p.Name == s.Member }) {
		return fmt.Errorf("member %q is not in its group", s.Member)
	}
	return nil
}

func (s *spec) isSingle() bool { return len(s.Peers) == 1 }
