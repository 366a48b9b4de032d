package images_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/images"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// bench is a keeper over a real store, and a cluster that takes what comes.
type bench struct {
	*images.Keeper
	t       *testing.T
	store   *sqlite.Store
	faults  *fault.Store // the same, as the keeper has it
	dir     string
	cluster hcp.ClusterID
	limits  images.Limits

	mu   sync.Mutex
	got  []byte // the last file that the cluster got
	sum  string
	fail error
}

func newBench(t *testing.T, takes []hcp.ImageFormat, networks ...string) *bench {
	t.Helper()
	b := &bench{t: t, dir: t.TempDir(), cluster: hcp.ClusterID(ident.Random().New(hcp.KindCluster))}
	var err error
	if b.store, err = sqlite.Open(t.Context(), sqlite.Config{Path: sqlitetest.Seed(t, filepath.Join(b.dir, "hcp.db")), NoSync: true}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.store.Close() })
	cl := hcp.Cluster{ID: b.cluster, Name: "lab", Driver: "sim", Info: &hcp.ClusterInfo{ImageFormats: takes}}
	b.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorCluster, ID: string(cl.ID)}, Cluster: &cl})
	b.limits = images.Limits{Size: 64 << 20, Patience: time.Minute}
	for _, n := range networks {
		b.limits.Networks = append(b.limits.Networks, netip.MustParsePrefix(n))
	}
	b.faults = fault.Wrap(b.store)
	b.start(filepath.Join(b.dir, "images"))
	return b
}

// start runs a new keeper on the same store, as a restart of the node does.
func (b *bench) start(dir string) {
	t := b.t
	t.Helper()
	var err error
	b.Keeper, err = images.New(images.Deps{Store: b.faults, Clock: clock.Real(), NewID: ident.Random().New, Log: slog.New(slog.DiscardHandler), Node: "here",
		Dir: dir, Send: b.send, Check: func(context.Context, hcp.ClusterID, string) error { return nil },
		MaySend: func(hcp.ClusterID) bool { return true }, Limits: b.limits})
	if err != nil {
		t.Fatal(err)
	}
	b.Start()
	t.Cleanup(b.Stop)
}

func (b *bench) send(_ context.Context, _ hcp.ClusterID, name, sum string, _ int64, content io.Reader) (string, error) {
	data, err := io.ReadAll(content)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.got, b.sum = data, sum
	return name + "-there", errors.Join(err, b.fail)
}

func (b *bench) commit(c persistence.Commit) {
	b.t.Helper()
	if err := b.store.Commit(b.t.Context(), c); err != nil {
		b.t.Fatal(err)
	}
}

// expect makes the record of an image that is to come, wanted on the cluster.
func (b *bench) expect(content []byte, url string, changes ...func(*hcp.Image)) hcp.Image {
	b.t.Helper()
	sum := sha256.Sum256(content)
	size := int64(len(content))
	if url != "" {
		size = 0
	}
	f, err := b.Expect(b.t.Context(), size, url)
	if err != nil {
		b.t.Fatal(err)
	}
	f.Format = hcp.FormatRaw // made-up bytes have no partition table
	i := hcp.Image{ID: hcp.ImageID(ident.Random().New(hcp.KindImage)), Name: "img", Version: "1", SHA256: hex.EncodeToString(sum[:]), State: hcp.ImageImporting, File: &f}
	i.Ask(b.cluster, time.Now())
	for _, change := range changes {
		change(&i)
	}
	name := i.Name
	if i.ClaimsName {
		name = i.VersionedName()
	}
	body, err := json.Marshal(i)
	if err != nil {
		b.t.Fatal(err)
	}
	b.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: persistence.Record{Kind: persistence.RecordImage, ID: string(i.ID), Name: name, Body: body}}}})
	b.Wake()
	return i
}

