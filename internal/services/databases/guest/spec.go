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

	"github.com/lotuscloud/hcp/internal/services/databases/postgres"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

type config = postgres.Config // Document has a field named Config.

// spec is a document whose texts are safe in configuration files. Its peers are sorted by name.
type spec struct {
	protocol.Document
	config
	client *http.Client // for etcd and Patroni
}

var (
	memberName = regexp.MustCompile(`^[a-z][a-z0-9]*$`)
	verifier   = regexp.MustCompile(`^SCRAM-SHA-256\$[A-Za-z0-9+/=:$]+$`)
)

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
	s.client = &http.Client{Transport: &http.Transport{
		DialContext:         dial,
		TLSClientConfig:     &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, Certificates: []tls.Certificate{identity}},
		TLSHandshakeTimeout: 10 * time.Second,
		IdleConnTimeout:     time.Minute,
	}}
	return s, errors.Join(s.checkPeers(), checkConfig(s.config))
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

func checkConfig(c config) error {
	var errs []error
	checkName := func(name, builtIn string) {
		if name != builtIn {
			errs = append(errs, postgres.CheckName(name))
		}
	}
	for name, value := range c.Parameters {
		errs = append(errs, postgres.CheckParameter(name, value))
	}
	for name, secret := range c.Users {
		checkName(name, postgres.Admin)
		if !verifier.MatchString(secret) {
			errs = append(errs, fmt.Errorf("user %q has no SCRAM verifier", name))
		}
	}
	for name, database := range c.Databases {
		checkName(name, postgres.DefaultDatabase)
		checkName(database.Owner, postgres.Admin)
		for _, extension := range database.Extensions {
			if !slices.Contains(postgres.Extensions(), extension) {
				errs = append(errs, fmt.Errorf("extension %q is not available in this image; upgrade the database", extension))
			}
		}
	}
	for _, repo := range repositories(c) {
		if strings.ContainsAny(repo.Bucket+repo.Region+repo.AccessKey+repo.SecretKey+repo.Passphrase, "\r\n") {
			errs = append(errs, errors.New("a setting of the archive contains a line break"))
		}
	}
	return errors.Join(errs...)
}

func repositories(c config) []postgres.Repository {
	var all []postgres.Repository
	if c.Backups != nil {
		all = append(all, c.Backups.Repository)
	}
	if c.Restore != nil {
		all = append(all, c.Restore.Repository)
	}
	return all
}

func (s *spec) bucket() string {
	if s.Backups == nil {
		return ""
	}
	return s.Backups.Bucket
}

func (s *spec) isSingle() bool { return len(s.Peers) == 1 }
