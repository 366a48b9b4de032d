package keyvault_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/persistence"
)

type body = kind.Body

const day = 24 * time.Hour

// world is a node with the kinds of the key vault.
type world struct {
	*kindtest.World
	t    *testing.T
	keys *keyvault.Keyring
}

func newWorld(t *testing.T) world {
	t.Parallel()
	return newOtherWorld(t)
}

// newOtherWorld returns a further installation for the same test.
func newOtherWorld(t *testing.T) world {
	w := kindtest.NewWorld(t, keyvault.Kinds())
	return world{w, t, keyvault.NewKeyring(w.Store, w.Sealer())}
}

func (w world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w world) expectReason(reason string, err error) {
	w.t.Helper()
	if err == nil && reason != "" || err != nil && hcp.AsError(err).Reason != reason {
		w.t.Fatalf("got the error %v, want the reason %q", err, reason)
	}
}

// run submits a request such as "key rotate k1", and returns the ID of its resource. It must be refused for the reason, if any.
func (w world) run(reason, request string, in body) string {
	w.t.Helper()
	words := append(strings.Fields(request), "")
	answer, err := w.Submit(words[0], words[1], words[2], in)
	w.expectReason(reason, err)
	return string(answer.VM)
}

func (w world) key(ref string) keyvault.Key {
	w.t.Helper()
	k, err := keyvault.FindKey(w.t.Context(), w.Store, w.Project.ID, ref)
	w.must(err)
	return k
}

func (w world) encrypt(key, plaintext string) string {
	w.t.Helper()
	ciphertext, err := w.keys.Encrypt(w.t.Context(), w.key(key), []byte(plaintext), nil)
	w.must(err)
	return ciphertext
}

func (w world) decrypt(key, ciphertext string) (string, error) {
	k, err := keyvault.FindKey(w.t.Context(), w.Store, w.Project.ID, key)
	if err != nil {
		return "", err
	}
	plaintext, _, err := w.keys.Decrypt(w.t.Context(), k, ciphertext, nil)
	return string(plaintext), err
}

func (w world) expectPlaintext(key, ciphertext, want string) {
	w.t.Helper()
	if got, err := w.decrypt(key, ciphertext); err != nil || got != want {
		w.t.Fatalf("got %q, %v; want %q", got, err, want)
	}
}

// sealed returns the names of what the store has sealed for a resource.
func (w world) sealed(id string) (names []string) {
	w.t.Helper()
	all, err := w.Store.ListSealed(w.t.Context(), persistence.SealedValue{}, persistence.MaxLimit)
	w.must(err)
	for _, v := range all {
		if name, isOwn := strings.CutPrefix(v.ID, "resource/"+id+"/"); isOwn {
			names = append(names, name)
		}
	}
	return names
}

func (w world) expectSealed(id string, want ...string) {
	w.t.Helper()
	if got := w.sealed(id); !slices.Equal(got, want) {
		w.t.Fatalf("the store has sealed %q, want %q", got, want)
	}
}

type later struct {
	clock.Clock
	by, elapsed time.Duration
}

func (l later) Mono() time.Duration { return l.elapsed }

func (l later) Now() time.Time { return l.Clock.Now().Add(l.by) }

type submitter struct{ *kindtest.World }

func (s submitter) Submit(_ context.Context, r resource.Request) (hcp.Answer, error) {
	return s.SubmitRequest(r)
}

// upkeepIn runs the upkeep as it would run after that time, and returns a function that runs it again.
func (w world) upkeepIn(d time.Duration) (again func(wall, elapsed time.Duration)) {
	w.t.Helper()
	u := keyvault.Upkeep{Store: w.Store, Submitter: submitter{w.World}, IDs: ident.Random()}
	again = func(wall, elapsed time.Duration) {
		u.Clock = later{clock.Real(), wall, elapsed}
		w.must(u.Run(w.t.Context()))
	}
	again(d, 0)
	return again
}

// purgeIn purges all that may be purged after that time.
func (w world) purgeIn(d time.Duration) { w.upkeepIn(d)(d, keyvault.PurgeDelay) }

func purgeOf(d kind.Deleted) persistence.Commit {
	w := journal.Writer{Now: clock.Real().Now(), NewID: ident.Random().New}
	d.Purge(&w)
	return w.Commit
}
