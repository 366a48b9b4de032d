package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// publish makes a network of the hypervisor known in a zone, under the name it has there.
func publish(t *testing.T, w *harness.World, zone, name, on, cidr string) {
	t.Helper()
	var z v1.OpsZone
	if r := w.Ops.Get("/v1/ops/zones/" + zone); r.Into(&z) != nil || len(z.Members) == 0 {
		t.Fatal(r)
	}
	in := v1.CreateNetwork{Name: name, Zone: zone, CIDR: cidr, Clusters: map[string]string{string(z.Members[0].Cluster): on}}
	if r := w.Ops.Post("/v1/ops/networks", "network-"+zone+name, in); r.Status != http.StatusCreated {
		t.Fatal(r)
	}
}

func (l *lab) publish(t *testing.T, name, cidr string) { publish(t, l.w, "libvirt", name, name, cidr) }

// A machine has two cards, one with a fixed address: both addresses are shown with where
// they are known from, and nothing of them remains when it is deleted.
func (l *lab) twoCards(t *testing.T) {
	file := filepath.Join(t.TempDir(), "net.xml")
	ok(t, os.WriteFile(file, []byte(`<network><name>back</name><bridge name='virbr8'/><ip address='10.55.0.1' netmask='255.255.255.0'>
		<dhcp><range start='10.55.0.100' end='10.55.0.200'/></dhcp></ip></network>`), 0o644))
	l.host.Virsh(t, "net-define", file)
	l.host.Virsh(t, "net-start", "back")
	l.publish(t, "back", "10.55.0.0/24")
	on := append(l.guest("guest"), harness.With("networks", []string{"default", "back"}), harness.With("addresses", map[string]string{"back": "10.55.0.77"}))
	v := l.w.P.Made(t, "two-cards", on...)
	harness.Eventually(t, guestWithin, "both addresses are shown", func() string {
		v = l.w.P.VM(t, string(v.ID))
		fixed := slices.ContainsFunc(v.Addresses, func(a hcp.Address) bool { return a.IP == "10.55.0.77" && a.Source != "" })
		if !fixed || len(v.Addresses) < 2 {
			return fmt.Sprintf("%+v", v.Addresses)
		}
		return ""
	})
	t.Logf("the addresses are %+v", v.Addresses)
	if r := l.w.P.Post("/vms", "taken", harness.VMSpec("taken", on...)); r.Status != http.StatusConflict {
		t.Errorf("an address was given to two VMs: %s", r)
	}
	l.delete(t, v.ID, nil)
	if xml := l.host.Virsh(t, "net-dumpxml", "back"); strings.Contains(xml, "10.55.0.77") {
		t.Errorf("the address is still reserved:\n%s", xml)
	}
	// The leases stayed until they ran out: libvirt has no call that ends one.
	for _, a := range v.Addresses {
		for _, network := range []string{"default", "back"} {
			if leases := l.host.Virsh(t, "net-dhcp-leases", network); strings.Contains(leases, a.IP+"/") {
				t.Errorf("a lease of the deleted machine is left on %s:\n%s", network, leases)
			}
		}
	}
	if ports, err := l.host.Exec("ip", "-o", "link", "show", "master", "virbr8"); err != nil || ports != "" {
		t.Errorf("ports are left: %v\n%s", err, ports)
	}
	again := l.w.P.Made(t, "again", append(on, harness.With("power", "stopped"))...)
	l.delete(t, again.ID, nil)
}

// Networks are the operators': what they have not published nobody can name.
func TestTenantsPickNetworksByName(t *testing.T) {
	t.Parallel()
	everywhere(t, tenantsPickNetworks)
}

func tenantsPickNetworks(t *testing.T, on harness.Options) {
	w := system(t, on)
	front, back := "default", "private"
	switch {
	case on.OnProxmox:
		front, back = "vmbr0", "vmbr0:7"
	case on.OnVSphere:
		front, back = w.VC.Network, w.VC.Back
	case on.OnHyperV:
		front, back = w.HV.Switch, w.HV.Switch+":7"
	}
	publish(t, w, "local", "front", front, "")
	publish(t, w, "local", "back", back, "10.7.0.0/24")
	networks := harness.With("networks", []string{"front", "back"})
	for why, with := range map[string]func(map[string]any){
		"not published": harness.With("networks", []string{front}), "no fixed addresses": harness.With("addresses", map[string]string{"front": "10.7.0.5"}),
		"outside": harness.With("addresses", map[string]string{"back": "10.8.0.5"}),
	} {
		if r := w.P.Post("/vms", "bad "+why, harness.VMSpec("bad", networks, with)); r.Status != http.StatusNotFound && r.Status != http.StatusBadRequest {
			t.Errorf("%s: %s", why, r)
		}
	}
	fixed := harness.With("addresses", map[string]string{"back": "10.7.0.5"})
	a := w.P.Made(t, "web", networks, fixed)
	if r := w.P.Post("/vms", "second", harness.VMSpec("second", networks, fixed)); r.Status != http.StatusConflict {
		t.Errorf("an address was given to two VMs: %s", r)
	}
	if !on.OnProxmox && !on.OnHyperV { // Their fake guests ignore the seed.
		harness.Eventually(t, 20*time.Second, "both addresses are shown", func() string {
			if v := w.P.VM(t, "web"); len(v.Addresses) != 2 || v.Addresses[1].IP != "10.7.0.5" {
				return fmt.Sprintf("%+v", v.Addresses)
			}
			return ""
		})
	}
	// A create that fails gives its address back.
	w.P.Succeeds(t, harness.Accepted(t, w.P.Delete("/vms/"+string(a.ID))).JobID, 60*time.Second)
	ok(t, w.Sim.Fail(t.Context(), "clone", "400", 1))
	if j := w.P.Ends(t, w.P.Create(t, "fails", networks, fixed).JobID, 60*time.Second); j.State != hcp.JobFailed {
		t.Fatal(harness.DescribeJob(j))
	}
	w.P.Made(t, "after", networks, fixed)
}
