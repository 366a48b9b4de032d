package proxmox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/internal/settings"
	"github.com/lotuscloud/hcp/drivers/internal/sshauth"
)

const enableSSH = "add private_key and known_hosts for root SSH access to the nodes to the cluster's credentials"

var errNoSSH = hcp.Errorf(hcp.CodeFeatureNotSupported, "unsupported", "the cluster is not configured to transfer this disk").
	WithCause(errors.New(enableSSH))

// sshAccess is the optional root login on the nodes, for what the API cannot do.
type sshAccess struct {
	creds     sshauth.Credentials
	addresses map[string]string // host:port by node
}

func newSSHAccess(c credentials, endpoints []*url.URL) (*sshAccess, error) {
	a := &sshAccess{addresses: map[string]string{},
		creds: sshauth.Credentials{PrivateKey: c.PrivateKey, Passphrase: c.Passphrase, KnownHosts: c.KnownHosts, HostKey: c.HostKey}}
	if a.creds == (sshauth.Credentials{}) && c.SSHHosts == "" {
		return nil, nil
	}
	if _, err := a.creds.Signer(); err != nil {
		return nil, err
	}
	if c.KnownHosts == "" && c.HostKey == "" {
		return nil, settings.BadCredentials("private_key requires known_hosts or host_key")
	}
	for _, u := range endpoints {
		node, _, _ := strings.Cut(u.Hostname(), ".")
		a.addresses[node] = net.JoinHostPort(u.Hostname(), "22")
	}
	for entry := range strings.FieldsFuncSeq(c.SSHHosts, func(r rune) bool { return r == ',' || r == ' ' }) {
		node, host, _ := strings.Cut(entry, "=")
		u, err := url.Parse("//" + host)
		if err != nil || !dnsLabel.MatchString(node) || u.Host != host || u.Hostname() == "" {
			return nil, settings.BadCredentials("ssh_hosts must be a comma-separated list of NODE=HOST or NODE=HOST:PORT")
		}
		a.addresses[node] = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "22"))
	}
	return a, nil
}

// shell is an SSH connection to a node. It is closed when its context ends.
type shell struct {
	client *ssh.Client
	node   string
	close  context.CancelFunc
}

func (d *Driver) openShell(ctx context.Context, node string) (*shell, error) {
	if d.ssh == nil {
		return nil, errNoSSH
	}
	address := cmp.Or(d.ssh.addresses[node], net.JoinHostPort(node, "22"))
	refused := hcp.Errorf(hcp.CodeProviderUnavailable, "auth_failed", "the SSH login to the hypervisor failed")
	conf, err := sshauth.Config("root", address, d.ssh.creds)
	if err != nil {
		return nil, refused.WithCause(errors.New(hcp.AsError(err).Message))
	}
	opening, cancel := context.WithTimeout(ctx, d.timeout/3)
	defer cancel()
	raw, err := (&net.Dialer{}).DialContext(opening, "tcp", address)
	if err != nil {
		return nil, drivers.HostUnreachable(node, err)
	}
	hangUp := func() { _ = raw.Close() }
	stop := context.AfterFunc(opening, hangUp)
	conn, channels, requests, err := ssh.NewClientConn(raw, address, conf)
	stop()
	switch {
	case err == nil:
	case errors.Is(err, sshauth.ErrHostKey), strings.Contains(err.Error(), "unable to authenticate"):
		return nil, refused.WithCause(fmt.Errorf("root@%s: %w", address, err))
	default:
		return nil, drivers.HostUnreachable(node, fmt.Errorf("root@%s: %w", address, err))
	}
	stopWithCall, stopWithDriver := context.AfterFunc(ctx, hangUp), context.AfterFunc(d.api.done, hangUp)
	return &shell{client: ssh.NewClient(conn, channels, requests), node: node, close: func() { stopWithCall(); stopWithDriver(); hangUp() }}, nil
}

// run runs a command and discards its output.
func (s *shell) run(args ...string) error {
	return s.stream(func(io.Reader) error { return nil }, args...)
}

// output returns the start of what a command prints, without the space around it. input may be nil.
func (s *shell) output(input io.Reader, args ...string) (string, error) {
	var text []byte
	err := s.pipe(input, func(r io.Reader) (err error) {
		text, err = io.ReadAll(io.LimitReader(r, 64<<10))
		return err
	}, args)
	return strings.TrimSpace(string(text)), err
}

