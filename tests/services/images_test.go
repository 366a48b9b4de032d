package services_test

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// The images below private/ need this login.
const registryUser, registryPassword = "robot", "open $(sesame)"

// images is a registry whose images are made of this machine's programs.
type images struct {
	contents sync.Map // by digest, and manifests also by path
}

func digestOf(content []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(content)) }

// push points a tag at an image, and returns its digest.
func (r *images) push(name, tag string, layer []byte, env []string, command ...string) string {
	describe := func(mediaType string, content []byte) object {
		r.contents.Store(digestOf(content), content)
		return object{"mediaType": "application/vnd.oci.image." + mediaType, "digest": digestOf(content), "size": len(content)}
	}
	config, _ := json.Marshal(object{
		"architecture": "amd64",
		"os":           "linux",
		"config":       object{"Env": append([]string{"PATH=/usr/local/bin:/usr/bin:/bin"}, env...), "Cmd": command},
		"rootfs":       object{"type": "layers", "diff_ids": []string{digestOf(layer)}},
	})
	manifest, _ := json.Marshal(object{
		"schemaVersion": 2,
		"config":        describe("config.v1+json", config),
		"layers":        []object{describe("layer.v1.tar", layer)},
	})
	r.contents.Store("/v2/"+name+"/manifests/"+tag, manifest)
	r.contents.Store(digestOf(manifest), manifest)
	return digestOf(manifest)
}

func (r *images) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	key := request.URL.Path
	user, password, _ := request.BasicAuth()
	if strings.HasPrefix(key, "/v2/private/") && (user != registryUser || password != registryPassword) {
		w.Header().Set("WWW-Authenticate", `Basic realm="images"`)
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	if name := path.Base(key); strings.HasPrefix(name, "sha256:") {
		key = name
	}
	stored, _ := r.contents.Load(key)
	content, isStored := stored.([]byte)
	if !isStored {
		http.NotFound(w, request)
		return
	}
	if !strings.HasPrefix(key, "sha256:") {
		key = digestOf(content)
	}
	w.Header().Set("Content-Type", "application/vnd.oci.image.manifest.v1+json") // Clients ignore the type of a blob.
	w.Header().Set("Docker-Content-Digest", key)
	http.ServeContent(w, request, "", time.Time{}, bytes.NewReader(content))
}

var libraryPath = regexp.MustCompile(`/\S+`)

// layerOf returns a layer with a program, its libraries and some folders, all at the paths that they have here.
func layerOf(t *testing.T, program string, folders ...string) []byte {
	t.Helper()
	listing, err := run(nil, "ldd", program)
	must(t, err)
	var layer bytes.Buffer
	archive := tar.NewWriter(&layer)
	must(t, archive.WriteHeader(&tar.Header{Name: "tmp", Typeflag: tar.TypeDir, Mode: 0o1777}))
	add := func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			if err == nil && (entry.Name() == "test" || strings.HasPrefix(entry.Name(), "config-")) {
				return fs.SkipDir
			}
			return err
		}
		content, err := os.ReadFile(name)
		info, statErr := os.Stat(name)
		if err != nil || statErr != nil { // A link may be broken, or lead to a folder.
			return nil
		}
		must(t, archive.WriteHeader(&tar.Header{Name: name[1:], Mode: 0o755, Size: int64(len(content)), ModTime: info.ModTime()}))
		_, err = archive.Write(content)
		return err
	}
	for _, name := range append(append(libraryPath.FindAllString(listing, -1), program), folders...) {
		must(t, filepath.WalkDir(name, add))
	}
	must(t, archive.Close())
	return layer.Bytes()
}
