package member

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// Settings is a name for contract.Config, because Document has a field Config.
type Settings = contract.Config

// Spec is a document whose texts are safe in configuration files. Its peers are sorted by name. It is never modified.
type Spec struct {
	protocol.Document
	Settings
	Machine
	// ClientTLS has the member's certificate, and trusts the group's.
	ClientTLS *tls.Config
}

var memberName = regexp.MustCompile(`^[a-z][a-z0-9]*$`)

// Parse leaves Machine zero.
func Parse(d protocol.Document, engine contract.Engine) (*Spec, error) {
	s := &Spec{Document: d}
	s.Peers = slices.SortedFunc(slices.Values(d.Peers), func(a, b protocol.Peer) int { return strings.Compare(a.Name, b.Name) })
	if err := json.Unmarshal(d.Config, &s.Settings); err != nil {
		return nil, fmt.Errorf("the configuration is invalid: %w", err)
	}
	identity, err := tls.X509KeyPair([]byte(d.TLS.Certificate), []byte(d.TLS.Key))
	if err != nil {
		return nil, fmt.Errorf("the member's certificate is invalid: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(d.TLS.CA))
	s.ClientTLS = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, Certificates: []tls.Certificate{identity}}
	return s, errors.Join(s.checkPeers(), engine.Check(s.Settings))
}

func (s *Spec) checkPeers() error {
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

// IsFounder reports whether this member may create the database.
func (s *Spec) IsFounder() bool { return s.MayInitialize && s.Member == s.Peers[0].Name }

// IsSingle reports whether it is the only member.
func (s *Spec) IsSingle() bool { return len(s.Peers) == 1 }
