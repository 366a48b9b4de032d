// Package registrytest is an OCI registry in memory for the labs of Kubernetes. It has one image, and takes what helm push
// sends. It checks neither credentials nor digests. Start reading at New.
package registrytest

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"
)

// Image is BusyBox for the nodes that have the registry as their mirror. Unless it is given a command, it answers HTTP on
// port 8080 with its host name, and logs the clients' addresses.
const Image = "registry.test/busybox:1"

const (
	serve = "trap exit TERM; hostname >/tmp/index.html; httpd -f -v -p 0.0.0.0:8080 -h /tmp & wait"

	imageConfig = `{"architecture": "amd64", "os": "linux", "config": {"Env": ["PATH=/bin"], "Cmd": ["sh", "-c", %q]},
		"rootfs": {"type": "layers", "diff_ids": [%q]}}`
	imageManifest = `{"schemaVersion": 2,
		"config": {"mediaType": "application/vnd.oci.image.config.v1+json", "digest": %q, "size": %d},
		"layers": [{"mediaType": "application/vnd.oci.image.layer.v1.tar", "digest": %q, "size": %d}]}`
)

type registry struct {
	contents sync.Map // by digest, and manifests also by path
}

// New returns a registry whose Image is made from the root of the kubernetes service image.
func New(t testing.TB, root string) http.Handler {
	t.Helper()
	layer, err := busyboxLayer(root + "/usr/bin/busybox")
	if err != nil {
		t.Fatal(err)
	}
	r := &registry{}
	config := fmt.Appendf(nil, imageConfig, serve, digest(layer))
	manifest := fmt.Appendf(nil, imageManifest, digest(config), len(config), digest(layer), len(layer))
	for _, content := range [][]byte{layer, config, manifest} {
		r.contents.Store(digest(content), content)
	}
	r.contents.Store("/v2/busybox/manifests/1", manifest)
	return r
}

func busyboxLayer(busybox string) ([]byte, error) {
	program, err := os.ReadFile(busybox)
	if err != nil {
		return nil, err
	}
	applets, err := exec.Command(busybox, "--list").Output()
	if err != nil {
		return nil, err
	}
	files := fstest.MapFS{"tmp": {Mode: fs.ModeDir | 0o777}}
	for applet := range strings.FieldsSeq(string(applets)) {
		files["bin/"+applet] = &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte("busybox")}
	}
	files["bin/busybox"] = &fstest.MapFile{Mode: 0o755, Data: program}
	var layer bytes.Buffer
	archive := tar.NewWriter(&layer)
	if err := archive.AddFS(files); err != nil {
		return nil, err
	}
	err = archive.Close()
	return layer.Bytes(), err
}

func digest(content []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(content)) }

func (r *registry) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	key := request.URL.Path
	if name := path.Base(key); strings.HasPrefix(name, "sha256:") {
		key = name
	}
	stored, _ := r.contents.Load(key)
	switch content, isStored := stored.([]byte); {
	case request.Method == http.MethodPost:
		w.Header().Set("Location", key)
		w.WriteHeader(http.StatusAccepted)
	case request.Method == http.MethodPut:
		content, _ = io.ReadAll(request.Body)
		r.contents.Store(key, content)
		r.contents.Store(digest(content), content)
		w.WriteHeader(http.StatusCreated)
	case isStored:
		w.Header().Set("Content-Type", "application/vnd.oci.image.manifest.v1+json") // Clients ignore the type of a blob.
		w.Header().Set("Docker-Content-Digest", digest(content))
		http.ServeContent(w, request, "", time.Time{}, bytes.NewReader(content))
	case key != "/v2/":
		http.NotFound(w, request)
	}
}
