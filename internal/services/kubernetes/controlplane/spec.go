package controlplane

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/kubeapi"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

const loopback = "127.0.0.1"

type config = k8s.Config

// spec is a valid document, and the clients for it.
type spec struct {
	protocol.Document
	config

	version          string // of this member
	endpoint         string // the virtual IP
	pods, services   netip.Prefix
	ca, frontProxyCA tls.Certificate
	tokenKey         string

	// group reaches etcd and the object store.
	group *http.Client
	// These have all rights. api is this member's API server, and leaderAPI the one at the virtual IP.
	api, leaderAPI, controllerManager, scheduler *kubeapi.Client
}

var (
	minorVersion = regexp.MustCompile(`^1\.[0-9]+$`)
	hostName     = regexp.MustCompile(`^[\w.:*-]{1,253}$`)
)

// parse checks each value that gets into a path, a unit or a certificate.
func parse(d protocol.Document) (*spec, error) {
	s := &spec{Document: d, endpoint: d.Network.VirtualIPs[k8s.EndpointIP]}
	if err := json.Unmarshal(d.Config, &s.config); err != nil {
		return nil, err
	}
	s.version = s.Versions[s.Member]
	s.pods, _ = netip.ParsePrefix(s.PodCIDR)
	s.services, _ = netip.ParsePrefix(s.ServiceCIDR)
	s.ca, _ = loadPair(s.Keys.CA.Certificate + s.Keys.CA.Key)
	s.frontProxyCA, _ = loadPair(s.Keys.FrontProxyCA.Certificate + s.Keys.FrontProxyCA.Key)
	s.tokenKey = toSEC1(s.Keys.ServiceAccount)
	switch {
	case !minorVersion.MatchString(s.version):
		return nil, fmt.Errorf("%q is not a minor version of Kubernetes", s.version)
	case s.endpoint == "":
		return nil, errors.New("the API server has no virtual IP")
	case !s.pods.Addr().Is4() || !s.services.Addr().Is4() || s.pods.Overlaps(s.services):
		return nil, fmt.Errorf("the pod CIDR %q and the service CIDR %q are not two separate IPv4 ranges", s.PodCIDR, s.ServiceCIDR)
	case slices.ContainsFunc(s.Names, func(name string) bool { return !hostName.MatchString(name) }):
		return nil, fmt.Errorf("one of %q is not a DNS name or an IP address", s.Names)
	case s.ca.Leaf == nil || s.frontProxyCA.Leaf == nil || s.tokenKey == "":
		return nil, errors.New("the cluster's keys are not valid")
	case s.Backups != nil && s.Backups.RetentionDays < 1:
		return nil, errors.New("backups must be kept for at least one day")
	case s.Restore != nil && (s.Restore.ID == "" || s.Restore.RequestedAt.IsZero()):
		return nil, errors.New("the restore lacks its ID or its time")
	}
	return s, nil
}

// connect keeps the clients of the previous document where it can.
func (s *spec) connect(previous *spec, dial agent.Dial) error {
	if previous != nil && previous.TLS == s.TLS {
		s.group = previous.group
	} else {
		identity, err := clientTLS(s.TLS.CA, s.TLS.Certificate+s.TLS.Key)
		if err != nil {
			return err
		}
		s.group = &http.Client{Transport: &http.Transport{
			DialContext:     limitStalls(dial),
			TLSClientConfig: identity,
			IdleConnTimeout: time.Minute,
		}}
	}
	if previous != nil {
		s.api, s.leaderAPI, s.controllerManager, s.scheduler = previous.api, previous.leaderAPI, previous.controllerManager, previous.scheduler
		return nil
	}
	// This key stays in memory beside that of its authority, so it may as well be valid for as long.
	pair, err := leaf{signer: s.ca, user: "hcp:agent", groups: []string{masters}}.issue(s.ca.Leaf.NotBefore, s.ca.Leaf.NotAfter)
	if err != nil {
		return err
	}
	identity, err := clientTLS(s.Keys.CA.Certificate, pair)
	s.api = kubeapi.New(origin(loopback, k8s.Port), identity, dial)
	s.leaderAPI = kubeapi.New(origin(s.endpoint, k8s.Port), identity, dial)
	s.controllerManager = kubeapi.New(origin(loopback, 10257), identity, dial)
	s.scheduler = kubeapi.New(origin(loopback, 10259), identity, dial)
	return err
}

func origin(host string, port int) string { return fmt.Sprintf("https://%s:%d", host, port) }

func clientTLS(ca, pair string) (*tls.Config, error) {
	identity, err := loadPair(pair)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(ca))
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{identity}}, err
}

// limitStalls lets a transfer take any time, as long as bytes move.
func limitStalls(dial agent.Dial) agent.Dial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, strings.Replace(address, "localhost", loopback, 1))
		if err != nil {
			return nil, err
		}
		return movingConn{conn}, nil
	}
}

type movingConn struct{ net.Conn }

func (c movingConn) extend() {
	_ = c.SetDeadline(clock.SocketDeadline(context.Background(), 2*time.Minute))
}

func (c movingConn) Read(p []byte) (int, error) {
	c.extend()
	return c.Conn.Read(p)
}

func (c movingConn) Write(p []byte) (int, error) {
	c.extend()
	return c.Conn.Write(p)
}
