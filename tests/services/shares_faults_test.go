package services_test

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services/shares"
)

func (c *shareCloud) shareID(t *testing.T, name string) string {
	var share struct{ ID string }
	must(t, c.P.Get("/shares/"+name).Into(&share))
	return share.ID
}

// subvolume runs a verb of "ceph fs subvolume" in the installation's group.
func (c *shareCloud) subvolume(t *testing.T, verb string, args ...string) string {
	group := strings.Split(c.ceph.Exec(t, "ceph", "fs", "subvolumegroup", "ls", "cephfs"), `"`)[3]
	return c.ceph.Exec(t, slices.Concat(strings.Fields("ceph fs subvolume "+verb+" cephfs"), args, []string{"--group_name", group})...)
}

func (c *shareCloud) awaitReason(t *testing.T, share, reason string, want bool) {
	t.Helper()
	await(t, "the condition "+reason+" has changed", func() bool {
		var s struct{ Conditions []hcp.Condition }
		must(t, c.P.Get("/shares/"+share).Into(&s))
		return slices.ContainsFunc(s.Conditions, func(c hcp.Condition) bool { return c.Reason == reason }) == want
	})
}

// writeUnstable sends one WRITE without a COMMIT, which the programs of libnfs cannot do.
func (n nfsClient) writeUnstable(name, content string) {
	words := func(values ...uint32) []byte {
		encoded, _ := binary.Append(nil, binary.BigEndian, values) // They have a fixed size.
		return encoded
	}
	text := func(s string) []byte { return slices.Concat(words(uint32(len(s))), []byte(s), make([]byte, -len(s)&3)) }
	const putRootFH, lookup, write = 24, 15, 38
	call := slices.Concat(
		words(1, 0, 2, 100003, 4, 1, 1, 20, 0, 0, 0, 0, 0, 0, 0), // a COMPOUND from root
		words(0, 0, 4, putRootFH, lookup), text("share"), words(lookup), text(name),
		words(write, 0, 0, 0, 0, 0, 0, 0), text(content), // the anonymous state, the offset, and UNSTABLE
	)
	var conn net.Conn
	must(n.t, n.machine.In(func() (err error) {
		conn, err = net.Dial("tcp", n.address+":2049")
		return err
	}))
	defer func() { _ = conn.Close() }()
	_, err := conn.Write(append(words(1<<31|uint32(len(call))), call...))
	must(n.t, err)
	reply := make([]byte, 32)
	if _, err := io.ReadFull(conn, reply); err != nil || binary.BigEndian.Uint64(reply[24:]) != 0 {
		n.t.Fatalf("the WRITE has the reply %x: %v", reply, err)
	}
}

// checkFullPool leaves a write uncommitted, which a cache of libcephfs would discard without telling the client.
func (c *shareCloud) checkFullPool(t *testing.T, client nfsClient) {
	client.mustWrite("unstable", "old")
	client.writeUnstable("unstable", "new")
	c.ceph.SetQuota(t, "cephfs-data", 1)
	c.awaitReason(t, "other", "writes_stalled", true)
	c.ceph.SetQuota(t, "cephfs-data", 0)
	c.awaitReason(t, "other", "writes_stalled", false)
	client.expect("unstable", "new")
}

// checkAdoption makes a subvolume and a key such as a restore of the store leaves behind. It ends with their loss.
func (c *shareCloud) checkAdoption(t *testing.T) {
	id, snapshotID := ident.Random().New(hcp.IDKindOf(shares.KindShare)), ident.Random().New(hcp.IDKindOf(shares.KindSnapshot))
	c.subvolume(t, "create", id, "--namespace-isolated")
	project := strings.Split(c.subvolume(t, "metadata ls", c.shareID(t, "other")), `"`)[3]
	c.subvolume(t, "metadata set", id, "project", project)
	c.subvolume(t, "authorize", id, "hcp-"+id)
	formerKey := c.ceph.Exec(t, "ceph", "auth", "get-key", "client.hcp-"+id)
	c.writeInCeph(t, id, "kept", 0)
	c.subvolume(t, "snapshot create", id, snapshotID)

	c.change(t, "POST", "/shares", object{"name": "found", "subnet": "db", "size_gib": 1, "adopt": id})
	if c.ceph.Exec(t, "ceph", "auth", "get-key", "client.hcp-"+id) == formerKey {
		t.Error("the former gateways' key still works")
	}
	c.expectRefusal(t, "DELETE", "/shares/found?force=true", nil, "has_snapshots")
	c.change(t, "POST", "/share-snapshots", object{"name": "found", "share": "found", "adopt": snapshotID})
	var snapshot shares.SnapshotStatus
	must(t, c.P.Get("/share-snapshots/found").Into(&snapshot))
	client := nfsClient{t, c.client, c.share(t, "found").IPAddress}
	client.expect("kept", "x")
	client.expect(snapshot.Path+"/kept", "x")
	c.change(t, "DELETE", "/share-snapshots/found", nil)

	c.subvolume(t, "rm", id)
	c.awaitReason(t, "found", "not_in_storage", true)
	c.expectRefusal(t, "DELETE", "/shares/found", nil, "share_lost")
	c.change(t, "DELETE", "/shares/found?force=true", nil)
}

// writeInCeph writes one x to a file of a subvolume, past the gateways.
func (c *shareCloud) writeInCeph(t *testing.T, id, name string, offset int64) {
	const program = `import cephfs, sys
fs = cephfs.LibCephFS(conffile=""); fs.mount()
fd = fs.open(sys.argv[1], "w", 0o644); fs.write(fd, b"x", int(sys.argv[2])); fs.close(fd); fs.shutdown()`
	c.ceph.Exec(t, "/usr/bin/python3", "-c", program, c.subvolume(t, "getpath", id)+"/"+name, strconv.FormatInt(offset, 10))
}
