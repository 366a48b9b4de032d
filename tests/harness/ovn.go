package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// The public network of an OVN lab. Its gateway also has the internet addresses, which are reached through a route.
const (
	PublicCIDR, PublicGateway, Internet    = "203.0.113.0/24", "203.0.113.1", "198.18.0.1"
	PublicCIDR6, PublicGateway6, Internet6 = "2001:db8:113::/64", "2001:db8:113::1", "2001:db8:ffff::1"
)

// Lab is a private OVN installation, as deploy/ovn/lab.sh describes it. It ends with the test.
type Lab struct {
	// Endpoint and Options register it as a provider with the driver ovn.
	Endpoint string
	Options  map[string]string
	// Outside is the gateway of the public network.
	Outside *Machine

	t   testing.TB
	dir string
	env []string
}

// OVNLab starts a lab whose chassis are plain network namespaces. Without names, they are chassis1 and chassis2.
func OVNLab(t testing.TB, chassis ...string) *Lab {
	t.Helper()
	return startLab(t, CleanEnv(), append([]string{"start"}, chassis...))
}

// OVNLabOn starts a lab with a chassis in each host, named as the host. Call it before a guest starts. The hosts'
// cluster needs the option ovn_bridge=br-int.
func OVNLabOn(t testing.TB, hosts ...*Host) *Lab {
	t.Helper()
	args := []string{"start-on"}
	for _, h := range hosts {
		args = append(args, h.Name)
	}
	return startLab(t, hosts[0].env, args)
}

func startLab(t testing.TB, env, args []string) *Lab {
	t.Helper()
	requireLab(t)
	dir, err := os.MkdirTemp("", "ovn") // t.TempDir can be too long for the path of a socket.
	if err != nil {
		t.Fatal(err)
	}
	l := &Lab{Options: map[string]string{}, t: t, dir: dir, env: append([]string{"HCP_LAB=" + dir}, env...)}
	t.Cleanup(l.remove)
	for line := range strings.Lines(l.must(t, args...)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		l.Options[key] = value
	}
	l.Endpoint = l.Options["endpoint"]
	delete(l.Options, "endpoint")
	l.Outside = l.Namespace(t, "outside")
	return l
}

func requireLab(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("OVN is not started with -short")
	}
	if _, err := exec.LookPath("ovn-controller"); err == nil && os.Geteuid() == 0 {
		return
	}
	const reason = "an OVN lab needs root and the packages in deploy/ovn/packages.txt; make test-changed installs them"
	if os.Getenv("HCP_REQUIRE_OVN") != "" {
		t.Fatal(reason)
	}
	t.Skip(reason)
}

func (l *Lab) remove() {
	if l.t.Failed() {
		logs, _ := filepath.Glob(filepath.Join(l.dir, "*", "ov[ns]-*.log"))
		out, _ := exec.Command("grep", append([]string{"-sE", "-m10", `\|(WARN|ERR|EMER)\|`, os.DevNull}, logs...)...).Output()
		l.t.Logf("warnings of OVN:\n%s", out)
	}
	l.must(l.t, "remove")
}

func (l *Lab) must(t testing.TB, args ...string) string {
	t.Helper()
	out, err := l.try(args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func (l *Lab) try(args ...string) (string, error) {
	cmd := exec.Command(filepath.Join(repository, "deploy", "ovn", "lab.sh"), args...)
	cmd.Env = l.env
	return capture(cmd)
}

// Namespace opens a namespace of the lab, which stays open until the lab ends.
func (l *Lab) Namespace(t testing.TB, name string) *Machine {
	t.Helper()
	space, err := os.Open(filepath.Join(l.dir, "ns", name))
	if err != nil {
		t.Fatal(err)
	}
	l.t.Cleanup(func() { _ = space.Close() })
	return &Machine{Name: name, net: &Network{t: l.t}, space: space}
}

// Exec runs a command in the namespace "outside", on a chassis or in a plugged namespace, and returns its output.
// ovn-nbctl and ovn-sbctl work everywhere, and ovs-vsctl works on a chassis.
func (l *Lab) Exec(t testing.TB, namespace string, command ...string) string {
	t.Helper()
	return l.must(t, append([]string{"exec", namespace}, command...)...)
}

// TryExec is Exec for goroutines that are not the test's.
func (l *Lab) TryExec(namespace string, command ...string) error {
	_, err := l.try(append([]string{"exec", namespace}, command...)...)
	return err
}

// Plug creates a namespace whose eth0 is a logical port. It has no address yet.
func (l *Lab) Plug(t testing.TB, name, chassis, port, mac string) *Machine {
	t.Helper()
	l.must(t, "plug", name, chassis, port, mac)
	return l.Namespace(t, name)
}

// PlugVLAN creates a namespace whose eth0 is an access port of a VLAN. It has no address yet.
func (l *Lab) PlugVLAN(t testing.TB, name, chassis string, vlan int) *Machine {
	t.Helper()
	l.must(t, "plug-vlan", name, chassis, strconv.Itoa(vlan))
	return l.Namespace(t, name)
}

// StopChassis kills Open vSwitch and ovn-controller on a chassis.
func (l *Lab) StopChassis(t testing.TB, chassis string) {
	t.Helper()
	l.must(t, "stop-chassis", chassis)
}
