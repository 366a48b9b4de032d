package keyvault_test

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
)

// export wraps a passphrase with a key, and returns what a backup keeps of it.
func (w world) export(keyID, passphrase string) keyvault.Passphrase {
	w.t.Helper()
	wrapped, err := w.keys.Wrap(w.t.Context(), w.Project.ID, keyID, []byte(passphrase))
	w.must(err)
	p, err := w.keys.Export(w.t.Context(), w.Project.ID, keyID, wrapped)
	w.must(err)
	return p
}

func (w world) recoverInto(project hcp.ProjectID, p keyvault.Passphrase) error {
	return w.keys.Recover(w.t.Context(), project, p, func(r resource.Request) error {
		_, err := w.SubmitRequest(r)
		return err
	})
}

// expectUnwrap requires the passphrase, or else a refusal for the reason.
func (w world) expectUnwrap(reason string, p keyvault.Passphrase) {
	w.t.Helper()
	got, err := w.keys.Unwrap(w.t.Context(), w.Project.ID, p.Key, p.Wrapped)
	if w.expectReason(reason, err); err == nil && string(got) != p.Value {
		w.t.Fatalf("got the passphrase %q, want %q", got, p.Value)
	}
}

func TestARecoveredPassphraseFollowsTheStateOfItsKey(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "key create", body{"name": "k"})
	restore := w.backUp(id)
	w.run("", "key rotate k", nil)
	p, other := w.export(id, "one"), w.export(id, "two")
	restore()
	w.expectUnwrap(hcp.ReasonKeyMissing, p)
	w.expectReason(hcp.ReasonKeyMissing, w.recoverInto("prj_other", p))

	w.run("", "key disable k", nil)
	w.must(w.recoverInto(w.Project.ID, p))
	w.expectUnwrap("key_disabled", p)
	_, err := w.keys.Export(t.Context(), w.Project.ID, id, p.Wrapped)
	w.expectReason("key_disabled", err)
	w.run("", "key enable k", nil)
	w.expectUnwrap("", p)
	w.expectUnwrap(hcp.ReasonKeyMissing, other)
	_, err = w.decrypt("k", p.Wrapped) // A tenant never gets a passphrase from the vault.
	w.expectReason("wrong_key", err)

	w.run("", "key delete k", nil)
	w.expectUnwrap("key_deleted", p)
	w.expectReason("key_deleted", w.recoverInto(w.Project.ID, other))
	w.purgeIn(31 * day)
	w.expectSealed(id)
	w.expectReason(hcp.ReasonKeyMissing, w.recoverInto(w.Project.ID, p))
	w.expectUnwrap(hcp.ReasonKeyMissing, p)
}

func TestALostKeyIsCreatedAgainOnlyForItsPassphrases(t *testing.T) {
	w := newWorld(t)
	former := newOtherWorld(t)
	id := former.run("", "key create", body{"name": "k"})
	first, second, ciphertext := former.export(id, "one"), former.export(id, "two"), former.encrypt("k", "text")

	w.run("", "key create", body{"name": "k"})
	w.must(w.recoverInto(w.Project.ID, first))
	w.must(w.recoverInto(w.Project.ID, second))
	w.expectUnwrap("", first)
	w.expectUnwrap("", second)
	if k := w.key(id); !strings.HasPrefix(k.Name, "k-") || k.Status.LatestVersion <= 1000 {
		t.Errorf("the key has the name %s and the version %d", k.Name, k.Status.LatestVersion)
	}
	_, err := w.decrypt(id, ciphertext)
	w.expectReason("wrong_key", err)
	if again := w.export(id, "three"); !again.KeyCreatedAt.Equal(first.KeyCreatedAt) {
		t.Errorf("the key's numbers count from %v, want %v", again.KeyCreatedAt, first.KeyCreatedAt)
	}
}
