package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

const bootstrapKubeconfig = `apiVersion: v1
kind: Config
clusters: [{name: hcp, cluster: {server: %q, certificate-authority: ca.crt}}]
users: [{name: hcp, user: {token: %q}}]
contexts: [{name: hcp, context: {cluster: hcp, user: hcp}}]
current-context: hcp
`

// boot does all that needs no API server, and can be repeated under running pods.
func (n *node) boot(ctx context.Context) error {
	if err := n.prepareHost(ctx); err != nil {
		return err
	}
	if err := n.await(ctx, "an IP address", n.readNIC); err != nil {
		return err
	}
	var system unix.Sysinfo_t
	if err := unix.Sysinfo(&system); err != nil {
		return err
	}
	for name, content := range n.unitFiles(int(system.Totalram >> 20)) {
		if err := writeFile(runDir+name, content, 0o600); err != nil {
			return err
		}
	}
	return errors.Join(
		writeFile("/etc/hosts", fmt.Sprintf("127.0.0.1 localhost\n::1 localhost\n%s %s\n", n.address.Addr(), n.Name), 0o644),
		run(ctx, "ln", "-sfn", k8s.BinDir(n.Version), runDir+"bin"),
		run(ctx, "systemctl", "start", "hcp-kubelet"),
	)
}

func (n *node) prepareHost(ctx context.Context) error {
	// A kernel may have these built in. If one is really missing, the step that needs it fails.
	_ = run(ctx, "modprobe", "--all", "br_netfilter", "nf_conntrack", "loop")
	// With this route, the node reaches Services on a subnet without a gateway.
	network := fmt.Sprintf("%s[Route]\nDestination=%s\n", n.nic.Networkd(), n.services)
	network += "[Network]\nDomains=~. ~local\n" // systemd-resolved would leave names such as db.corp.local to multicast DNS.
	return errors.Join(
		run(ctx, "systemctl", "stop", "--no-block", "hcp-agent"),
		unix.Sethostname([]byte(n.Name)),
		writeFile("/run/systemd/network/10-node.network", network, 0o644),
		run(ctx, "networkctl", "reload"),
		run(ctx, "/lib/systemd/systemd-sysctl", "--strict", libDir+"sysctl.conf"),
		run(ctx, "nft", "--define", "pods="+n.pods.String(), "--file", libDir+"nftables.conf"),
		run(ctx, "ip", "address", "replace", dnsAddress, "dev", "lo", "scope", "host"),
	)
}

func (n *node) readNIC() error {
	nic, err := net.InterfaceByName(nicName)
	if err != nil {
		return err
	}
	addresses, err := nic.Addrs()
	if err != nil {
		return err
	}
	for _, a := range addresses {
		if address, _ := netip.ParsePrefix(a.String()); address.Addr().Is4() {
			n.address = address
			return nil
		}
	}
	return errors.New("the NIC has no IPv4 address")
}

// unitFiles returns what the units read from runDir.
func (n *node) unitFiles(memoryMiB int) map[string]string {
	files := map[string]string{
		"ca.crt":               n.CA,
		"bootstrap-kubeconfig": fmt.Sprintf(bootstrapKubeconfig, n.server, n.Token),
		"environment": fmt.Sprintf("ADDRESS=%s\nPOD_CIDR=%s\nTAINT=%s\nRESERVED_MIB=%d\n",
			n.address.Addr(), n.pods, k8s.JoiningTaint, 256+memoryMiB/20),
		"registries/" + pauseRegistry + "/hosts.toml": registryHost("http://" + pauseRegistry),
	}
	if n.RegistryMirror != "" {
		files["registries/_default/hosts.toml"] = registryHost(n.RegistryMirror)
	}
	return files
}

// registryHost has containerd try a URL first. It appends /v2 unless the URL has that, as one of a project in Harbor does.
func registryHost(url string) string {
	return fmt.Sprintf("[host.%q]\ncapabilities = ['pull', 'resolve']\noverride_path = %t\n", url, strings.Contains(url, "/v2/"))
}
