package e2e

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// pattern is a file that can be read from any place and takes no room: each block of it is
// another one.
type pattern int64

func (p pattern) ReadAt(b []byte, at int64) (int, error) {
	n := min(int64(len(b)), int64(p)-at)
	for i := range n {
		b[i] = byte((at+i)>>12) ^ byte(at+i)
	}
	if n < int64(len(b)) {
		return int(n), io.EOF
	}
	return int(n), nil
}

func (p pattern) from(offset int64) io.Reader {
	return io.NewSectionReader(p, offset, int64(p)-offset)
}

func (p pattern) sum(t *testing.T) string {
	h := sha256.New()
	if _, err := io.Copy(h, p.from(0)); err != nil {
		t.Fatal(err)
	}
	return hex.EncodeToString(h.Sum(nil))
}

// expecting makes an image whose file is to come.
func expecting(t *testing.T, w *harness.World, name, sum string, size int64) v1.OpsImage {
	t.Helper()
	r := w.Ops.Post("/v1/ops/images", "", v1.CreateImage{Name: name, Version: "1", SHA256: sum, Firmware: hcp.FirmwareBIOS, SizeBytes: size, Format: hcp.FormatRaw})
	var i v1.OpsImage
	if err := r.Into(&i); err != nil || r.Status != http.StatusCreated || i.State != hcp.ImageImporting {
		t.Fatalf("make the image: %s", r)
	}
	return i
}

// put sends a part of the file; the harness's own client would keep it.
func put(t *testing.T, w *harness.World, image string, offset, size int64, content io.Reader) (status int, body []byte, err error) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPut, fmt.Sprintf("%s/v1/ops/images/%s/file?offset=%d", w.Ready.URL, image, offset), content)
	if err != nil {
		t.Fatal(err)
	}
	req.ContentLength = size
	req.Header.Set("Authorization", "Bearer "+w.Ready.OpsToken)
	req.Header.Set("Content-Type", "application/octet-stream")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(resp.Body)
	return resp.StatusCode, body, err
}

func look(t *testing.T, w *harness.World, image string) v1.OpsImage {
	t.Helper()
	var i v1.OpsImage
	if err := w.Ops.Get("/v1/ops/images/" + image).Into(&i); err != nil {
		t.Fatal(err)
	}
	return i
}

// everywhereReady waits until each cluster that was asked has the image.
func everywhereReady(t *testing.T, w *harness.World, image string) v1.OpsImage {
	t.Helper()
	var i v1.OpsImage
	harness.Eventually(t, 2*time.Minute, "the clusters have "+image, func() string {
		i = look(t, w, image)
		for _, c := range i.Copies {
			if c.State != hcp.CopyReady {
				return fmt.Sprintf("%+v", c)
			}
		}
		if !i.State.IsUsable() || len(i.Copies) == 0 {
			return string(i.State)
		}
		return ""
	})
	return i
}

// files are what the node keeps of images.
func files(t *testing.T, w *harness.World) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(w.Dir, "data", "images", "*"))
	ok(t, err)
	return names
}

// B10: an upload that failed left the disk locked for ever.
func TestB10_AnUploadThatIsGivenUpLeavesNothing(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{Env: map[string]string{"HCP_IMAGES__PATIENCE": "3s"}})
	content := pattern(8 << 20)
	expecting(t, w, "half", content.sum(t), int64(content))
	half := int64(content) / 2
	gone := errors.New("the client is gone")
	if status, body, err := put(t, w, "half", 0, int64(content), io.MultiReader(io.LimitReader(content.from(0), half), broken{gone})); err == nil {
		t.Fatalf("half an upload was answered %d: %s", status, body)
	}
	harness.Eventually(t, 30*time.Second, "the image has failed", func() string {
		if i := look(t, w, "half"); i.State != hcp.ImageFailed || i.Fault == nil || i.Fault.Reason != "upload_expired" {
			return fmt.Sprintf("%+v", i)
		}
		return ""
	})
	harness.Eventually(t, time.Minute, "no byte is left", func() string {
		if left := files(t, w); len(left) > 0 {
			return fmt.Sprint(left)
		}
		return ""
	})
	if r := w.Ops.Delete("/v1/ops/images/half"); r.Status != http.StatusNoContent {
		t.Errorf("the delete answered %s", r)
	}
}

type broken struct{ err error }

func (b broken) Read([]byte) (int, error) { return 0, b.err }

