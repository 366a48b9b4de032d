package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	files "github.com/lotuscloud/hcp/images"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/secrets"
	"github.com/lotuscloud/hcp/persistence/sqlite"
	"github.com/lotuscloud/hcp/transport/peer"
)

// standsAs is the membership of one of two nodes, of which "owner" owns everything.
type standsAs string

func (s standsAs) Self() cluster.Node       { return cluster.Node{Name: string(s), Incarnation: 1} }
func (s standsAs) Nodes() []string          { return []string{"owner"} }
func (s standsAs) Incarnation(string) int64 { return 1 }
func (s standsAs) MayAct() error            { return nil }
func (s standsAs) Changed() <-chan struct{} { return nil }
func (s standsAs) Doubt(string)             {}

// taker is a cluster that takes files as the test says.
type taker func(content io.Reader) (string, error)

func (t taker) ImportImage(_ context.Context, _ hcp.ClusterID, use func(drivers.ImageImporter) error) error {
	return use(takes(t))
}

type takes func(content io.Reader) (string, error)

func (t takes) ImportImage(_ context.Context, _, _ string, _ int64, content io.Reader) (string, error) {
	return t(content)
}

type at struct {
	persistence.Members
	addr string
}

func (r at) ListMembers(context.Context) ([]persistence.Member, error) {
	return []persistence.Member{{Node: "owner", PeerAddr: r.addr}}, nil
}

// twoEnds is a node that takes an upload, and the owner that it must reach.
func twoEnds(t *testing.T, owner taker) (images, *peer.Server) {
	t.Helper()
	gateway, srv, _ := threeParts(t, owner)
	return gateway, srv
}

// threeParts are twoEnds and their store.
func threeParts(t *testing.T, owner taker) (images, *peer.Server, persistence.Store) {
	t.Helper()
	dir := t.TempDir()
	store, err := sqlite.Open(t.Context(), sqlite.Config{Path: sqlitetest.Seed(t, filepath.Join(dir, "hcp.db")), NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	sealer, err := secrets.OpenKeyFile(filepath.Join(dir, "key"), true)
	if err != nil {
		t.Fatal(err)
	}
	identity := func(node string) *peer.Identity {
		id, err := peer.NewIdentity(t.Context(), store, sealer, node, time.Now)
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	keeper, err := files.New(files.Deps{Store: store, Clock: clock.Real(), NewID: ident.Random().New, Log: slog.New(slog.DiscardHandler), Node: "owner",
		Dir: filepath.Join(dir, "images"), Limits: files.Limits{Size: 1 << 30, Patience: time.Hour}})
	if err != nil {
		t.Fatal(err)
	}
	there := images{local: owner, members: standsAs("owner"), keeper: keeper}
	srv := peer.Listen(ln, identity("owner"), map[string]peer.Handler{kindImport: there.take, kindFile: there.takeFile}, slog.New(slog.DiscardHandler))
	t.Cleanup(func() { _ = srv.Close() })
	nobody := taker(func(io.Reader) (string, error) { return "", errors.New("it came to the wrong node") })
	return images{local: nobody, members: standsAs("gateway"), rows: at{addr: ln.Addr().String()}, dial: identity("gateway").Dial}, srv, store
}

// upload is size bytes, as a caller sends them.
func upload(size int64) io.Reader { return io.LimitReader(endless{}, size) }

type endless struct{}

func (endless) Read(b []byte) (int, error) { return len(b), nil }

func TestAnUploadReachesTheOwnerWhereverItComesIn(t *testing.T) {
	// An image could be imported only at the node that governs its cluster.
	const size = 64 << 20
	var got int64
	i, _ := twoEnds(t, func(r io.Reader) (_ string, err error) {
		got, err = io.Copy(io.Discard, r)
		return "artefact", err
	})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	artefact, err := i.ImportImage(t.Context(), "cl", "img", "sum", size, upload(size))
	runtime.ReadMemStats(&after)
	if err != nil || artefact != "artefact" || got != size {
		t.Errorf("%q, %d bytes, %v", artefact, got, err)
	}
	if grew := int64(after.HeapAlloc) - int64(before.HeapAlloc); grew > 16<<20 {
		t.Errorf("the heap grew by %d MiB", grew>>20)
	}
}

func TestAnOwnerThatRefusesEarlyIsHeard(t *testing.T) {
	i, _ := twoEnds(t, func(io.Reader) (string, error) {
		return "", hcp.Errorf(hcp.CodeNoCapacity, "no_space", "the storage is full")
	})
	if _, err := i.ImportImage(t.Context(), "cl", "img", "sum", 1<<30, upload(1<<30)); !hcp.IsCode(err, hcp.CodeNoCapacity) {
		t.Errorf("got %v", err)
	}
}

func TestAnOwnerThatIsLostDuringAnUploadIsRetryable(t *testing.T) {
	reading := make(chan struct{})
	var once sync.Once
	i, srv := twoEnds(t, func(r io.Reader) (string, error) {
		b := make([]byte, 1<<10)
		for {
			if _, err := r.Read(b); err != nil {
				return "", err
			}
			once.Do(func() { close(reading) })
		}
	})
	go func() {
		<-reading
		_ = srv.Close()
	}()
	_, err := i.ImportImage(t.Context(), "cl", "img", "sum", 1<<40, upload(1<<40))
	if !hcp.IsCode(err, hcp.CodeUnavailable) || hcp.AsError(err).RetryAfter == 0 {
		t.Errorf("got %v", err)
	}
}

// impatient is a stream that ends at the first read that has to wait, unless it may rest:
// the two minutes of a real one, at once.
type impatient struct {
	peer.Stream
	mayRest bool
}

func (s *impatient) MayRest() error {
	s.mayRest = true
	return s.Stream.MayRest()
}

func (s *impatient) Read(b []byte) (int, error) {
	if !s.mayRest {
		return 0, os.ErrDeadlineExceeded
	}
	return s.Stream.Read(b)
}

// An upload of more than two minutes to a cluster of another node was cut while its bytes
// flowed: nothing comes back before the hypervisor has the file.
func TestAnUploadMayTakeLongerThanAStreamMayBeSilent(t *testing.T) {
	i, _ := twoEnds(t, func(r io.Reader) (string, error) {
		_, err := io.Copy(io.Discard, r)
		return "artefact", err
	})
	dial := i.dial
	i.dial = func(ctx context.Context, addr, node, kind string, header any) (peer.Stream, error) {
		s, err := dial(ctx, addr, node, kind, header)
		return &impatient{Stream: s}, err
	}
	if artefact, err := i.ImportImage(t.Context(), "cl", "img", "sum", 1<<20, upload(1<<20)); err != nil || artefact != "artefact" {
		t.Errorf("%q, %v", artefact, err)
	}
}

func TestAnOwnerWithoutAnAddressNamesTheSetting(t *testing.T) {
	i, _ := twoEnds(t, nil)
	i.rows = at{}
	_, err := i.ImportImage(t.Context(), "cl", "img", "sum", 1, bytes.NewReader([]byte("x")))
	if !hcp.IsCode(err, hcp.CodeUnavailable) || !strings.Contains(hcp.AsError(err).Hint, "peer.listen") {
		t.Errorf("got %v", err)
	}
}
