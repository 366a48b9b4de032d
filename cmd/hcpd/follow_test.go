package main

import (
	"context"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/secrets"
	"github.com/lotuscloud/hcp/persistence/sqlite"
	"github.com/lotuscloud/hcp/transport/peer"
)

// changingOwner refuses imports with each of its reasons in turn, and then reads the file.
type changingOwner struct {
	reasons []string
	calls   atomic.Int64
	failure error // returned after the file was read
}

func (o *changingOwner) ImportImage(_ context.Context, _ hcp.ClusterID, use func(drivers.ImageImporter) error) error {
	if n := int(o.calls.Add(1)); n <= len(o.reasons) {
		return hcp.Errorf(hcp.CodeUnavailable, o.reasons[n-1], "planted")
	}
	return use(takes(func(content io.Reader) (string, error) {
		all, err := io.ReadAll(content)
		if err != nil {
			return "", err
		}
		return string(all), o.failure
	}))
}

// withStore gives a plane's consoles the member rows of a test.
type withStore struct {
	persistence.Store
	rows at
}

func (s withStore) ListMembers(ctx context.Context) ([]persistence.Member, error) {
	return s.rows.ListMembers(ctx)
}

// gatewayOnly is the membership of a plane that owns no cluster.
type gatewayOnly struct{ membership }

func (gatewayOnly) Self() cluster.Node       { return standsAs("gateway").Self() }
func (gatewayOnly) Nodes() []string          { return standsAs("gateway").Nodes() }
func (gatewayOnly) Changed() <-chan struct{} { return nil }

// listenAsOwner serves handlers as the node "owner", and returns the identity of another node and the owner's row.
func listenAsOwner(t *testing.T, handlers map[string]peer.Handler) (*peer.Identity, at) {
	t.Helper()
	dir := t.TempDir()
	store, err := sqlite.Open(t.Context(), sqlite.Config{Path: filepath.Join(dir, "hcp.db"), NoSync: true})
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
	server := peer.Listen(ln, identity("owner"), handlers, slog.New(slog.DiscardHandler))
	t.Cleanup(func() { _ = server.Close() })
	return identity("gateway"), at{addr: ln.Addr().String()}
}

// importsTo returns the images of the owner itself, or of a node that reaches it over a stream.
func importsTo(t *testing.T, owner importer, isRemote bool) images {
	t.Helper()
	there := images{local: owner, members: standsAs("owner")}
	if !isRemote {
		return there
	}
	gateway, rows := listenAsOwner(t, map[string]peer.Handler{kindImport: there.take, kindConfirmedImport: there.takeConfirmed})
	return images{members: standsAs("gateway"), rows: rows, dial: gateway.Dial}
}

// An image upload failed when its cluster was being handed over.
func TestAnUploadFollowsAHandOver(t *testing.T) {
	for _, isRemote := range []bool{false, true} {
		owner := &changingOwner{reasons: []string{hcp.ReasonMoved, hcp.ReasonNotGoverned}}
		got, err := importsTo(t, owner, isRemote).ImportImage(t.Context(), "cl", "img", "sum", 7, strings.NewReader("content"))
		if err != nil || got != "content" || owner.calls.Load() != 3 {
			t.Errorf("remote %v: the owner read %q in %d calls: %v", isRemote, got, owner.calls.Load(), err)
		}
	}
}

func TestAnUploadThatHasStartedIsNotRepeated(t *testing.T) {
	for _, isRemote := range []bool{false, true} {
		owner := &changingOwner{failure: hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonMoved, "planted")}
		_, err := importsTo(t, owner, isRemote).ImportImage(t.Context(), "cl", "img", "sum", 7, strings.NewReader("content"))
		if !hcp.IsCode(err, hcp.CodeUnavailable) || owner.calls.Load() != 1 {
			t.Errorf("remote %v: %d calls: %v", isRemote, owner.calls.Load(), err)
		}
	}
}

// A console did not open when its cluster was being handed over.
func TestAConsoleFollowsAHandOver(t *testing.T) {
	var calls atomic.Int64
	gateway, rows := listenAsOwner(t, map[string]peer.Handler{kindConsole: func(_ context.Context, _ []byte, s peer.Stream) error {
		switch calls.Add(1) {
		case 1:
			return peer.WriteFrame(s, hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonMoved, "planted").Wire())
		case 2:
			return nil // the owner stops without an answer
		case 3:
			return peer.WriteFrame(s, hcp.Errorf(hcp.CodeProviderUnavailable, hcp.ReasonNotGoverned, "planted").Wire())
		}
		return peer.WriteFrame(s, (*hcp.WireError)(nil))
	}})
	p := &plane{members: gatewayOnly{}, store: withStore{rows: rows}, peers: &peers{identity: gateway}}
	console, err := consoles{p}.OpenConsole(t.Context(), "cl", "vm", hcp.ProviderRef{}, hcp.ConsoleSerial)
	if err != nil || calls.Load() != 4 {
		t.Fatalf("after %d calls: %v", calls.Load(), err)
	}
	_ = console.Close()
}

func TestFollowingAnOwnerEndsWithTheLastRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		_, err := followOwner(t.Context(), standsAs("gateway"), isOwnerChange, func() (int, error) {
			return 0, hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonMoved, "planted")
		})
		if took := time.Since(began); hcp.AsError(err).Reason != hcp.ReasonMoved || took != followWithin {
			t.Errorf("after %s: %v", took, err)
		}
	})
}
