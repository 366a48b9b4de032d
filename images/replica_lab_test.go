package images_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/images"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/imagereplica"
	"github.com/lotuscloud/hcp/internal/ident"
)

// lab is several keepers over one store. The first letter of a node's name is its zone, and its directory has its name.
type lab struct {
	*bench
	clock   *skipClock
	content []byte
	keepers map[string]*images.Keeper // guarded by bench.mu

	isObserving, isHeld, refusesConfirm atomic.Bool
	opened, rounds                      atomic.Int64
	// tamper replaces the stream to a node, unless it returns nil. It is set before the nodes start.
	tamper func(ctx context.Context, to string) io.Reader
	// confirmed is called with the result of each confirmation. It is set before the nodes start.
	confirmed func(error)
}

// skipClock lets a test skip the pauses of replication.
type skipClock struct {
	clock.Clock
	skipped atomic.Int64
}

func (c *skipClock) Mono() time.Duration  { return c.Clock.Mono() + time.Duration(c.skipped.Load()) }
func (c *skipClock) skip(d time.Duration) { c.skipped.Add(int64(d)) }

func newLab(t *testing.T) *lab {
	t.Helper()
	t.Parallel()
	l := &lab{
		bench:   newBench(t, nil),
		clock:   &skipClock{Clock: clock.Real()},
		content: slices.Concat([]byte("a disk"), make([]byte, 1<<19)),
		keepers: map[string]*images.Keeper{},
	}
	l.Stop()
	return l
}

func (l *lab) keeper(node string) *images.Keeper {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.keepers[node]
}

func (l *lab) nodes() (nodes imagereplica.Nodes) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name := range l.keepers {
		nodes = append(nodes, imagereplica.Node{Name: name, Zone: name[:1]})
	}
	return nodes
}

func (l *lab) peers(self string) *images.Peers {
	errDown := errors.New("the node is down")
	return &images.Peers{
		Running: func(context.Context) imagereplica.Nodes {
			if l.isHeld.Load() {
				return nil
			}
			return l.nodes()
		},
		Open: func(ctx context.Context, node string, id hcp.ImageID) (io.ReadCloser, error) {
			l.opened.Add(1)
			if l.tamper != nil {
				if r := l.tamper(ctx, self); r != nil {
					return io.NopCloser(r), nil
				}
			}
			k := l.keeper(node)
			if k == nil {
				return nil, errDown
			}
			var sent bytes.Buffer
			_ = k.SendFile(ctx, id, &sent) // As on a real stream, the receiver sees only the bytes.
			return io.NopCloser(&sent), nil
		},
		Confirm: func(ctx context.Context, node string, id hcp.ImageID) error {
			if k := l.keeper(node); k != nil && !l.refusesConfirm.Load() {
				err := k.ConfirmFile(ctx, id)
				if l.confirmed != nil {
					l.confirmed(err)
				}
				return err
			}
			return errDown
		},
	}
}

// up makes all the nodes members before any of them starts.
func (l *lab) up(nodes ...string) {
	l.t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, node := range nodes {
		k, err := images.New(images.Deps{
			Store: l.faults, Clock: l.clock, NewID: ident.Random().New, Log: slog.New(slog.DiscardHandler),
			Node: node, Dir: filepath.Join(l.dir, node), Send: l.send, Limits: l.limits, Peers: l.peers(node),
			Check:   func(context.Context, hcp.ClusterID, string) error { return nil },
			MaySend: func(hcp.ClusterID) bool { return true },
			KeepsOrphans: func() bool {
				l.rounds.Add(1)
				return l.isObserving.Load()
			},
		})
		l.must(err)
		l.keepers[node] = k
		k.Start()
		l.t.Cleanup(k.Stop)
	}
}

func (l *lab) down(node string) {
	l.keeper(node).Stop()
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.keepers, node)
}

func (l *lab) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// upload imports a file through a node, for no cluster.
func (l *lab) upload(node string, file []byte) hcp.ImageID {
	l.t.Helper()
	id := l.expect(file, "", func(i *hcp.Image) { i.File.Node, i.Copies = node, nil }).ID
	l.must(l.keeper(node).Append(l.t.Context(), id, 0, int64(len(file)), bytes.NewReader(file)))
	return id
}

func (l *lab) path(node string, id hcp.ImageID) string { return filepath.Join(l.dir, node, string(id)) }

// has reports whether the node has nothing but one intact file.
func (l *lab) has(node string) bool {
	files := l.files(node)
	if len(files) != 1 {
		return false
	}
	got, err := os.ReadFile(filepath.Join(l.dir, node, files[0].Name()))
	return err == nil && bytes.Equal(got, l.content)
}

func (l *lab) files(node string) []os.DirEntry {
	files, _ := os.ReadDir(filepath.Join(l.dir, node))
	return files
}

// await wakes the keepers until the condition holds. With each look it skips that much time.
func (l *lab) await(id hcp.ImageID, what string, skip time.Duration, is func() bool) {
	l.t.Helper()
	ticks := time.NewTicker(5 * time.Millisecond)
	defer ticks.Stop()
	for limit := time.Now().Add(time.Minute); !is(); <-ticks.C {
		if time.Now().After(limit) {
			l.t.Fatalf("timed out waiting until %s: %+v", what, l.image(id).File)
		}
		l.clock.skip(skip)
		for _, n := range l.nodes() {
			l.keeper(n.Name).Wake()
		}
	}
}

// awaitHolders waits until exactly these nodes are listed, and until they have the file and other running nodes have none.
func (l *lab) awaitHolders(id hcp.ImageID, want ...string) {
	l.t.Helper()
	l.await(id, "the expected nodes hold the file", time.Second, func() bool {
		got := imagereplica.Holders(l.image(id).File)
		slices.Sort(got)
		return slices.Equal(got, want) && !slices.ContainsFunc(l.nodes(), func(n imagereplica.Node) bool {
			if slices.Contains(want, n.Name) {
				return !l.has(n.Name)
			}
			return len(l.files(n.Name)) > 0
		})
	})
}

// idle lets the keepers look many times.
func (l *lab) idle(id hcp.ImageID, skip time.Duration) {
	l.t.Helper()
	end := l.rounds.Load() + 60
	l.await(id, "the keepers have looked", skip, func() bool { return l.rounds.Load() >= end })
}
