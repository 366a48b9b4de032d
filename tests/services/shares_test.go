package services_test

import (
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/netns"
	"github.com/lotuscloud/hcp/internal/services/shares"
	"github.com/lotuscloud/hcp/tests/harness"
)

// shareCloud has real Ceph, and a second client at 10.0.1.201.
type shareCloud struct {
	*cloud
	ceph   *cephtest.Lab
	second *harness.Machine
}

func startShareCloud(t *testing.T) *shareCloud {
	ceph := cephtest.Start(t)
	env := map[string]string{"HCP_PROVIDER__DRIFT_INTERVAL": "20s"} // The survey of the subvolumes has that interval too.
	c := &shareCloud{cloud: startCloudWith(t, "shares", env), ceph: ceph}
	c.operate(t, "DELETE", "/providers/sim-file-storage", nil)
	c.operate(t, "POST", "/providers",
		object{"name": "ceph", "driver": "cephfs", "endpoint": ceph.Monitor, "credentials": object{"key": ceph.FileSystem(t)}})
	c.hypervisor.started = func(m *machine) error { return c.joinCeph(t, m) }
	c.second = c.plug(t, "second", "10.0.1.201", true)
	return c
}

// joinCeph relays the ports of the monitor, the OSD and the MDS, which are on the host's loopback, from the machine's.
func (c *shareCloud) joinCeph(t *testing.T, m *machine) error {
	pid, err := os.ReadFile(filepath.Join(m.dir, "pid"))
	if err != nil {
		return err
	}
	host, _, _ := net.SplitHostPort(c.ceph.Monitor)
	return netns.Do("/proc/"+strings.TrimSpace(string(pid))+"/ns/net", func() error {
		if _, err := run(nil, "ip", "link", "set", "lo", "up"); err != nil {
			return err
		}
		for _, port := range []string{"3300", "6800", "6801", "6802", "6803", "6804"} {
			listener, err := net.Listen("tcp", net.JoinHostPort(host, port))
			if err != nil {
				return err
			}
			t.Cleanup(func() { _ = listener.Close() })
			go relayToHost(listener)
		}
		return nil
	})
}

func relayToHost(listener net.Listener) {
	for {
		inner, err := listener.Accept()
		if err != nil {
			return
		}
		outer, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			_ = inner.Close()
			continue
		}
		for _, ends := range [][2]net.Conn{{inner, outer}, {outer, inner}} {
			go func() {
				_, _ = io.Copy(ends[0], ends[1])
				_ = ends[0].Close()
			}()
		}
	}
}

func (c *shareCloud) share(t *testing.T, name string) (s shares.Status) {
	t.Helper()
	must(t, c.P.Get("/shares/"+name).Into(&s))
	return s
}

// nfsClient uses one share with the programs of libnfs, which speak NFS 4.0.
type nfsClient struct {
	t       *testing.T
	machine *harness.Machine
	address string
}

func (n nfsClient) url(path string) string {
	return fmt.Sprintf("nfs://%s/share/%s?version=4", n.address, path)
}

func (n nfsClient) upload(local, path string) error {
	_, err := run(n.machine, "timeout", "300", "nfs-cp", local, n.url(path))
	return err
}

func (n nfsClient) write(path, content string) error {
	local := filepath.Join(n.t.TempDir(), "file")
	must(n.t, os.WriteFile(local, []byte(content), 0o600))
	return n.upload(local, path)
}

func (n nfsClient) read(path string) (string, error) {
	return run(n.machine, "timeout", "10", "nfs-cat", n.url(path))
}

func (n nfsClient) expect(path, want string) {
	n.t.Helper()
	var err error
	var got string
	for deadline, ticks := time.Now().Add(2*time.Minute), time.Tick(time.Second); time.Now().Before(deadline); <-ticks {
		if got, err = n.read(path); err == nil { // libnfs does not wait for the end of a grace period.
			break
		}
	}
	if got != want {
		n.t.Fatalf("%s has %.40q, want %q: %v", path, got, want, err)
	}
}

func (n nfsClient) mustWrite(path, content string) {
	n.t.Helper()
	await(n.t, "the grace period is over", func() bool {
		err := n.write(path, content)
		if err != nil && !strings.Contains(err.Error(), "GRACE") {
			n.t.Fatal(err)
		}
		return err == nil
	})
}

func expectFailure(t *testing.T, what string, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got %v, want %s", what, err, want)
	}
}

func (c *shareCloud) expectRefusal(t *testing.T, method, path string, body any, reason string) {
	t.Helper()
	var r harness.Response
	await(t, "Ceph answers in time", func() bool {
		header := map[string]string{"Idempotency-Key": rand.Text(), "If-Match": "*"}
		r = c.P.Do(t.Context(), harness.Request{Method: method, Path: path, Body: body, Header: header})
		return r.Status/100 != 5 && !strings.Contains(r.String(), "contents_unknown")
	})
	if r.Status/100 != 4 || !strings.Contains(r.String(), reason) {
		t.Fatalf("%s %s: got %s, want %s", method, path, r, reason)
	}
}