// stream passes the output of a command to read. The reader ends with the command's error in place of io.EOF.
func (s *shell) stream(read func(io.Reader) error, args ...string) error {
	return s.pipe(nil, read, args)
}

func (s *shell) pipe(input io.Reader, read func(io.Reader) error, args []string) error {
	session, err := s.client.NewSession()
	if err != nil {
		return drivers.HostUnreachable(s.node, err)
	}
	defer func() { _ = session.Close() }()
	r, w := io.Pipe()
	defer func() { _ = r.Close() }()
	stderr := &lastBytes{}
	session.Stdin, session.Stdout, session.Stderr = input, w, stderr
	go func() {
		err := session.Run(commandLine(args))
		if _, hasExited := errors.AsType[*ssh.ExitError](err); hasExited {
			why := cmp.Or(meaning(string(*stderr)), hcp.Errorf(hcp.CodeInternal, "hypervisor_error", "a command on the hypervisor failed"))
			err = why.WithCause(fmt.Errorf("%s on node %s: %w: %s", args[0], s.node, err, strings.TrimSpace(string(*stderr))))
		} else if err != nil {
			err = drivers.HostUnreachable(s.node, err)
		}
		_ = w.CloseWithError(err)
	}()
	if err := read(r); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, r)
	return err
}

// commandLine quotes every argument for the login shell.
func commandLine(args []string) string {
	quoted := make([]string, len(args))
	for i, arg := range args {
		quoted[i] = "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
	}
	return strings.Join(quoted, " ")
}

// lastBytes keeps the end of what is written to it. dd reports its progress for as long as it runs.
type lastBytes []byte

func (b *lastBytes) Write(p []byte) (int, error) {
	*b = append(*b, p...)
	*b = (*b)[max(0, len(*b)-1024):]
	return len(p), nil
}

// storageScript returns the command that runs Perl code with Proxmox's storage library. It sets up the same environment
// as pvesm, without which the library cannot connect to the monitors of an external Ceph cluster.
func storageScript(code string, args ...string) []string {
	return append([]string{"perl", "-MPVE::Storage", "-e", "PVE::RPCEnvironment->setup_default_cli_env(); " + code, "--"}, args...)
}

// withActive runs use while the volume has a device. pvesm has no command for that, and its export
// fails on a logical volume that is not active.
func (s *shell) withActive(volume string, use func() error) error {
	call := func(function string) error {
		return s.run(storageScript("PVE::Storage::"+function+"(PVE::Storage::config(), [@ARGV])", volume)...)
	}
	if err := call("activate_volumes"); err != nil {
		return err
	}
	if err := use(); err != nil {
		return err // The connection may hang. The VM's next stop, or its delete, deactivates the volume.
	}
	_ = call("deactivate_volumes")
	return nil
}

// checkSSH logs in to every node that is up. Probe does not, because it runs all the time.
func (d *Driver) checkSSH(ctx context.Context, found survey) error {
	if d.ssh == nil {
		return nil
	}
	if !d.formatEnabled(hcp.FormatVMMoves) { // An earlier release cannot open a cluster with these fields.
		return settings.BadCredentials("SSH access can be added only after all HCP nodes have been upgraded")
	}
	errs := make([]error, len(found.nodes))
	side(len(errs), func(i int) {
		if found.looks[i].err != nil {
			return
		}
		var sh *shell
		if sh, errs[i] = d.openShell(ctx, found.nodes[i].Node); errs[i] == nil {
			defer sh.close()
			errs[i] = sh.run("pvesm", "apiinfo")
		}
	})
	failure := hcp.Errorf(hcp.CodeProviderUnavailable, "misconfigured", "HCP cannot use SSH on every node of the cluster").
		WithHint("check private_key, known_hosts and ssh_hosts in the credentials")
	var causes []error
	for i, err := range errs {
		if err != nil {
			cause := fmt.Errorf("SSH to node %s: %w", found.nodes[i].Node, cmp.Or(hcp.AsError(err).Err, err))
			failure.Fields = append(failure.Fields, hcp.FieldError{Pointer: "/credentials", Reason: "ssh_failed", Detail: cause.Error()})
			causes = append(causes, cause)
		}
	}
	if len(causes) == 0 {
		return nil
	}
	return failure.WithCause(errors.Join(causes...))
}