func (b *bench) image(id hcp.ImageID) (i hcp.Image) {
	b.t.Helper()
	r, err := b.store.GetRecord(b.t.Context(), persistence.RecordImage, string(id))
	if err == nil {
		err = json.Unmarshal(r.Body, &i)
	}
	if err != nil {
		b.t.Fatal(err)
	}
	return i
}

// until looks until the image is as it should be.
func (b *bench) until(id hcp.ImageID, what string, is func(hcp.Image) bool) hcp.Image {
	b.t.Helper()
	ticks := time.NewTicker(10 * time.Millisecond)
	defer ticks.Stop()
	for limit := time.Now().Add(time.Minute); ; <-ticks.C {
		i := b.image(id)
		if is(i) {
			return i
		}
		if time.Now().After(limit) {
			b.t.Fatalf("it is not %s: %+v, file %+v", what, i, i.File)
		}
	}
}

func isReady(cluster hcp.ClusterID) func(hcp.Image) bool {
	return func(i hcp.Image) bool { return i.Copies[cluster].State == hcp.CopyReady }
}

// A file from the Internet could be had through redirects from the metadata service of the
// cloud that HCP runs in.
func TestAFetchNeverLeadsIntoAPrivateNetwork(t *testing.T) {
	inside := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "secret") }))
	defer inside.Close()
	b := newBench(t, nil)
	if _, err := b.Expect(t.Context(), 0, inside.URL); hcp.AsError(err).Reason != "forbidden_address" {
		t.Errorf("an address of this host: %v", err)
	}
	for _, url := range []string{"file:///etc/passwd", "http://user:word@example.org/x", "https://", "gopher://example.org"} {
		if _, err := b.Expect(t.Context(), 0, url); hcp.AsError(err).Reason != "invalid_url" {
			t.Errorf("%s: %v", url, err)
		}
	}
	// A name tells nothing before it is resolved: the connection is refused.
	named := b.expect([]byte("secret"), strings.Replace(inside.URL, "127.0.0.1", "localhost", 1))
	if i := b.until(named.ID, "failed", func(i hcp.Image) bool { return i.State == hcp.ImageFailed }); i.Fault.Reason != "forbidden_address" {
		t.Errorf("a name of this host: %+v", i.Fault)
	}
}

func TestARedirectIsJudgedAsTheAddressWas(t *testing.T) {
	inside := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "secret") }))
	defer inside.Close()
	// ::1 is permitted here, 127.0.0.1 is not.
	outside := httptest.NewUnstartedServer(http.RedirectHandler(inside.URL, http.StatusFound))
	ln, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skipf("no IPv6 here: %v", err)
	}
	outside.Listener = ln
	outside.Start()
	defer outside.Close()
	b := newBench(t, nil, "::1/128")
	i := b.expect([]byte("secret"), outside.URL)
	if i := b.until(i.ID, "failed", func(i hcp.Image) bool { return i.State == hcp.ImageFailed }); i.Fault.Reason != "forbidden_address" {
		t.Errorf("the redirect: %+v", i.Fault)
	}
}

func TestAFetchThatIsCutGoesOnWhereItStopped(t *testing.T) {
	content := bytes.Repeat([]byte("0123456789abcdef"), 1<<16)
	var calls atomic.Int32
	var ranges sync.Map
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := calls.Add(1)
		ranges.Store(n, r.Header.Get("Range"))
		if n == 1 {
			w.Header().Set("Content-Length", fmt.Sprint(len(content)))
			_, _ = w.Write(content[:len(content)/2])
			panic(http.ErrAbortHandler)
		}
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
	}))
	defer s.Close()
	b := newBench(t, nil, "127.0.0.0/8")
	i := b.expect(content, s.URL+"/disk.img?signature=secret")
	i = b.until(i.ID, "ready", isReady(b.cluster))
	if r, _ := ranges.Load(int32(2)); r != fmt.Sprintf("bytes=%d-", len(content)/2) {
		t.Errorf("the second call asked for %q", r)
	}
	if i.State != hcp.ImageActive || i.File.URL != "" || i.File.Format != hcp.FormatRaw || i.Artefacts[b.cluster] != "img-there" || !bytes.Equal(b.got, content) {
		t.Errorf("%+v, file %+v", i, i.File)
	}
}

