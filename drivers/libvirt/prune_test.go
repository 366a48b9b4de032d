package libvirt_test

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt"
)

// imageCluster is a cluster with a pool of its own, whose clock the test can advance.
type imageCluster struct {
	lab
	*libvirt.Driver
	skew *atomic.Int64
}

const imagePool = "/var/lib/libvirt/images-test"

func newImageCluster(t *testing.T, id hcp.ClusterID, endpoint string) imageCluster {
	skew := new(atomic.Int64)
	d, err := libvirt.Open(t.Context(), drivers.Config{Cluster: id, Endpoint: endpoint, CallTimeout: time.Minute,
		Options: map[string]string{"pool": "images-test", "pool_path": imagePool}, Now: func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }})
	lab{TB: t}.must(err, "open the driver")
	t.Cleanup(func() { _ = d.Close() })
	return imageCluster{lab{t, d}, d.(*libvirt.Driver), skew}
}

func removeImagePool(t *testing.T, on ...peer) {
	t.Cleanup(func() {
		for _, p := range on {
			p.sh(t, "sh", "-c", "virsh -q pool-destroy images-test; virsh -q pool-undefine images-test; rm -rf "+imagePool)
		}
	})
}

func imageBytes(seed string) []byte { return bytes.Repeat([]byte(seed), 1<<17) }

func (c imageCluster) put(name, seed string) string {
	c.Helper()
	raw := imageBytes(seed)
	content := bytes.NewReader(raw)
	artefact, err := c.ImportImage(c.Context(), name, sha(raw), int64(len(raw)), content)
	c.must(err, "import")
	if content.Len() > 0 {
		c.Errorf("the import of %s left %d bytes unread, which the API reports as short_import", name, content.Len())
	}
	return artefact
}

// prune demands a result for each artifact: "" for deleted, or a part of the reason why it is kept.
func (c imageCluster) prune(keep []string, dryRun bool, want map[string]string) {
	c.Helper()
	unused, err := c.PruneImages(c.Context(), keep, dryRun)
	c.must(err, "prune")
	if len(unused) != len(want) {
		c.Fatalf("the prune gave %+v, want %v", unused, want)
	}
	for _, u := range unused {
		if why, has := want[u.Artefact]; !has || (why == "") != (u.KeptBecause == "") || !strings.Contains(u.KeptBecause, why) || u.SizeBytes == 0 {
			c.Errorf("the prune gave %+v, want %q", u, why)
		}
	}
}

// N14: identical content was stored once for each name, and no copy was ever deleted.
func TestImagesAreStoredOnceAndPruned(t *testing.T) {
	one, _ := hosts(t)
	removeImagePool(t, one)
	ours, theirs := newImageCluster(t, "cls_a", one.uri()), newImageCluster(t, "cls_b", one.uri())
	files := func() []string { return strings.Fields(one.sh(t, "ls", imagePool)) }
	unused, base, shared, listed := ours.put("a", "unused"), ours.put("b", "base"), ours.put("c", "shared"), ours.put("d", "listed")
	if again, other := ours.put("another name", "unused"), theirs.put("e", "shared"); again != unused || other != shared {
		t.Errorf("the same content is stored as %s and %s, and as %s and %s", unused, again, shared, other)
	}
	legacy := "image-old-" + sha(imageBytes("legacy"))[:16] + ".raw"
	one.sh(t, "sh", "-c", "cd "+imagePool+" && echo x >"+legacy+" && touch "+legacy+".complete && virsh -q pool-refresh images-test")
	if got := ours.put("old", "legacy"); got != legacy {
		t.Errorf("an image of the previous release was imported again as %s", got)
	}
	overlay := "/var/lib/libvirt/hcp/by-hand.qcow2" // It is in another pool, and libvirt has not seen it yet.
	image(t)
	one.sh(t, "qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", imagePool+"/"+base, overlay)
	t.Cleanup(func() { one.virsh(t, "vol-delete", overlay) })

	keep, before := []string{listed}, files()
	want := map[string]string{unused: "two minutes", shared: "two minutes", base: "depends", legacy: "earlier"}
	ours.prune(keep, false, want)
	ours.skew.Store(int64(time.Hour))
	t.Run("an inactive pool", func(t *testing.T) {
		one.define(t, "pool", "idle", "<pool type='dir'><name>idle</name><target><path>/var/lib/libvirt/idle</path></target></pool>")
		want[unused], want[shared] = "inactive", "inactive"
		ours.prune(keep, false, want)
	})
	t.Run("a disk outside the pools", func(t *testing.T) {
		one.sh(t, "sh", "-c", `echo "<domain type='qemu'><name>outside</name><memory>65536</memory><os><type arch='x86_64'>hvm</type></os><devices><disk type='file'>
			<driver type='qcow2'/><source file='/var/lib/libvirt/outside.qcow2'/><target dev='vda'/></disk></devices></domain>" | virsh -q define /dev/stdin`)
		defer one.virsh(t, "undefine", "outside")
		want[unused], want[shared] = "no storage pool", "no storage pool"
		ours.prune(keep, false, want)
	})
	want[unused], want[shared] = "", "another cluster also"
	ours.prune(keep, true, want)
	if after := files(); !slices.Equal(after, before) {
		t.Fatalf("the pool changed from %v to %v", before, after)
	}
	ours.prune(keep, false, want)
	theirs.skew.Store(int64(time.Hour))
	theirs.prune(keep, false, map[string]string{shared: "", base: "depends", legacy: "earlier"})
	remaining := slices.DeleteFunc(before, func(f string) bool { return strings.HasPrefix(f, unused) || strings.HasPrefix(f, shared) })
	if after := files(); !slices.Equal(after, remaining) {
		t.Errorf("the pool has %v, want %v", after, remaining)
	}
}