// I04: a checksum that did not match was accepted.
func TestI04_OneFlippedByteIsRefused(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	content := make([]byte, 3<<20)
	_, err := pattern(len(content)).ReadAt(content, 0)
	ok(t, err)
	expecting(t, w, "flipped", pattern(len(content)).sum(t), int64(len(content)))
	content[2<<20] ^= 1
	status, body, err := put(t, w, "flipped", 0, int64(len(content)), bytes.NewReader(content))
	var p v1.Problem
	if err != nil || json.Unmarshal(body, &p) != nil || status != http.StatusBadRequest || p.Reason != "checksum_mismatch" {
		t.Fatalf("answered %d %s, %v", status, body, err)
	}
	if i := look(t, w, "flipped"); i.State != hcp.ImageFailed || len(i.Artefacts) > 0 || len(i.Copies) > 0 {
		t.Errorf("the image is %+v", i)
	}
	if r := w.P.Post("/vms", "k", harness.VMSpec("web", harness.With("image", "flipped"))); r.Status != http.StatusNotFound {
		t.Errorf("a VM from it answered %s", r)
	}
	content[2<<20] ^= 1
	if status, body, _ := put(t, w, "flipped", 0, int64(len(content)), bytes.NewReader(content)); status != http.StatusConflict {
		t.Errorf("the right file, too late, answered %d %s", status, body)
	}
}

// I01: an image was deleted by force, and the VMs that came from it did not start again.
func TestI01_AnImageInUseIsRetiredAndNotDeleted(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, on harness.Options) {
		w := system(t, on)
		content := pattern(1 << 20)
		expecting(t, w, "mine", content.sum(t), int64(content))
		if status, body, err := put(t, w, "mine", 0, int64(content), content.from(0)); err != nil || status != http.StatusOK {
			t.Fatalf("the upload answered %d %s, %v", status, body, err)
		}
		everywhereReady(t, w, "mine")
		for i := range 2 {
			w.P.Made(t, name("web", i), harness.With("image", "mine"))
		}
		r := w.Ops.Delete("/v1/ops/images/mine")
		var p v1.Problem
		if err := r.Into(&p); err != nil || r.Status != http.StatusConflict || p.Details["vms"] != float64(2) {
			t.Fatalf("the delete answered %s", r)
		}
		if r := w.Ops.Do(w.Context(), harness.Request{Method: http.MethodPatch, Path: "/v1/ops/images/mine", Body: v1.UpdateImage{State: new(hcp.ImageRetired)}}); r.Status != http.StatusOK {
			t.Fatalf("retire: %s", r)
		}
		for _, verb := range []string{"stop", "start"} {
			w.P.Succeeds(t, harness.Accepted(t, w.P.Post("/vms/web-0/"+verb, "", nil)).JobID, 2*time.Minute)
		}
		if r := w.P.Post("/vms", "k", harness.VMSpec("late", harness.With("image", "mine"))); r.Status != http.StatusConflict || r.Reason() != "image_retired" {
			t.Errorf("a new VM from a retired image answered %s", r)
		}
		var offered v1.Page[v1.Image]
		ok(t, w.P.Get("/images").Into(&offered))
		for _, i := range offered.Items {
			if i.Name == "mine" {
				t.Error("a retired image is offered")
			}
		}
	})
}

// I03: an image was removed or replaced during a create.
func TestI03_ACreateKeepsTheImageThatItBeganWith(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	before := look(t, w, "tiny")
	ok(t, w.Sim.Delay(t.Context(), simapi.OpClone, 2*time.Second))
	a := w.P.Create(t, "web")
	for _, c := range []struct {
		method, path string
		body         any
	}{
		{http.MethodPut, "/v1/ops/images/tiny/artefacts/" + string(before.Copies[0].Cluster), v1.SetArtefact{Artefact: "debian-12"}},
		{http.MethodPatch, "/v1/ops/images/tiny", v1.UpdateImage{State: new(hcp.ImageRetired)}},
	} {
		if r := w.Ops.Do(w.Context(), harness.Request{Method: c.method, Path: c.path, Body: c.body}); r.Status != http.StatusOK {
			t.Fatalf("%s %s: %s", c.method, c.path, r)
		}
	}
	if r := w.Ops.Delete("/v1/ops/images/tiny"); r.Status != http.StatusConflict {
		t.Errorf("the delete during the create answered %s", r)
	}
	w.P.Succeeds(t, a.JobID, time.Minute)
	if v := w.P.VM(t, "web"); v.Image.SHA256 != before.SHA256 || v.Image.Version != before.Version {
		t.Errorf("the VM has %+v", v.Image)
	}
	list, err := w.Sim.List(t.Context())
	ok(t, err)
	for _, m := range list.Machines {
		if m.Marker == string(a.ResourceID) && m.Image != before.Artefacts[before.Copies[0].Cluster] {
			t.Errorf("the machine was made from %s", m.Image)
		}
	}
}