func TestACopyThatFailsIsTriedAgainAndSaysWhy(t *testing.T) {
	b := newBench(t, nil)
	b.fail = hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the hypervisor does not answer").WithCause(errors.New("secret-host: refused"))
	content := []byte("a disk")
	i := b.expect(content, "")
	if err := b.Append(t.Context(), i.ID, 0, int64(len(content)), bytes.NewReader(content)); err != nil {
		t.Fatal(err)
	}
	i = b.until(i.ID, "tried", func(i hcp.Image) bool { return i.Copies[b.cluster].Tries > 0 })
	if c := i.Copies[b.cluster]; c.State != hcp.CopyPending || c.Fault.Reason != "unreachable" || c.Cause == "" || c.NextAt.IsZero() {
		t.Errorf("after one failure: %+v", c)
	}
	b.mu.Lock()
	b.fail = nil
	b.mu.Unlock()
	b.until(i.ID, "ready", isReady(b.cluster))
}

// Two calls that send one file mixed their bytes: a client that comes back is faster than
// its own former call notices that it is gone.
// The store was gone when the last byte came: the record said that all was there, so that
// nothing was left to send, and the image was never done.
func TestAnUploadWhoseEndWasNotNotedCanBeEnded(t *testing.T) {
	b := newBench(t, nil)
	content := bytes.Repeat([]byte("disk "), 1000)
	i := b.expect(content, "")
	half := int64(len(content) / 2)
	if err := b.Append(t.Context(), i.ID, 0, half, bytes.NewReader(content[:half])); err != nil {
		t.Fatal(err)
	}
	b.faults.Add(fault.Rule{Method: "Commit", Match: func(c persistence.Commit) bool { return len(c.Events) > 0 }, Nth: 1, Err: errors.New("the store is gone")})
	if err := b.Append(t.Context(), i.ID, half, int64(len(content))-half, bytes.NewReader(content[half:])); err == nil {
		t.Fatal("the end was noted")
	}
	at := b.image(i.ID).File.Offset
	if at >= int64(len(content)) {
		t.Fatalf("the record says that all %d bytes are there, and that the image is %s", at, b.image(i.ID).State)
	}
	if err := b.Append(t.Context(), i.ID, at, int64(len(content))-at, bytes.NewReader(content[at:])); err != nil || b.image(i.ID).State != hcp.ImageActive {
		t.Errorf("%v, %+v", err, b.image(i.ID))
	}
}

func TestALaterCallTakesTheUploadOver(t *testing.T) {
	b := newBench(t, nil)
	content := bytes.Repeat([]byte("0123456789abcdef"), 1<<16)
	i := b.expect(content, "")
	reading, writer := io.Pipe()
	first := make(chan error, 1)
	go func() { first <- b.Append(t.Context(), i.ID, 0, int64(len(content)), reading) }()
	if _, err := writer.Write(content[:len(content)/2]); err != nil {
		t.Fatal(err)
	}
	if err := b.Append(t.Context(), i.ID, 0, int64(len(content)), bytes.NewReader(content)); err != nil {
		t.Fatal(err)
	}
	go func() { _, _ = writer.Write(content[:len(content)/2]) }()
	if err := <-first; err == nil {
		t.Error("the call that was gone has succeeded")
	}
	_ = reading.Close()
	b.until(i.ID, "ready", isReady(b.cluster))
	if !bytes.Equal(b.got, content) {
		t.Error("the cluster got other bytes")
	}
	var wrong *hcp.Error
	if err := b.Append(t.Context(), i.ID, 5, 1, bytes.NewReader(content)); !errors.As(err, &wrong) || wrong.Code != hcp.CodeConflict {
		t.Errorf("more bytes for a whole file: %v", err)
	}
}
