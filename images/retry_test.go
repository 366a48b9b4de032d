package images_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence/fault"
)

// holdList makes the keeper list the images, and keeps it from acting on that list until release is called.
func (b *bench) holdList() (release func()) {
	listed := make(chan struct{})
	held, release := context.WithCancel(b.t.Context())
	b.faults.Add(fault.Rule{Method: "ListRecords", Nth: 1, When: fault.After, Hook: func(context.Context) {
		close(listed)
		<-held.Done()
	}})
	b.Wake()
	<-listed
	return release
}

// The keeper can list an image while its copy is under way, and act on that list after the copy has failed.
func TestAFailedCopyWaitsAlthoughAnOlderListShowsItAsDue(t *testing.T) {
	t.Parallel()
	b := newBench(t, nil)
	b.mu.Lock() // The first copy waits for it.
	b.fail = hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the hypervisor does not answer")
	finishCopy := sync.OnceFunc(b.mu.Unlock)
	defer finishCopy()
	content := []byte("a disk")
	i := b.expect(content, "")
	if err := b.Append(t.Context(), i.ID, 0, int64(len(content)), bytes.NewReader(content)); err != nil {
		t.Fatal(err)
	}
	b.until(i.ID, "copying", func(i hcp.Image) bool { return i.Copies[b.cluster].State == hcp.CopyCopying })

	releaseList := b.holdList()
	defer releaseList()
	finishCopy()
	failed := b.until(i.ID, "tried", func(i hcp.Image) bool { return i.Copies[b.cluster].Tries > 0 }).Copies[b.cluster]
	b.mu.Lock()
	b.fail = nil
	b.mu.Unlock()
	releaseList()

	if ready := b.until(i.ID, "ready", isReady(b.cluster)).Copies[b.cluster]; ready.UpdatedAt.Before(failed.NextAt) {
		t.Errorf("the copy was due at %v, and was repeated at %v", failed.NextAt, ready.UpdatedAt)
	}
}

func TestAFinishedDownloadIsKeptAlthoughAnOlderListShowsItAsUnfinished(t *testing.T) {
	t.Parallel()
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write([]byte("a disk"))
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	var requests atomic.Int64
	held, respond := context.WithCancel(t.Context())
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		<-held.Done()
		http.ServeContent(w, r, "disk.gz", time.Time{}, bytes.NewReader(packed.Bytes()))
	}))
	defer source.Close()
	defer respond()
	b := newBench(t, nil, "127.0.0.0/8")
	i := b.expect(packed.Bytes(), source.URL)
	b.until(i.ID, "requested", func(hcp.Image) bool { return requests.Load() > 0 })

	releaseList := b.holdList()
	defer releaseList()
	respond()
	b.until(i.ID, "downloaded", func(i hcp.Image) bool { return i.File.IsUnpacking() })
	releaseList()

	b.until(i.ID, "ready", isReady(b.cluster))
	if n := requests.Load(); n != 1 {
		t.Errorf("the source got %d requests, want 1", n)
	}
}
