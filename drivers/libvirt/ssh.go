package libvirt

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"sync"

	"golang.org/x/crypto/ssh"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/internal/sshauth"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

// credentials of a cluster, as JSON. Only hosts over SSH or TLS need any.
type credentials struct {
	PrivateKey string `json:"private_key"` // PEM
	Passphrase string `json:"passphrase"`
	// KnownHosts is lines of a known_hosts file; HostKey one key ("ssh-ed25519 AAAA...")
	// that every host must show. One of the two is needed: no key is trusted unseen.
	KnownHosts string `json:"known_hosts"`
	HostKey    string `json:"host_key"`

	// For TLS hosts, all in PEM.
	CA         string `json:"ca"`
	ClientCert string `json:"client_cert"`
	ClientKey  string `json:"client_key"`
}

func (credentials) String() string   { return "[credentials]" }
func (credentials) GoString() string { return "[credentials]" }

func parseCredentials(raw []byte) (credentials, error) {
	var c credentials
	if len(raw) == 0 {
		return c, nil
	}
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&c); err != nil {
		return c, badCredentials("expected a JSON object with private_key and either known_hosts or host_key for SSH, or with ca, client_cert and client_key for TLS")
	}
	for _, file := range []*string{&c.PrivateKey, &c.KnownHosts, &c.HostKey, &c.CA, &c.ClientCert, &c.ClientKey} {
		*file = string(textfile.PEM([]byte(*file)))
	}
	return c, nil
}

func badCredentials(why string) error {
	return &hcp.Error{Code: hcp.CodeInvalidRequest, Reason: "invalid_credentials", Message: "the credentials are not valid: " + why,
		Fields: []hcp.FieldError{{Pointer: "/credentials", Reason: "invalid_credentials", Detail: why}}}
}

// sshDialer reaches a host's sockets and ports through SSH. Unlike the library's own,
// its connection closes the SSH client with it.
func sshDialer(u *url.URL, creds credentials) (func(ctx context.Context, network, target string) (net.Conn, error), error) {
	address := net.JoinHostPort(u.Hostname(), orDefault(u.Port(), "22"))
	conf, err := sshauth.Config(orDefault(u.User.Username(), "root"), address,
		sshauth.Credentials{PrivateKey: creds.PrivateKey, Passphrase: creds.Passphrase, KnownHosts: creds.KnownHosts, HostKey: creds.HostKey})
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, network, target string) (net.Conn, error) {
		return dialSSH(ctx, address, network, target, conf)
	}, nil
}

func dialSSH(ctx context.Context, address, network, target string, conf *ssh.ClientConfig) (net.Conn, error) {
	raw, err := dialer("tcp", address)(ctx)
	if err != nil {
		return nil, err
	}
	// the handshake and the open have no context of their own
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	defer stop()
	conn, channels, requests, err := ssh.NewClientConn(raw, address, conf)
	if err != nil {
		_ = raw.Close()
		return nil, fmt.Errorf("ssh: %w", err)
	}
	client := ssh.NewClient(conn, channels, requests)
	stream, err := client.Dial(network, target)
	if err != nil {
		_ = client.Close()
		setting := map[string]string{"unix": "AllowStreamLocalForwarding", "tcp": "AllowTcpForwarding"}[network]
		if refusal, is := errors.AsType[*ssh.OpenChannelError](err); is && network == "unix" && refusal.Reason == ssh.ConnectionFailed {
			return nil, fmt.Errorf("ssh: cannot connect to %s; check that libvirt is running, that %s is in the libvirt group, and %s: %w", target, conf.User, setting, err)
		}
		return nil, fmt.Errorf("ssh: the server does not forward %s (%s): %w", target, setting, err)
	}
	return &sshConn{Conn: stream, client: client}, nil
}

type sshConn struct {
	net.Conn
	client *ssh.Client
	once   sync.Once
}

func (c *sshConn) Close() error {
	c.once.Do(func() {
		_ = c.Conn.Close()
		_ = c.client.Close()
	})
	return nil
}
