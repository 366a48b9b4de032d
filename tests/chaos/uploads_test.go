package chaos

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// uploads is an operator who sends images all the time, in parts, at whichever node
// answers, and goes on where the node says.
type uploads struct {
	tr    *traffic
	names []string // of those that were sent whole
}

const (
	imageBytes = 3 << 20
	partBytes  = 1 << 20
)

func (a *attack) startUploads(seed uint64) *uploads {
	u := &uploads{tr: a.traffic}
	random := rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, seed)))
	a.work.Go(func() {
		content := make([]byte, imageBytes)
		for i := 1; !a.stopped.Load(); i++ {
			_, _ = random.Read(content)
			copy(content[510:], "\x55\xaa") // a boot sector: a raw disk
			u.send(fmt.Sprintf("image-%d", i), content)
			harness.Pause(2 * time.Second)
		}
	})
	return u
}

// send makes an image and sends its file, however often it is cut, and waits until the
// hypervisor has it.
func (u *uploads) send(name string, content []byte) {
	u.tr.gate.RLock()
	defer u.tr.gate.RUnlock()
	sum := sha256.Sum256(content)
	create := harness.Request{Method: http.MethodPost, Path: "/v1/ops/images", Body: map[string]any{"name": name, "version": "1",
		"sha256": hex.EncodeToString(sum[:]), "firmware": hcp.FirmwareBIOS, "size_bytes": len(content),
		"clusters": []string{u.tr.busy().Cluster}}, Header: map[string]string{"Idempotency-Key": name}}
	why := "nobody was asked"
	until := u.tr.now() + jobBound
	for at := 0; u.tr.now() < until && u.tr.ctx.Err() == nil; at++ {
		ops := u.tr.plane.Nodes[at%len(u.tr.plane.Nodes)].Ops
		var image v1.OpsImage
		r := ops.Do(u.tr.ctx, harness.Request{Method: http.MethodGet, Path: create.Path + "/" + name})
		if r.Status == http.StatusNotFound {
			r = ops.Do(u.tr.ctx, create)
		}
		for r.Status/100 == 2 && r.Into(&image) == nil && image.State == hcp.ImageImporting {
			offset := image.File.Offset
			r = ops.Do(u.tr.ctx, harness.Request{Method: http.MethodPut, Path: fmt.Sprintf("%s/%s/file?offset=%d", create.Path, name, offset),
				Body: content[offset:min(offset+partBytes, int64(len(content)))], Header: map[string]string{"Content-Type": "application/octet-stream"}})
		}
		if r.Status/100 == 2 && r.Into(&image) == nil && len(image.Copies) == 1 && image.Copies[0].State == hcp.CopyReady {
			u.names = append(u.names, name)
			return
		}
		why = r.String()
		harness.Pause(200 * time.Millisecond)
	}
	u.tr.complain("the image %s did not reach the hypervisor within %v: %s", name, jobBound, why)
}

// judge demands that some were sent, and that all of them can still be used.
func (u *uploads) judge(t *testing.T) {
	t.Helper()
	for _, name := range u.names {
		var image v1.OpsImage
		if r := u.tr.plane.Nodes[0].Ops.Get("/v1/ops/images/" + name); r.Into(&image) != nil || image.State != hcp.ImageActive {
			t.Errorf("the image %s had reached the hypervisor: %s", name, r)
		}
	}
	if fmt.Printf("%d images of %d MiB were sent meanwhile\n", len(u.names), imageBytes>>20); len(u.names) == 0 {
		t.Error("no image was sent at all")
	}
}
