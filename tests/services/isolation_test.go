package services_test

import (
	"net"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// probeNetworks shows for each address that something listens there, and then that the container cannot reach it.
func (a *apps) probeNetworks(t *testing.T, url string) {
	fromContainer := func(address string) string { return a.ask(t, url+"?connect="+address)[0] }
	equal(t, "its own subnet", fromContainer(collectorAddress), "open")

	chassis := a.hypervisor.chassis[0]
	conn, err := chassis.Dial(t.Context(), "tcp", agentsEndpoint)
	must(t, err)
	must(t, conn.Close())
	equal(t, "hcpd on the service network", fromContainer(agentsEndpoint), "closed")

	equal(t, "another project's server", fromContainer(a.plugStranger(t)), "closed")
	(&cloud{World: &harness.World{P: a.Q}}).change(t, "DELETE", "/vms/stranger", nil)
	equal(t, "the cluster's credentials", a.kubectl(t, "get", "pods", "--output=jsonpath={..volumes}"), "")
}

// plugStranger gives another project a server in a VPC with the same range, and returns where that listens.
func (a *apps) plugStranger(t *testing.T) (address string) {
	const ip = "10.0.1.201"
	other := &cloud{World: &harness.World{P: a.Q}}
	other.change(t, "POST", "/vpcs", object{"name": "prod", "cidr": "10.0.0.0/16"})
	other.change(t, "POST", "/subnets", object{"name": "db", "vpc": "prod", "cidr": "10.0.1.0/24", "zone": "local"})
	vm := other.P.Made(t, "stranger", harness.With("networks", []string{"db"}), harness.With("addresses", object{"db": ip}),
		harness.With("port_security", false))
	stranger := a.ovn.Plug(t, "stranger", "chassis1", hcp.PortID(vm.ID, vm.NICs[0].MAC), vm.NICs[0].MAC)
	a.ovn.Exec(t, "stranger", "sh", "-ec", "ip link set lo up; ip address add "+ip+"/24 dev eth0")

	var listener net.Listener
	must(t, stranger.In(func() (err error) { listener, err = net.Listen("tcp", ip+":7000"); return err }))
	t.Cleanup(func() { _ = listener.Close() })
	must(t, stranger.In(func() error {
		conn, err := net.DialTimeout("tcp", listener.Addr().String(), time.Second)
		if err == nil {
			err = conn.Close()
		}
		return err
	}))
	return listener.Addr().String()
}
