// Package cephtest runs a private Ceph cluster for a test, as deploy/ceph/lab.sh describes it. List a test that uses
// it in the part storage of deploy/ci/long-tests.txt. Start reading at Start.
package cephtest

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// Daemon names a process of the cluster.
type Daemon string

// The daemons. RGW runs only after Lab.Gateway, and MDS after Lab.FileSystem.
const (
	Mon Daemon = "mon"
	Mgr Daemon = "mgr"
	OSD Daemon = "osd"
	RGW Daemon = "rgw"
	MDS Daemon = "mds"
)

// Lab is a running cluster. It ends with the test that started it.
type Lab struct {
	// Monitor is the address and port of the monitor, and FSID the cluster's ID.
	Monitor, FSID string
	// Dir holds the logs and ceph.conf, with which Ceph's tools act as client.admin.
	Dir string

	script string
}

// Gateway is the RADOS Gateway of a lab, with the keys of a user of its admin API.
type Gateway struct{ Endpoint, AccessKey, SecretKey string }

// Start starts a cluster. Without root or Ceph, it skips the test, or fails it if HCP_REQUIRE_CEPH is set.
func Start(t testing.TB) *Lab {
	t.Helper()
	if testing.Short() {
		t.Skip("Ceph is not started with -short")
	}
	if _, err := exec.LookPath("ceph-osd"); err != nil || os.Geteuid() != 0 {
		const reason = "a Ceph lab needs root and the packages in deploy/ceph/packages.txt; make test-long PART=storage installs them"
		if os.Getenv("HCP_REQUIRE_CEPH") != "" {
			t.Fatal(reason)
		}
		t.Skip(reason)
	}
	dir, err := os.MkdirTemp("", "ceph") // t.TempDir can be too long for the path of a socket.
	if err != nil {
		t.Fatal(err)
	}
	l := &Lab{Dir: dir, script: findScript(t)}
	t.Cleanup(func() { l.run(t, nil, "remove") })
	values := pairs(l.run(t, nil, "start"))
	l.Monitor, l.FSID = values["monitor"], values["fsid"]
	return l
}

// Gateway starts the RADOS Gateway.
func (l *Lab) Gateway(t testing.TB) Gateway {
	t.Helper()
	values := pairs(l.run(t, nil, "gateway"))
	return Gateway{Endpoint: values["endpoint"], AccessKey: values["access_key"], SecretKey: values["secret_key"]}
}

// FileSystem creates the file system cephfs and the cephx user hcp, who may manage its subvolumes. It returns the user's key.
func (l *Lab) FileSystem(t testing.TB) (key string) {
	t.Helper()
	return l.run(t, nil, "filesystem")
}

// Pool creates an RBD pool and a cephx user of the same name, who may use only that pool. It returns the user's key.
func (l *Lab) Pool(t testing.TB, name string) (key string) {
	t.Helper()
	return l.run(t, nil, "pool", name)
}

// SetQuota limits a pool, or removes the limit if maxBytes is 0. Ceph notices a full pool only after a few seconds.
func (l *Lab) SetQuota(t testing.TB, pool string, maxBytes int64) {
	t.Helper()
	l.run(t, nil, "quota", pool, strconv.FormatInt(maxBytes, 10))
}

// Join lets a running private libvirt host reach the cluster, until the host stops. hostsDir is its HCP_HOSTS.
func (l *Lab) Join(t testing.TB, hostsDir, host string) {
	t.Helper()
	l.run(t, []string{"HCP_HOSTS=" + hostsDir}, "join", host)
}

// Exec runs ceph, rbd, rados or radosgw-admin as client.admin, and returns the output.
func (l *Lab) Exec(t testing.TB, command ...string) string {
	t.Helper()
	return l.run(t, nil, append([]string{"exec"}, command...)...)
}

// Pause suspends a daemon, so that its clients hang, and returns the function that continues it.
func (l *Lab) Pause(t testing.TB, d Daemon) (resume func()) {
	t.Helper()
	l.run(t, nil, "pause", string(d))
	return func() { l.run(t, nil, "resume", string(d)) }
}

// Kill ends a daemon as a crash would, and returns the function that starts it again.
func (l *Lab) Kill(t testing.TB, d Daemon) (revive func()) {
	t.Helper()
	l.run(t, nil, "kill", string(d))
	return func() { l.run(t, nil, "revive", string(d)) }
}

func (l *Lab) run(t testing.TB, env []string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.Command(l.script, args...)
	cmd.Env, cmd.Stderr = append(append(os.Environ(), "HCP_CEPH="+l.Dir), env...), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("lab.sh %s: %v\n%s", strings.Join(args, " "), err, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// findScript looks in the folders above the test's.
func findScript(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		script := filepath.Join(dir, "deploy", "ceph", "lab.sh")
		if _, err := os.Stat(script); err == nil {
			return script
		}
	}
	t.Fatal("deploy/ceph/lab.sh is in no folder above the test's")
	return ""
}

func pairs(lines string) map[string]string {
	values := map[string]string{}
	for line := range strings.Lines(lines) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		values[key] = value
	}
	return values
}
