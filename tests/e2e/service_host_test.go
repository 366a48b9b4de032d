package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

// serviceHost is a real libvirt host with one managed service, and a client on the subnet "db".
type serviceHost struct {
	w      *harness.World
	host   *harness.Host
	ovn    *harness.Lab
	client *harness.Machine
}

func startServiceHost(t *testing.T, service string) *serviceHost {
	g := &serviceHost{host: harness.LibvirtHost(t)}
	g.ovn = harness.OVNLabOn(t, g.host)
	g.w = harness.Start(t, harness.Options{Libvirt: g.host, Env: map[string]string{"HCP_AGENTS__LISTEN": g.host.Relay(t, "7443")}})
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(g.host.Exec("sh", "-c", "tail -n 60 /var/log/libvirt/qemu/*-serial.log"))
		}
	})
	g.enable(t, service)
	g.plugClient(t)
	return g
}

func (g *serviceHost) hcpctl(t *testing.T, token, line string, more ...string) {
	t.Helper()
	if code, _, stderr := hcpctlAs(t, g.w, token, append(strings.Fields(line), more...)...); code != 0 {
		t.Fatalf("hcpctl %s exits with %d: %s", line, code, stderr)
	}
}

// enable uses libvirt's network "default", which has DHCP, as the service network.
func (g *serviceHost) enable(t *testing.T, service string) {
	build := exec.Command("../../deploy/servicevm/image.sh", "--cached", service)
	build.Stderr = t.Output()
	image, err := build.Output()
	ok(t, err)
	bridge, err := g.host.Exec("ip", "-4", "-brief", "address", "show", "virbr0")
	ok(t, err)
	gateway, _, _ := strings.Cut(strings.Fields(bridge)[2], "/")
	ovn := []string{"--endpoint", g.ovn.Endpoint}
	for key, value := range g.ovn.Options {
		ovn = append(ovn, "--option", key+"="+value)
	}
	ops := g.w.Ready.OpsToken
	g.hcpctl(t, ops, "cluster update local-libvirt --option ovn_bridge=br-int")
	g.hcpctl(t, ops, "provider delete sim-network --yes")
	g.hcpctl(t, ops, "provider add ovn --driver ovn", ovn...)
	g.hcpctl(t, ops, "network create services --zone libvirt --cluster local-libvirt=default --services-only")
	g.hcpctl(t, ops, "image import --name service --cluster local-libvirt", strings.TrimSpace(string(image)))
	g.hcpctl(t, ops, "managed-service create service --image service --network services --endpoints", gateway+":7443", "--engine", service)
}

// plugClient adds a port behind HCP's back, which saves a second guest.
func (g *serviceHost) plugClient(t *testing.T) {
	const mac, ip = "02:00:00:00:00:fe", "10.0.1.254"
	provision(t, g.w.P, "vpcs", "prod", map[string]any{"cidr": "10.0.0.0/16"})
	path, _ := provision(t, g.w.P, "subnets", "db", map[string]any{"vpc": "prod", "cidr": "10.0.1.0/24", "zone": "libvirt"})
	var subnet struct{ ID string }
	ok(t, g.w.P.Get(path).Into(&subnet))
	g.ovn.Exec(t, "outside", "ovn-nbctl", "lsp-add", "hcp_"+subnet.ID, "client", "--", "lsp-set-addresses", "client", mac+" "+ip)
	g.client = g.ovn.Plug(t, "client", g.host.Name, "client", mac)
	g.ovn.Exec(t, "client", "ip", "address", "add", ip+"/24", "dev", "eth0")
}
