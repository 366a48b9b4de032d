package node

import (
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/secrets"
)

// laterClock is ahead of the real one.
type laterClock struct {
	clock.Clock
	by time.Duration
}

func (c *laterClock) Now() time.Time { return c.Clock.Now().Add(c.by) }

// A VM's actor has its user data in memory as an old key sealed it: its next commit would
// bring that back behind the re-seal, and nobody could open it once the key is dropped.
func TestAnActorDoesNotBringBackWhatAnOldKeySealed(t *testing.T) {
	b := newGround(t)
	file, err := secrets.OpenKeyFile(filepath.Join(t.TempDir(), "key"), true)
	b.must(err)
	keys, err := secrets.OpenEnvelope(t.Context(), b.store, file, nil, nil)
	b.must(err)
	b.sealer = keys
	b.start()
	t.Cleanup(b.stop)
	b.register()
	v := b.newVM("web")
	v.UserData, err = keys.Seal([]byte("#cloud-config"), hcp.UserDataContext(v.ID))
	b.must(err)
	b.final(b.do(hcp.Command{Verb: hcp.VerbCreate, VM: v.ID, Create: &hcp.CreateVM{VM: v, Claim: v.Flavor.Sizes(), Start: true}}).Job)

	clk := &laterClock{Clock: clock.Real()}
	mover := secrets.NewMover(secrets.MoverDeps{Keys: keys, Store: b.store, Clock: clk, Log: slog.New(slog.DiscardHandler),
		Self: b.node.Holder, IsMine: func() bool { return true }})
	_, err = keys.ChangeDataKeys(t.Context(), clk.Now())
	b.must(err)
	for step := 0; ; step++ {
		b.must(mover.Step(t.Context()))
		move, err := keys.DataKeys(t.Context())
		b.must(err)
		if move.Phase == persistence.KeysRest {
			break
		}
		if step == 20 {
			t.Fatalf("it does not end: %+v", move)
		}
		clk.by += 6 * time.Minute
	}
	b.final(b.do(hcp.Command{Verb: hcp.VerbStop, VM: v.ID}).Job) // the actor writes its VM

	fresh, err := secrets.OpenEnvelope(t.Context(), b.store, file, nil, nil)
	b.must(err)
	if plain, err := fresh.Open(b.vm(v.ID).UserData, hcp.UserDataContext(v.ID)); err != nil || string(plain) != "#cloud-config" {
		t.Errorf("a node that starts now reads %q, %v", plain, err)
	}
	if _, err := fresh.Open(v.UserData, hcp.UserDataContext(v.ID)); err == nil {
		t.Error("the old key still opens the store")
	}
}
