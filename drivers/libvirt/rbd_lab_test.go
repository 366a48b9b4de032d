package libvirt_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
)

// cephLab is a Ceph cluster whose pool "vms" is the libvirt pool "ceph" on both hosts.
type cephLab struct {
	*cephtest.Lab
	key string
}

var onCeph = map[string]string{"pool": "ceph", "rbd_pools": "ceph"}

func newCephLab(t *testing.T) cephLab {
	t.Helper()
	c := cephLab{Lab: cephtest.Start(t)}
	c.key = c.Pool(t, "vms")
	one, two := hosts(t)
	for _, p := range []peer{one, two} {
		c.Join(t, peers.dir, p.name)
		c.defineSecret(t, p, "hcp-ceph", "no", c.key)
		c.definePool(t, p, "ceph", "vms", "hcp-ceph")
	}
	return c
}

// defineSecret stores no value if key is empty.
func (c cephLab) defineSecret(t *testing.T, p peer, name, private, key string) {
	t.Helper()
	id := p.sh(t, "sh", "-ec", `echo "<secret private='$1'><usage type='ceph'><name>$0</name></usage></secret>" | virsh -q secret-define /dev/stdin
		virsh -q secret-list | awk -v name="$0" '$3 == name { print $1 }'`, name, private)
	t.Cleanup(func() { p.virsh(t, "secret-undefine", id) })
	if key != "" {
		p.virsh(t, "secret-set-value", id, "--base64", key)
	}
}

func (c cephLab) definePool(t *testing.T, p peer, name, cephPool, secret string) {
	t.Helper()
	address, port, _ := net.SplitHostPort(c.Monitor)
	p.sh(t, "sh", "-c", `echo "$0" | virsh -q pool-define /dev/stdin`, fmt.Sprintf(`<pool type='rbd'><name>%s</name><source><name>%s</name>
		<host name='%s' port='%s'/><auth type='ceph' username='vms'><secret usage='%s'/></auth></source></pool>`, name, cephPool, address, port, secret))
	t.Cleanup(func() { p.virsh(t, "pool-undefine", name) })
}

func (c cephLab) open(t *testing.T, extra map[string]string) lab {
	t.Helper()
	one, two := hosts(t)
	options := migrationOptions(one.name, two.name)
	maps.Copy(options, extra)
	return lab{t, openAt(t, 30*time.Second, one.uri()+","+two.uri(), options)}
}

// importRaw imports the guest image as the control plane would: converted to raw, and without a deadline.
func (c cephLab) importRaw(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "guest.raw")
	if out, err := exec.Command("qemu-img", "convert", "-O", "raw", peers.image, file).CombinedOutput(); err != nil {
		t.Fatalf("qemu-img: %v: %s", err, out)
	}
	raw, err := os.ReadFile(file)
	l := c.open(t, onCeph)
	l.must(err, "read the image")
	artefact, err := importText(t.Context(), l.Driver, string(raw))
	l.must(err, "import the image")
	return artefact
}

func importText(ctx context.Context, d drivers.Driver, content string) (string, error) {
	return d.(drivers.ImageImporter).ImportImage(ctx, "image", fmt.Sprintf("%x", sha256.Sum256([]byte(content))), int64(len(content)), strings.NewReader(content))
}

// leftovers lists the pool's images, snapshots and trash, except for imported images.
func (c cephLab) leftovers(t testing.TB) (names []string) {
	t.Helper()
	for line := range strings.Lines(c.Exec(t, "sh", "-c", "rbd ls -l vms | tail -n +2; rbd trash ls --all vms")) {
		if !strings.HasPrefix(line, "image-") {
			names = append(names, strings.TrimSpace(line))
		}
	}
	return names
}

// rbdCutter stands in for the command rbd, and kills it once, before or after a chosen run.
type rbdCutter struct{ dir string }

func newRBDCutter(t *testing.T) rbdCutter {
	t.Helper()
	real, err := exec.LookPath("rbd")
	c := rbdCutter{t.TempDir()}
	if err == nil {
		err = os.WriteFile(filepath.Join(c.dir, "rbd"), fmt.Appendf(nil, `#!/bin/sh
cut() { [ -e "%[1]s/$1" ] && echo "$2" | grep -qEf "%[1]s/$1" && rm "%[1]s/$1" && kill -9 $$; }
[ -e "%[1]s/before" ] || [ -e "%[1]s/after" ] || exec %[2]s "$@"
cut before "$*"
%[2]s "$@" || exit
cut after "$*"
exit 0
`, c.dir, real), 0o700)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", c.dir+":"+os.Getenv("PATH"))
	return c
}

// cut takes "before" or "after", and a pattern for the arguments.
func (c rbdCutter) cut(t testing.TB, when, pattern string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(c.dir, when), []byte(pattern), 0o600); err != nil {
		t.Fatal(err)
	}
}

// createRBDVolume creates an independent volume of 1 GiB in the RBD pool. Its record has no storage yet.
func (l lab) createRBDVolume() drivers.VolumeRecord {
	l.Helper()
	r, keeper := newVolume(), l.Driver.(drivers.VolumeKeeper)
	storage, err := keeper.PlaceVolume(l.Context(), drivers.VolumePlacement{Pool: "ceph", SizeGiB: 1})
	l.must(err, "place a volume")
	_, err = keeper.CreateVolumeIn(l.Context(), tok(r.Home, "create"), storage, r.Name, 1)
	l.must(err, "create a volume")
	return r
}

func (l lab) with(records ...drivers.VolumeRecord) context.Context {
	return drivers.WithVolumeRecords(l.Context(), records)
}

func (l lab) attach(s drivers.Spec, ref hcp.ProviderRef, r drivers.VolumeRecord) error {
	_, err := l.Driver.(drivers.DiskManager).AttachVolume(l.with(r), tok(s.VM, "attach"), ref, r.Name)
	return err
}

func (l lab) deleteVolume(r drivers.VolumeRecord) {
	l.Helper()
	_, err := l.Driver.(drivers.DiskManager).DeleteVolume(l.Context(), tok(r.Home, "delete"), hcp.ProviderRef{}, r.Name)
	l.must(err, "delete a volume")
}
