package cli

import (
	"bytes"
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// uploadServer stores one image file. Its gateway sees each upload request first, and returns true if it has responded.
type uploadServer struct {
	gateway func(s *uploadServer, w http.ResponseWriter, r *http.Request) bool

	mu     sync.Mutex
	size   int64
	stored []byte
	puts   int
}

func (s *uploadServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case r.Method == http.MethodPost:
		var in v1.CreateImage
		_ = json.NewDecoder(r.Body).Decode(&in)
		s.size = in.SizeBytes
	case r.Method == http.MethodPut:
		if s.puts++; s.gateway(s, w, r) {
			return
		}
		offset, _ := strconv.Atoi(r.URL.Query().Get("offset"))
		if offset != 0 && offset != len(s.stored) {
			refuse(w, hcp.Errorf(hcp.CodeInvalidRequest, "test", "the chunk at %d does not follow %d", offset, len(s.stored)), r.URL.Path)
			return
		}
		s.stored = s.stored[:offset]
		s.store(r.Body)
	case s.size == 0:
		refuse(w, hcp.NotFound("image"), r.URL.Path)
		return
	}
	image := v1.OpsImage{Image: v1.Image{ID: "img_1", Name: "os", State: hcp.ImageImporting}, File: &v1.ImageFile{SizeBytes: s.size, Offset: int64(len(s.stored))}}
	if image.File.Offset == s.size {
		image.State = hcp.ImageActive
	}
	answer(w, http.StatusOK, image)
}

func (s *uploadServer) store(r io.Reader) {
	data, _ := io.ReadAll(r)
	s.stored = append(s.stored, data...)
}

// rejectWith responds as a gateway does. It reads the body first, so that the client always sees the status.
func rejectWith(w http.ResponseWriter, r *http.Request, status int) bool {
	_, _ = io.Copy(io.Discard, r.Body)
	w.WriteHeader(status)
	return true
}

// GW3: an image went in one request, which a gateway's body limit rejected.
func TestAnUploadAdaptsToTheGateway(t *testing.T) {
	disk := make([]byte, 300<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(disk)
	const limit = 128 << 10
	type (
		w = http.ResponseWriter
		r = *http.Request
	)
	for name, c := range map[string]struct {
		gateway func(*uploadServer, w, r) bool
		puts    int
		failure string
	}{
		"direct":                    {func(*uploadServer, w, r) bool { return false }, 1, ""},
		"body limit":                {func(_ *uploadServer, w w, r r) bool { return r.ContentLength > limit && rejectWith(w, r, 413) }, 5, ""},
		"timeout of large requests": {func(_ *uploadServer, w w, r r) bool { return r.ContentLength > limit && rejectWith(w, r, 504) }, 5, ""},
		"cut in a chunk": {func(s *uploadServer, _ w, r r) bool {
			if s.puts == 1 {
				s.store(io.LimitReader(r.Body, 1000))
				panic(http.ErrAbortHandler)
			}
			return false
		}, 2, ""},
		"last response lost": {func(s *uploadServer, w w, r r) bool { s.store(r.Body); return rejectWith(w, r, 502) }, 1, ""},
		"token expired or partial file lost": {func(s *uploadServer, w w, r r) bool {
			switch s.puts {
			case 1:
				s.store(io.LimitReader(r.Body, 1000))
				_, _ = io.Copy(io.Discard, r.Body)
				refuse(w, hcp.Errorf(hcp.CodeUnauthorized, "token_expired", "expired"), r.URL.Path)
			case 2:
				_, _ = io.Copy(io.Discard, r.Body)
				refuse(w, hcp.Errorf(hcp.CodeConflict, "wrong_offset", "restart").WithDetail("offset", 0), r.URL.Path)
			}
			return s.puts <= 2 || r.URL.Query().Get("offset") != "0" && rejectWith(w, r, 400)
		}, 3, ""},
		"no body passes": {func(_ *uploadServer, w w, r r) bool { return rejectWith(w, r, 413) }, 6, "the gateway's body size limit"},
		"HCP's own limit": {func(_ *uploadServer, w w, r r) bool {
			_, _ = io.Copy(io.Discard, r.Body)
			refuse(w, hcp.Errorf(hcp.CodePayloadTooLarge, "image_too_large", "the file exceeds the maximum image size"), r.URL.Path)
			return true
		}, 1, "the maximum image size"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := &uploadServer{gateway: c.gateway}
			s := httptest.NewServer(server)
			defer s.Close()
			file := filepath.Join(t.TempDir(), "os.raw")
			if err := os.WriteFile(file, disk, 0o600); err != nil {
				t.Fatal(err)
			}
			got := newRun(t).against(s.URL).hcpctl("image", "import", file, "--no-wait")
			s.Close()
			if c.failure != "" {
				got.expect(t, hcp.CodePayloadTooLarge.Entry().Exit, "", c.failure)
			} else if got.expect(t, 0, "active", ""); !bytes.Equal(server.stored, disk) {
				t.Error("the server has another file")
			}
			if server.puts != c.puts {
				t.Errorf("it sent %d chunks, want %d", server.puts, c.puts)
			}
		})
	}
}

// GW3: an image could not come from a pipe.
func TestAnImportFromAPipeNeedsANameAndContent(t *testing.T) {
	newRun(t).hcpctl("image", "import", "-").expect(t, hcp.ExitUsage, "", "requires --name")
	newRun(t).hcpctl("image", "import", "-", "--name", "os").expect(t, hcp.ExitUsage, "", "standard input is empty")
}