// A create failed for ever because somebody had tidied the image away on the hypervisor.
func TestAnImageThatTheClusterLostIsBroughtBackOnce(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	content := pattern(1 << 20)
	expecting(t, w, "mine", content.sum(t), int64(content))
	if status, body, err := put(t, w, "mine", 0, int64(content), content.from(0)); err != nil || status != http.StatusOK {
		t.Fatalf("the upload answered %d %s, %v", status, body, err)
	}
	i := everywhereReady(t, w, "mine")
	lose := func() {
		_, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "lose_image", Image: i.Artefacts[i.Copies[0].Cluster]})
		ok(t, err)
	}
	lose()
	w.P.Made(t, "web", harness.With("image", "mine"))
	lose()
	a := w.P.Create(t, "web-2", harness.With("image", "mine"))
	if j := w.P.Ends(t, a.JobID, time.Minute); j.State != hcp.JobFailed || j.Error.Reason != "no_artefact" {
		t.Errorf("the create after the second loss: %s", harness.DescribeJob(j))
	}
	if c := look(t, w, "mine").Copies[0]; c.State != hcp.CopyFailed || c.Fault.Reason != "artefact_lost" {
		t.Errorf("the copy is %+v", c)
	}
}

// An upload took memory by its size, and one that was cut began anew. HCPTEST_IMAGE_MIB is the
// size of the file.
func TestALargeUploadTakesNoMemoryAndSurvivesACutAndAKill(t *testing.T) {
	w := system(t, harness.Options{})
	size := int64(256)
	if v := os.Getenv("HCPTEST_IMAGE_MIB"); v != "" {
		_, err := fmt.Sscan(v, &size)
		ok(t, err)
	}
	content := pattern(size << 20)
	expecting(t, w, "large", content.sum(t), int64(content))
	before, _ := w.Resident()
	grown := int64(0)
	part := func(offset, until int64, end func()) {
		r := io.MultiReader(io.LimitReader(content.from(offset), until-offset), ending{end})
		if status, body, err := put(t, w, "large", offset, int64(content)-offset, r); err == nil && status == http.StatusOK {
			t.Fatalf("a cut upload was answered %d %s", status, body)
		}
	}
	part(0, int64(content)/3, func() {})
	harness.Eventually(t, 30*time.Second, "the first part is safe", func() string {
		if i := look(t, w, "large"); i.File.Offset != int64(content)/3 {
			return fmt.Sprintf("%+v", i.File)
		}
		return ""
	})
	part(int64(content)/3, 2*int64(content)/3, func() {
		_, peak := w.Resident()
		grown = max(grown, peak-before)
		w.Kill()
	})
	w.Restart()
	before, _ = w.Resident()
	offset := look(t, w, "large").File.Offset
	if offset < int64(content)/3 {
		t.Fatalf("after the kill the upload goes on at %d", offset)
	}
	started := time.Now()
	if status, body, err := put(t, w, "large", offset, int64(content)-offset, content.from(offset)); err != nil || status != http.StatusOK {
		t.Fatalf("the rest answered %d %s, %v", status, body, err)
	}
	took := time.Since(started)
	everywhereReady(t, w, "large")
	_, peak := w.Resident()
	grown = max(grown, peak-before)
	t.Logf("%d MiB: hcpd grew by %d MiB at most, killed and going on at %d MiB; the last %d MiB took %s", size, grown>>20, offset>>20,
		(int64(content)-offset)>>20, took.Round(time.Millisecond))
	if grown > 96<<20 {
		t.Errorf("hcpd grew by %d MiB for a file of %d MiB", grown>>20, size)
	}
}

// ending does something where the reader's content ends, and then breaks.
type ending struct{ do func() }

func (e ending) Read([]byte) (int, error) {
	e.do()
	return 0, errors.New("the client is gone")
}
