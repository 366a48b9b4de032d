package controlplane

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net"
	"slices"
	"time"
)

const (
	day = 24 * time.Hour
	// A certificate is renewed halfway. The engines load it without a restart.
	certificateLife = 365 * day

	masters        = "system:masters"
	helmKubeconfig = configDir + "/root/kubeconfig"
)

// kubeconfig names the member's own API server, which therefore is never older than its client.
const kubeconfig = `apiVersion: v1
kind: Config
current-context: local
contexts: [{name: local, context: {cluster: local, user: local}}]
clusters: [{name: local, cluster: {server: "https://127.0.0.1:6443", certificate-authority%[1]s: %[2]s}}]
users: [{name: local, user: {client-certificate%[1]s: %[3]s, client-key%[1]s: %[3]s}}]
`

func (r *role) renewCredentials(context.Context, *spec) error {
	r.credentialsMu.Lock()
	defer r.credentialsMu.Unlock()
	return r.current().spec.writeCredentials(r.clk.Now())
}

// writeCredentials gives each user a folder. A certificate shares a file with its key, so that both change at once.
func (s *spec) writeCredentials(now time.Time) error {
	ca, member, local := s.Keys.CA.Certificate, s.TLS.Certificate+s.TLS.Key, fmt.Sprintf(kubeconfig, "", "ca.pem", "identity.pem")
	files := map[string]string{
		"etcd/group-ca.pem": s.TLS.CA,
		"etcd/member.pem":   member,

		"kube-apiserver/group-ca.pem":        s.TLS.CA,
		"kube-apiserver/member.pem":          member,
		"kube-apiserver/ca.pem":              ca,
		"kube-apiserver/front-proxy-ca.pem":  s.Keys.FrontProxyCA.Certificate,
		"kube-apiserver/service-account.pem": s.tokenKey,

		"kube-controller-manager/kubeconfig":          local,
		"kube-controller-manager/ca.pem":              ca,
		"kube-controller-manager/ca-key.pem":          s.Keys.CA.Key,
		"kube-controller-manager/service-account.pem": s.tokenKey,

		"kube-scheduler/kubeconfig": local,
		"kube-scheduler/ca.pem":     ca,
	}
	for name, l := range s.leaves() {
		pair, err := l.renew(readConfig(name), now)
		if err != nil {
			return err
		}
		files[name] = pair
	}
	embed := base64.StdEncoding.EncodeToString
	files["root/kubeconfig"] = fmt.Sprintf(kubeconfig, "-data", embed([]byte(ca)), embed([]byte(files["root/helm.pem"])))
	for name, content := range files {
		if err := writeConfig(name, content); err != nil {
			return err
		}
	}
	return nil
}

func (s *spec) leaves() map[string]leaf {
	names := append([]string{
		"kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc.cluster.local",
		s.services.Masked().Addr().Next().String(), s.endpoint, loopback,
	}, s.Names...)
	return map[string]leaf{
		"kube-apiserver/server.pem":            {signer: s.ca, user: "kube-apiserver", names: names},
		"kube-apiserver/kubelet-client.pem":    {signer: s.ca, user: "kube-apiserver-kubelet-client", groups: []string{masters}},
		"kube-apiserver/front-proxy.pem":       {signer: s.frontProxyCA, user: "front-proxy-client"},
		"kube-controller-manager/identity.pem": {signer: s.ca, user: "system:kube-controller-manager", names: []string{loopback}},
		"kube-scheduler/identity.pem":          {signer: s.ca, user: "system:kube-scheduler", names: []string{loopback}},
		"root/helm.pem":                        {signer: s.ca, user: "hcp:helm", groups: []string{masters}},
	}
}

// leaf describes a certificate.
type leaf struct {
	signer        tls.Certificate
	user          string
	groups, names []string
}

// renew returns the present certificate and key for as long as they will do.
func (l leaf) renew(present string, now time.Time) (string, error) {
	if pair, err := loadPair(present); err == nil {
		has, wants := pair.Leaf, l.template()
		isFresh := now.After(has.NotBefore) && has.NotAfter.Sub(now) > certificateLife/2
		if isFresh && slices.Equal(has.DNSNames, wants.DNSNames) && slices.EqualFunc(has.IPAddresses, wants.IPAddresses, net.IP.Equal) {
			return present, nil
		}
	}
	return l.issue(now.Add(-day), now.Add(certificateLife)) // A guest may take its host's local time for UTC.
}

func (l leaf) template() *x509.Certificate {
	c := &x509.Certificate{
		Subject:     pkix.Name{CommonName: l.user, Organization: l.groups},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
	}
	for _, name := range l.names {
		if ip := net.ParseIP(name); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, name)
		}
	}
	return c
}

func (l leaf) issue(from, until time.Time) (string, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", err
	}
	template := l.template()
	template.NotBefore, template.NotAfter = from, until
	certificate, err := x509.CreateCertificate(rand.Reader, template, l.signer.Leaf, key.Public(), l.signer.PrivateKey)
	if err != nil {
		return "", err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	return encode("CERTIFICATE", certificate) + encode("PRIVATE KEY", private), err
}

func loadPair(pair string) (tls.Certificate, error) {
	return tls.X509KeyPair([]byte(pair), []byte(pair))
}

// toSEC1 converts a key from PKCS #8, from which the API server reads no public ECDSA key. It is empty if that is not valid.
func toSEC1(key string) string {
	block, _ := pem.Decode([]byte(key))
	if block == nil {
		return ""
	}
	parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
	if private, isECDSA := parsed.(*ecdsa.PrivateKey); isECDSA {
		if der, err := x509.MarshalECPrivateKey(private); err == nil {
			return encode("EC PRIVATE KEY", der)
		}
	}
	return ""
}

func encode(label string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}))
}