type onRead func()

func (f onRead) Read([]byte) (int, error) { f(); return 0, io.EOF }

// A host that died during an upload failed the import on all hosts.
func TestImportSurvivesTheLossOfOneHost(t *testing.T) {
	one, two := hosts(t)
	removeImagePool(t, one, two)
	g := newGate(t, two.socket())
	c := newImageCluster(t, "cls_a", one.uri()+","+socketURI(two.name, g.path))
	raw := imageBytes("survivor")
	content := io.MultiReader(bytes.NewReader(raw[:1<<19]), onRead(g.close), bytes.NewReader(raw[1<<19:]))
	artefact, err := c.ImportImage(t.Context(), "x", sha(raw), int64(len(raw)), content)
	c.must(err, "import")
	if got := one.sh(t, "sha256sum", imagePool+"/"+artefact); !strings.HasPrefix(got, sha(raw)) {
		t.Errorf("the surviving host has other bytes: %s", got)
	}
	_, err = c.PruneImages(t.Context(), nil, false)
	wantReason(t, "a prune that cannot see every host", err, "unreachable")
}

// libvirt lists a pool from memory, so each host of a shared pool has its own, older view of it.
func TestImportToASharedPool(t *testing.T) {
	one, two := hosts(t)
	dir := t.TempDir()
	for _, p := range []peer{one, two} {
		p.define(t, "pool", "images-test", "<pool type='dir'><name>images-test</name><target><path>"+dir+"</path></target></pool>")
	}
	c := newImageCluster(t, "cls_a", one.uri()+","+two.uri())
	raw := imageBytes("shared")
	artefact := c.put("x", "shared")
	for _, p := range []peer{one, two} {
		c.must(newImageCluster(t, "cls_a", p.uri()).CheckArtefact(t.Context(), artefact), "check the image on "+p.name)
	}

	// The second host last read the pool before the upload was marked as complete.
	mark := filepath.Join(dir, artefact+".complete")
	c.must(os.Remove(mark), "remove the mark")
	two.virsh(t, "pool-refresh", "images-test")
	c.must(os.WriteFile(mark, nil, 0o600), "restore the mark")
	_, err := c.ImportImage(t.Context(), "x", sha(raw), int64(len(raw)), bytes.NewReader(raw[:1000]))
	wantReason(t, "a truncated upload", err, "invalid_image")
	if have, err := os.ReadFile(filepath.Join(dir, artefact)); !bytes.Equal(have, raw) {
		t.Fatalf("a failed import damaged the complete copy: %d bytes, %v", len(have), err)
	}

	c.must(os.Remove(mark), "turn the copy into a partial one")
	c.put("x", "shared")
	c.skew.Store(int64(time.Hour))
	_, err = c.PruneImages(t.Context(), nil, false)
	c.must(err, "prune")
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the prune left %v (%v)", left, err)
	}
}

// A create has chosen its image some time before its disk exists.
func TestPruneAndCreateExcludeEachOther(t *testing.T) {
	one, _ := hosts(t)
	removeImagePool(t, one)
	c := newImageCluster(t, "cls_a", one.uri())
	s := c.spec(hcp.FirmwareBIOS)
	s.Image = c.put("x", "in flight")
	c.skew.Store(int64(time.Hour))
	ref := c.prepare(s)
	// beforeEachRequest runs a function whenever a call is about to send a request.
	beforeEachRequest := func(f func()) context.Context {
		return drivers.WithPermit(t.Context(), func() error { f(); return nil })
	}
	var refusal error
	_, err := c.PruneImages(beforeEachRequest(sync.OnceFunc(func() {
		_, refusal = c.Create(t.Context(), tok(s.VM, "create"), ref, s)
	})), nil, true)
	c.must(err, "prune")
	wantReason(t, "a create during a prune", refusal, "busy")

	var reasons []string
	requests := 0
	_, err = c.Create(beforeEachRequest(func() {
		// The first two requests look for an existing domain, before the create needs the image.
		if requests++; requests > 2 && len(reasons) < 4 {
			unused, err := c.PruneImages(t.Context(), nil, false)
			if err != nil || len(unused) != 1 {
				t.Fatalf("the prune gave %+v, %v", unused, err)
			}
			reasons = append(reasons, unused[0].KeptBecause)
		}
	}), tok(s.VM, "create"), ref, s)
	c.must(err, "a create with prunes between its requests")
	if !slices.Contains(reasons, "a VM is being created from it") {
		t.Errorf("the prunes kept the image because %q", reasons)
	}
}
