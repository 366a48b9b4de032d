package e2e

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

// mirror serves disk.raw.gz and a SHA512SUMS that lists it.
func mirror(t *testing.T) (url string, file []byte) {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write(append(make([]byte, 510), 0x55, 0xaa))
	ok(t, z.Close())
	sums := fmt.Sprintf("%x  other.raw\n%x  disk.raw.gz\n", sha512.Sum512(nil), sha512.Sum512(packed.Bytes()))
	s := httptest.NewServer(http.FileServerFS(fstest.MapFS{"disk.raw.gz": {Data: packed.Bytes()}, "SHA512SUMS": {Data: []byte(sums)}}))
	t.Cleanup(s.Close)
	return s.URL, packed.Bytes()
}

func TestTheAPIAcceptsChecksumsAsPublished(t *testing.T) {
	t.Parallel()
	url, file := mirror(t)
	w := system(t, harness.Options{Env: map[string]string{"HCP_IMAGES__NETWORKS": "127.0.0.1"}})
	sum256, sum512 := fmt.Sprintf("%x", sha256.Sum256(file)), fmt.Sprintf("%x", sha512.Sum512(file))
	for n, c := range []struct{ sha256, checksum, fileName, reason string }{
		{sha256: strings.ToUpper(sum256)},
		{sha256: sum256 + " *disk.raw.gz"},
		{checksum: "SHA512 (disk.raw.gz) = " + sum512},
		{checksum: url + "/SHA512SUMS"},
		{checksum: url + "/SHA512SUMS", fileName: "third.raw", reason: "checksum_not_listed"},
		{checksum: url + "/missing", reason: "source_refused"},
		{checksum: "/SHA512SUMS", reason: "invalid_checksum"},
		{sha256: sum512, reason: "checksum_is_sha512"},
	} {
		name := fmt.Sprint("image-", n)
		r := w.Ops.Post("/v1/ops/images", "", v1.CreateImage{Name: name, Version: "1", URL: url + "/disk.raw.gz?token=x",
			SHA256: c.sha256, Checksum: c.checksum, FileName: c.fileName})
		if c.reason != "" {
			if r.Reason() != c.reason {
				t.Errorf("%+v: %s", c, r)
			}
		} else if r.Status != http.StatusCreated {
			t.Errorf("%+v: %s", c, r)
		} else if i := everywhereReady(t, w, name); i.SHA256 != sum256 || i.Firmware != hcp.FirmwareBIOS || i.File.SizeBytes != 512 {
			t.Errorf("%+v: %+v", c, i)
		}
	}
}

func TestAChecksumURLCannotReachAPrivateNetwork(t *testing.T) {
	t.Parallel()
	url, _ := mirror(t)
	w := system(t, harness.Options{})
	r := w.Ops.Post("/v1/ops/images", "", v1.CreateImage{Name: "os", Version: "1", SizeBytes: 1, Checksum: url + "/SHA512SUMS"})
	if r.Reason() != "forbidden_address" {
		t.Error(r)
	}
}

// vSphere did not say which formats it accepts, so it was sent qcow2 files and refused them.
func TestAQCOW2ImageIsConvertedForVSphere(t *testing.T) {
	t.Parallel()
	testenv.NeedImageTools(t)
	path := filepath.Join(t.TempDir(), "disk.qcow2")
	ok(t, exec.Command("qemu-img", "create", "-f", "qcow2", path, "1M").Run())
	file, err := os.ReadFile(path)
	ok(t, err)
	w := system(t, harness.Options{OnVSphere: true})
	expecting(t, w, "os", fmt.Sprintf("%x", sha256.Sum256(file)), int64(len(file)))
	if status, body, err := put(t, w, "os", 0, int64(len(file)), bytes.NewReader(file)); status != http.StatusOK {
		t.Fatalf("%d %s, %v", status, body, err)
	}
	everywhereReady(t, w, "os")
}

// I03: the name moved to a new version during a create.
func TestI03_ACreateKeepsItsVersionWhenTheNameMoves(t *testing.T) {
	t.Parallel()
	url, _ := mirror(t)
	w := system(t, harness.Options{Env: map[string]string{"HCP_IMAGES__NETWORKS": "127.0.0.1"}})
	before := look(t, w, "tiny")
	in := v1.CreateImage{Name: "tiny", Version: "2", URL: url + "/disk.raw.gz", Checksum: url + "/SHA512SUMS"}
	if r := w.Ops.Post("/v1/ops/images", "", in); r.Reason() != "name_taken" {
		t.Fatalf("without new_version: %s", r)
	}
	ok(t, w.Sim.HangTask(t.Context(), simapi.OpClone, 1))
	a := w.P.Create(t, "old")
	in.NewVersion = true
	if r := w.Ops.Post("/v1/ops/images", "", in); r.Status != http.StatusCreated {
		t.Fatal(r)
	}
	after := everywhereReady(t, w, "tiny@2")
	harness.Eventually(t, time.Minute, "the clone is released", func() string {
		if n, err := w.Sim.Release(t.Context(), simapi.OpClone); n == 0 {
			return fmt.Sprint("it has not started: ", err)
		}
		return ""
	})
	w.P.Succeeds(t, a.JobID, time.Minute)
	if old, next := w.P.VM(t, "old"), w.P.Made(t, "new"); old.Image.ID != before.ID || old.Image.SHA256 != before.SHA256 || next.Image.ID != after.ID {
		t.Errorf("the VMs have %+v and %+v", old.Image, next.Image)
	}
}