func TestSharesServeTheirClients(t *testing.T) {
	c := startShareCloud(t)
	c.change(t, "POST", "/shares", object{"name": "files", "subnet": "db", "size_gib": 2})
	c.change(t, "POST", "/shares", object{"name": "other", "subnet": "db", "size_gib": 1})
	address := c.share(t, "files").IPAddress
	first, second := nfsClient{t, c.client, address}, nfsClient{t, c.second, address}
	other := nfsClient{t, c.client, c.share(t, "other").IPAddress}

	// An empty file is data too.
	first.mustWrite("empty", "")
	c.expectRefusal(t, "DELETE", "/shares/files", nil, "share_not_empty")
	first.mustWrite("greeting", "hello")
	second.expect("greeting", "hello")

	c.change(t, "POST", "/share-snapshots", object{"name": "monday", "share": "files"})
	var snapshot shares.SnapshotStatus
	must(t, c.P.Get("/share-snapshots/monday").Into(&snapshot))
	second.mustWrite("later", "after the snapshot")
	first.expect(snapshot.Path+"/greeting", "hello")
	_, err := first.read(snapshot.Path + "/later")
	expectFailure(t, "a later file in the snapshot", err, "NOENT")
	expectFailure(t, "a write to the snapshot", first.write(snapshot.Path+"/new", "x"), "ROFS")

	c.checkBackup(t, first)
	c.checkRules(t, first, second)
	c.checkLimit(t, first, other)

	c.expectRefusal(t, "DELETE", "/shares/files?force=true", nil, "in_use")
	c.change(t, "DELETE", "/share-snapshots/monday", nil)
	c.change(t, "DELETE", "/shares/files?force=true", nil)
	other.expect("unharmed", "yes")
	c.checkFullPool(t, other)
	c.checkAdoption(t)
	if users := c.ceph.Exec(t, "ceph", "auth", "ls"); strings.Count(users, "client.hcp-share") != 1 {
		t.Errorf("want the key of one share in:\n%s", users)
	}
}

// checkBackup reads through new gateways what a client has written to the original.
func (c *shareCloud) checkBackup(t *testing.T, original nfsClient) {
	c.operate(t, "POST", "/providers", object{"name": "nas", "driver": "backup-folder", "endpoint": t.TempDir()})
	c.change(t, "POST", "/backups", object{"name": "nightly", "share": "files", "target": "nas", "verify": true})
	original.mustWrite("newer", "after the backup")
	c.change(t, "POST", "/shares", object{"name": "restored", "subnet": "db", "size_gib": 1, "from_backup": "nightly"})
	restored := nfsClient{t, c.client, c.share(t, "restored").IPAddress}
	restored.expect("greeting", "hello")
	_, err := restored.read("newer")
	expectFailure(t, "a later file in the restored share", err, "NOENT")
	restored.mustWrite("own", "x")
	c.change(t, "DELETE", "/shares/restored?force=true", nil)
	c.change(t, "DELETE", "/backups/nightly", nil)
}

func (c *shareCloud) checkRules(t *testing.T, first, second nfsClient) {
	setRules := func(rules ...object) { c.change(t, "PATCH", "/shares/files", object{"access_rules": rules}) }
	setRules(object{"cidr": "10.0.1.200/32"})
	if got, err := second.read("greeting"); err == nil {
		t.Errorf("a client outside the rules reads %q", got)
	}
	first.expect("greeting", "hello")

	setRules(object{"cidr": "10.0.1.0/24", "read_only": true}, object{"cidr": "10.0.1.200/32", "root_squash": true})
	second.expect("greeting", "hello")
	expectFailure(t, "a write with read_only", second.write("new", "x"), "ROFS")
	first.mustWrite("squashed", "x")
	listing, err := run(first.machine, "nfs-ls", first.url(""))
	must(t, err)
	for line := range strings.Lines(listing) {
		if f := strings.Fields(line); (f[2] == "65534") != (f[len(f)-1] == "squashed") { // mode, links, owner, group, size, name
			t.Errorf("only the file squashed must belong to nobody:\n%s", listing)
		}
	}
	setRules(object{"cidr": "10.0.1.0/24"})
}

// checkLimit fills most of the share with a sparse file, whose whole size counts.
func (c *shareCloud) checkLimit(t *testing.T, full, other nfsClient) {
	chunk := strings.Repeat("x", 2048) // libnfs 4.0 cannot encode a much larger write.
	full.mustWrite("before", chunk)
	c.writeInCeph(t, c.shareID(t, "files"), "large", 2<<30-8192)
	await(t, "the usage shows", func() bool {
		var u shares.Usage
		return c.P.Get("/shares/files/usage").Into(&u) == nil && u.UsedBytes > 1<<30
	})
	c.expectRefusal(t, "PATCH", "/shares/files", object{"size_gib": 1}, "size_below_usage")

	var err error
	for n := 0; n < 20 && err == nil; n++ {
		err = full.write(fmt.Sprint("chunk", n), chunk)
	}
	expectFailure(t, "writes to a full share", err, "Failed to write")
	other.mustWrite("unharmed", "yes")
	full.expect("greeting", "hello")

	c.change(t, "PATCH", "/shares/files", object{"size_gib": 3})
	full.mustWrite("after-growth", chunk)
	full.expect("after-growth", chunk)
}
