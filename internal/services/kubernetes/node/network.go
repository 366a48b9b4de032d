package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/kubeapi"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/podroutes"
)

const (
	checkInterval    = 10 * time.Second
	registrationTime = 2 * time.Minute

	// cniPath sorts after the file of a network add-on, which therefore takes over.
	cniPath   = "/etc/cni/net.d/90-hcp.conflist"
	bridge    = "cni0"
	cniConfig = `{"cniVersion": "1.0.0", "name": "hcp", "plugins": [
  {"type": "bridge", "bridge": %q, "mtu": %d, "isDefaultGateway": true, "hairpinMode": true,
   "ipam": {"type": "host-local", "subnet": %q, "dataDir": "/run/cni/networks"}},
  {"type": "portmap", "capabilities": {"portMappings": true}}
]}
`
)

// network keeps the pod network in line with the Node objects. While the API server is away, it changes nothing.
type network struct {
	*node
	api             *kubeapi.Client
	peers           []peer
	arePeersKnown   atomic.Bool
	areUnitsStarted bool
	registerBy      time.Duration
}

func kubeletCertificate(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	const path = "/var/lib/kubelet/pki/kubelet-client-current.pem"
	certificate, err := tls.LoadX509KeyPair(path, path)
	if err != nil {
		return nil, fmt.Errorf("the kubelet has not been given a certificate: %w", err)
	}
	return &certificate, nil
}

func (n *node) keepNetwork(ctx context.Context) error {
	api := kubeapi.New(n.server, &tls.Config{RootCAs: n.authority, GetClientCertificate: kubeletCertificate}, nil)
	pods := &network{node: n, api: api, registerBy: n.clock.Mono() + registrationTime}
	wake := make(chan struct{}, 1)
	go pods.watchPeers(ctx, func() {
		pods.arePeersKnown.Store(false)
		select {
		case wake <- struct{}{}:
		default:
		}
	})
	for failures := 0; ctx.Err() == nil; {
		switch err := pods.reconcile(ctx); {
		case kubeapi.Code(err) == http.StatusUnauthorized: // A connection can outlive its certificate.
			return fmt.Errorf("the API server refuses the kubelet's certificate: %w", err)
		case err != nil:
			failures++
			n.warn("the pod network is not ready", err)
			n.pause(ctx, min(retryInterval*time.Duration(1+failures/20), checkInterval), wake)
		default:
			if failures > 0 {
				n.log.Info("the pod network is ready")
			}
			failures = 0
			n.pause(ctx, checkInterval, wake)
		}
	}
	return ctx.Err()
}

func (n *network) reconcile(ctx context.Context) (err error) {
	if !n.arePeersKnown.Swap(true) {
		if n.peers, err = kubeapi.List[peer](ctx, n.api, nodesPath); err != nil {
			n.arePeersKnown.Store(false)
			return err
		}
	}
	own := slices.IndexFunc(n.peers, func(p peer) bool { return p.Metadata.Name == n.Name })
	if own < 0 {
		return errors.Join(errors.New("the kubelet has not registered the node"), n.registerAgain(ctx))
	}
	n.registerBy = 0
	problem := n.connect(ctx, n.peers[own].route().pods)
	return errors.Join(problem, n.report(ctx, n.peers[own], problem))
}

// registerAgain restarts a kubelet whose Node object is gone, as after a restore, because it registers only at its start.
// The new Node does not list the volumes that are still mounted, so HCP may detach them. They must be idle and flushed by then.
func (n *network) registerAgain(ctx context.Context) error {
	if n.clock.Mono() < n.registerBy {
		return nil
	}
	n.registerBy = n.clock.Mono() + registrationTime
	return errors.Join(
		run(ctx, "systemctl", "stop", "hcp-kubelet", "kubepods.slice"),
		run(ctx, "sync"),
		run(ctx, "systemctl", "start", "hcp-kubelet"))
}

// connect writes the CNI configuration last, because that makes the node Ready.
func (n *network) connect(ctx context.Context, cidr netip.Prefix) error {
	if !n.areUnitsStarted {
		if err := run(ctx, "systemctl", "start", "hcp-kube-proxy", "hcp-coredns"); err != nil {
			return err
		}
		n.areUnitsStarted = true
	}
	if !cidr.IsValid() {
		return fmt.Errorf("the node has not been given a part of the pod range %s", n.pods)
	}
	config, err := os.ReadFile(cniPath)
	isConfigured := err == nil
	if isConfigured && !strings.Contains(string(config), cidr.String()) {
		return errors.Join(fmt.Errorf("the pods are restarting in the new range %s", cidr), stopPods(ctx))
	}
	err = errors.Join(podroutes.Sync(ctx, "", n.pods, routesTo(n.peers, n.address)), checkProxy(ctx), checkDNS(ctx),
		n.volumes.checkRegistered())
	if err != nil || isConfigured {
		return err
	}
	if err := checkServices(ctx, n.services); err != nil {
		return err
	}
	nic, err := net.InterfaceByName(nicName)
	if err != nil {
		return err
	}
	return writeFile(cniPath, fmt.Sprintf(cniConfig, bridge, nic.MTU, cidr), 0o644)
}

// stopPods gives up a range, which may now be another node's. The kubelet starts the pods again once there is a new one.
func stopPods(ctx context.Context) error {
	if err := run(ctx, "systemctl", "stop", "hcp-kubelet", "kubepods.slice"); err != nil {
		return err
	}
	if _, err := net.InterfaceByName(bridge); err == nil {
		if err := run(ctx, "ip", "link", "delete", bridge); err != nil {
			return err
		}
	}
	return errors.Join(os.Remove(cniPath), run(ctx, "systemctl", "start", "hcp-kubelet"))
}
