// Package peer carries bytes between nodes: uploads and consoles. Both ends
// prove with a certificate of the nodes' own authority who they are. It may not
// know what the bytes are.
//
// Start reading at Identity, then Listen and Dial.
package peer

import (
	"context"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"fmt"
	"math/big"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// RingKeys is where all nodes read the same seed.
type RingKeys interface {
	RingKey(ctx context.Context, purpose string, fresh hcp.Sealed) (hcp.Sealed, error)
}

// Sealer seals the seed at rest.
type Sealer interface {
	Seal(plain []byte, context string) (hcp.Sealed, error)
	Open(sealed hcp.Sealed, context string) ([]byte, error)
}

const (
	ringPurpose = "peer/authority"
	ringContext = "ring/peer/authority"
	// anyNode is a name that every node's certificate carries: who takes a route knows an
	// address only, and that it must be one of the nodes.
	anyNode = "hcp-node"
	// lifetime of a node's certificate; it is made anew at half of it.
	lifetime = 24 * time.Hour
	// clockSkew is how far two nodes' clocks may be apart.
	clockSkew = 10 * time.Minute
)

// Identity is a node among the nodes. Whoever has the key file and the store is
// one: both are needed to read the authority's seed.
type Identity struct {
	node string
	now  func() time.Time
	seed []byte
	key  ed25519.PrivateKey // of the authority
	root *x509.Certificate
	pool *x509.CertPool

	mu   sync.Mutex
	leaf *tls.Certificate
	at   time.Time // when leaf was made
}

// NewIdentity reads the authority's seed from the key ring, or makes it there.
func NewIdentity(ctx context.Context, keys RingKeys, sealer Sealer, node string, now func() time.Time) (*Identity, error) {
	fresh := make([]byte, ed25519.SeedSize)
	_, _ = rand.Read(fresh) // never fails
	sealed, err := sealer.Seal(fresh, ringContext)
	if err != nil {
		return nil, err
	}
	if sealed, err = keys.RingKey(ctx, ringPurpose, sealed); err != nil {
		return nil, err
	}
	seed, err := sealer.Open(sealed, ringContext)
	if err != nil || len(seed) != ed25519.SeedSize {
		return nil, hcp.Errorf(hcp.CodeUnavailable, "key_mismatch", "the key of the nodes' certificate authority cannot be decrypted").
			WithHint("use the same key file on all nodes").WithCause(err)
	}
	i := &Identity{node: node, now: now, seed: seed, key: ed25519.NewKeyFromSeed(seed), pool: x509.NewCertPool()}
	// The same seed makes the same authority on every node, whenever it is made.
	der, err := x509.CreateCertificate(rand.Reader, authority(), authority(), i.key.Public(), i.key)
	if err != nil {
		return nil, fmt.Errorf("create the nodes' certificate authority: %w", err)
	}
	if i.root, err = x509.ParseCertificate(der); err != nil {
		return nil, fmt.Errorf("read the nodes' certificate authority: %w", err)
	}
	i.pool.AddCert(i.root)
	return i, nil
}

func authority() *x509.Certificate {
	return &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "HCP nodes"},
		NotBefore: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC), NotAfter: time.Date(2120, 1, 1, 0, 0, 0, 0, time.UTC),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign}
}

// Secret derives what all nodes know and nobody else: a password, never a key of
// another kind.
func (i *Identity) Secret(purpose string) string {
	b, err := hkdf.Key(sha256.New, i.seed, nil, "hcp/"+purpose, 32)
	if err != nil { // only for a length that is too long
		panic(err)
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// certificate is the node's own, made anew at half its life.
func (i *Identity) certificate() (*tls.Certificate, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	now := i.now()
	if i.leaf != nil && now.Sub(i.at) < lifetime/2 {
		return i.leaf, nil
	}
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120))
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{SerialNumber: serial, Subject: pkix.Name{CommonName: i.node},
		DNSNames: []string{anyNode, nodeName(i.node)}, NotBefore: now.Add(-clockSkew), NotAfter: now.Add(lifetime),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, i.root, public, i.key)
	if err != nil {
		return nil, fmt.Errorf("create the node's certificate: %w", err)
	}
	i.leaf, i.at = &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}, now
	return i.leaf, nil
}

// nodeName is a node's name as a certificate carries it: a name of people may have
// letters that a host's may not.
func nodeName(node string) string {
	sum := sha256.Sum256([]byte(node))
	return fmt.Sprintf("n%x.hcp-node", sum[:16])
}

// TLS is the configuration of both ends of a link between any two nodes.
func (i *Identity) TLS() *tls.Config { return i.to(anyNode) }

func (i *Identity) to(name string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, RootCAs: i.pool, ClientCAs: i.pool, ClientAuth: tls.RequireAndVerifyClientCert,
		ServerName: name, Time: i.now,
		GetCertificate:       func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return i.certificate() },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return i.certificate() },
	}
}
