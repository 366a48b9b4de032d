package keyvault_test

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/persistence"
)

func TestEveryVersionOfAKeyDecrypts(t *testing.T) {
	w := newWorld(t)
	w.run("", "key create", body{"name": "k"})
	var ciphertexts []string
	for version := 1; version <= 3; version++ {
		ciphertexts = append(ciphertexts, w.encrypt("k", fmt.Sprint(version)))
		if !strings.HasPrefix(ciphertexts[version-1], fmt.Sprintf("vault:v%d:", version)) {
			t.Errorf("version %d has encrypted %s", version, ciphertexts[version-1])
		}
		w.run("", "key rotate k", nil)
	}
	w.run("", "key update k", body{"name": "renamed", "rotation_days": 5})
	for i, ciphertext := range ciphertexts {
		w.expectPlaintext("renamed", ciphertext, fmt.Sprint(i+1))
	}
}

func TestABadCiphertextGetsItsCause(t *testing.T) {
	w := newWorld(t)
	w.run("", "key create", body{"name": "k"})
	w.run("", "key create", body{"name": "other"})
	good := w.encrypt("k", "some text")
	raw, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(good, "vault:v1:"))
	raw[len(raw)-1] ^= 1
	wrapped, err := w.keys.Wrap(t.Context(), w.Project.ID, w.key("k").ID, []byte("passphrase"))
	w.must(err)
	for ciphertext, reason := range map[string]string{
		"":                                 "damaged_ciphertext",
		"vault:v1:":                        "damaged_ciphertext",
		"vault:v1:AQ==":                    "damaged_ciphertext",
		good[:len(good)-4]:                 "damaged_ciphertext",
		good[:len(good)-1]:                 "damaged_ciphertext",
		wrapped:                            "damaged_ciphertext",
		strings.Replace(good, "1", "0", 1): "damaged_ciphertext",
		strings.Replace(good, "1", "2", 1): "wrong_key",
		w.encrypt("other", "some text"):    "wrong_key",

		"vault:v1:" + base64.StdEncoding.EncodeToString(raw): "damaged_ciphertext",
	} {
		_, err := w.decrypt("k", ciphertext)
		w.expectReason(reason, err)
	}
	_, _, err = w.keys.Decrypt(t.Context(), w.key("k"), good, []byte("other context"))
	w.expectReason("damaged_ciphertext", err)
	if secret, err := w.keys.Unwrap(t.Context(), w.Project.ID, w.key("k").ID, wrapped); err != nil || string(secret) != "passphrase" {
		t.Errorf("got %q, %v", secret, err)
	}
}

func TestAnUpdateDoesNotEnableAKey(t *testing.T) {
	w := newWorld(t)
	w.run("", "key create", body{"name": "k"})
	ciphertext := w.encrypt("k", "text")
	w.run("", "key disable k", nil)
	w.run("", "key update k", body{"rotation_days": 1})
	w.run("unknown_field", "key update k", body{"disabled": false})
	_, err := w.decrypt("k", ciphertext)
	w.expectReason("key_disabled", err)
	w.run("", "key enable k", nil)
	w.expectPlaintext("k", ciphertext, "text")
}

func TestOtherLibrariesVerifySignatures(t *testing.T) {
	w := newWorld(t)
	message := []byte("release 1.0")
	digest := sha256.Sum256(message)
	for _, keyType := range []string{"ed25519", "ecdsa-p256"} {
		w.run("", "key create", body{"name": keyType, "type": keyType})
		signature, err := w.keys.Sign(t.Context(), w.key(keyType), message)
		w.must(err)
		w.run("", "key rotate "+keyType, nil)
		for text, want := range map[string]bool{string(message): true, "release 6.6": false} {
			if got, err := w.keys.Verify(t.Context(), w.key(keyType), []byte(text), signature); err != nil || got != want {
				t.Errorf("%s verifies %q as %t, %v", keyType, text, got, err)
			}
		}
		versions, err := w.keys.Versions(t.Context(), w.key(keyType))
		w.must(err)
		block, _ := pem.Decode([]byte(versions[0].PublicKey))
		public, err := x509.ParsePKIXPublicKey(block.Bytes)
		w.must(err)
		raw, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(signature, "vault:v1:"))
		isValid := false
		switch public := public.(type) {
		case ed25519.PublicKey:
			isValid = ed25519.Verify(public, message, raw)
		case *ecdsa.PublicKey:
			isValid = ecdsa.VerifyASN1(public, digest[:], raw)
		}
		if !isValid {
			t.Errorf("the standard library rejects the signature of %s", keyType)
		}
		_, err = w.keys.Encrypt(t.Context(), w.key(keyType), message, nil)
		w.expectReason("wrong_key_type", err)
	}
}

func TestKeysRotateOnSchedule(t *testing.T) {
	w := newWorld(t)
	for name, days := range map[string]int{"due": 30, "later": 90, "never": 0, "disabled": 30} {
		w.run("", "key create", body{"name": name, "rotation_days": days})
	}
	w.run("", "key disable disabled", nil)
	overdue, err := keyvault.OverdueKeys(t.Context(), w.Store, clock.Real().Now().Add(31*day))
	if err != nil || len(overdue) != 1 || overdue[0].Name != "due" {
		t.Errorf("overdue are %+v, %v", overdue, err)
	}
	w.upkeepIn(29 * day)
	w.upkeepIn(31 * day)
	for name, want := range map[string]int{"due": 2, "later": 1, "never": 1, "disabled": 1} {
		if got := w.key(name).Status.LatestVersion; got != want {
			t.Errorf("the key %s has %d versions, want %d", name, got, want)
		}
	}
}

func TestADeletedKeyWaitsBeforeItIsDestroyed(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "key create", body{"name": "k", "deletion_wait_days": 10})
	ciphertext := w.encrypt("k", "text")
	w.run("", "key delete k", nil)
	_, err := w.decrypt("k", ciphertext)
	w.expectReason("key_deleted", err)

	w.run("", "key create", body{"name": "k"})
	_, err = w.decrypt("k", ciphertext)
	w.expectReason("wrong_key", err)
	w.purgeIn(9 * day)
	w.run("name_taken", "key undelete k", nil)
	w.run("", "key undelete k", body{"name": "old"})
	w.purgeIn(11 * day)
	w.expectPlaintext(id, ciphertext, "text")

	w.run("", "key delete old", nil)
	w.purgeIn(11 * day)
	w.expectSealed(id)
	w.run("not_found", "key undelete "+id, nil)
}

func TestADelayedPurgeSparesALaterDelete(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "key create", body{"name": "k"})
	w.run("", "key delete k", nil)
	stale, err := kind.ListDeleted(t.Context(), w.Store, "", keyvault.KindKey)
	w.must(err)
	for _, request := range []string{"key undelete k", "key delete k"} {
		w.run("", request, nil)
		if err := w.Store.Commit(t.Context(), purgeOf(stale[0])); err == nil {
			t.Fatalf("a purge from before %s was applied", request)
		}
	}
	w.expectSealed(id, "versions")
}

func TestAClockThatJumpsAheadPurgesNothing(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "key create", body{"name": "k"})
	w.run("", "key delete k", nil)
	again := w.upkeepIn(400 * day)
	again(400*day, keyvault.PurgeDelay/2)
	again(0, keyvault.PurgeDelay)
	again(400*day, 2*keyvault.PurgeDelay)
	w.expectSealed(id, "versions")
}

func TestAFreezeHoldsThePurge(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "key create", body{"name": "k"})
	w.run("", "key delete k", nil)
	w.Put(persistence.RecordFreeze, "frz", hcp.Freeze{Scope: hcp.FreezeProject, Target: string(w.Project.ID)})
	w.purgeIn(100 * day)
	w.expectSealed(id, "versions")
}

func TestARestoreHoldsThePurgeUntilItIsReviewed(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "key create", body{"name": "k"})
	w.run("", "key delete k", nil)
	now := clock.Real().Now()
	w.Put(persistence.RecordJudged, hcp.JudgedID, hcp.Judged{At: now.Add(day)})
	w.purgeIn(100 * day)
	restore, err := keyvault.ReadRestore(t.Context(), w.Store)
	w.must(err)
	w.must(w.Store.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{restore.Review(now.Add(100 * day))}}))
	w.purgeIn(106 * day)
	w.expectSealed(id, "versions")

	cluster := hcp.Cluster{ID: "cl_1", Name: "one", OrphanVolumes: 1}
	search := persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorCluster, ID: "cl_1"}, Cluster: &cluster}
	w.must(w.Store.Commit(t.Context(), search))
	w.purgeIn(108 * day)
	w.expectSealed(id, "versions")
	cluster.OrphanVolumes = 0
	w.Await("the orphan is gone", func() bool { // The node takes the cluster over at any time, which fences an older write.
		state, err := w.Store.LoadCluster(t.Context(), "cl_1")
		w.must(err)
		search.Epoch, search.Seq = state.Epoch, state.Seq
		return w.Store.Commit(t.Context(), search) == nil
	})
	w.purgeIn(108 * day)
	w.expectSealed(id)
}

// backUp returns a function that puts a resource's row and what it has sealed back as they are now.
func (w *world) backUp(id string) (restore func()) {
	ctx := w.t.Context()
	old, err := w.Store.LoadResource(ctx, id)
	w.must(err)
	var sealed []persistence.SecretChange
	for _, name := range old.Resource.Secrets {
		secret := persistence.SecretChange{Name: old.Resource.SecretName(name)}
		secret.Sealed, err = w.Store.Secret(ctx, secret.Name)
		w.must(err)
		sealed = append(sealed, secret)
	}
	return func() {
		now, err := w.Store.LoadResource(ctx, id)
		w.must(err)
		w.must(w.Store.Commit(ctx, persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorResource, ID: id},
			Epoch: now.Epoch, Seq: now.Seq, Resource: &old.Resource, Secrets: sealed}))
		w.keys = keyvault.NewKeyring(w.Store, w.Sealer())
	}
}

func TestARestoreLosesNoScheduledVersion(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "key create", body{"name": "k"})
	w.run("", "key update k", body{"rotation_days": 15})
	restore := w.backUp(id)
	var ciphertexts []string
	for range 3 {
		w.upkeepIn(16 * day)
		ciphertexts = append(ciphertexts, w.encrypt("k", "text"))
	}
	restore()
	for range 3 {
		w.expectPlaintext("k", ciphertexts[0], "text")
		w.expectPlaintext("k", ciphertexts[1], "text")
		_, err := w.decrypt("k", ciphertexts[2]) // It is from 45 days after the backup.
		w.expectReason("wrong_key", err)
		w.upkeepIn(16 * day)
	}
}

func TestARotationAfterARestoreKeepsEverySpare(t *testing.T) {
	w := newWorld(t)
	restore := w.backUp(w.run("", "key create", body{"name": "k", "rotation_days": 90}))
	w.run("", "key update k", body{"rotation_days": 2})
	w.upkeepIn(3 * day)
	ciphertext := w.encrypt("k", "text")
	restore()
	w.Put(persistence.RecordJudged, hcp.JudgedID, hcp.Judged{At: clock.Real().Now()})
	w.run("", "key update k", body{"rotation_days": 0})
	w.run("", "key rotate k", nil)
	w.expectPlaintext("k", ciphertext, "text")
	if latest := w.key("k").Status.LatestVersion; latest <= 2 {
		t.Errorf("the rotation has made the spare %d the latest version", latest)
	}
}

func TestARotationKeepsTheSparesThatWereDue(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "key create", body{"name": "k", "rotation_days": 1})
	old, err := w.Store.LoadResource(t.Context(), id)
	w.must(err)
	k := w.key("k")
	k.Status.RotatedAt = clock.Real().Now().Add(-2*day - time.Hour).UTC().Format(time.RFC3339)
	old.Resource.Status, err = json.Marshal(k.Status)
	w.must(err)
	w.must(w.Store.Commit(t.Context(), persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorResource, ID: id},
		Epoch: old.Epoch, Seq: old.Seq, Resource: &old.Resource}))
	rollBack := w.backUp(id)
	w.upkeepIn(0)
	ciphertext := w.encrypt("k", "text")
	rollBack()
	w.run("", "key rotate k", nil)
	w.expectPlaintext("k", ciphertext, "text")
}

func TestOnlyAVersionThatCannotComeBackIsLost(t *testing.T) {
	w := newWorld(t)
	ctx, project := t.Context(), w.Project.ID
	id := w.run("", "key create", body{"name": "k"})
	kept, err := w.keys.Wrap(ctx, project, id, []byte("passphrase"))
	w.must(err)
	restore := w.backUp(id)
	w.run("", "key rotate k", nil)
	lost, err := w.keys.Wrap(ctx, project, id, []byte("passphrase"))
	w.must(err)
	restore()
	for _, step := range []struct{ verb, reason string }{
		{"enable", ""}, {"rotate", ""}, {"disable", "key_disabled"}, {"delete", "key_deleted"},
	} {
		w.run("", "key "+step.verb+" k", nil)
		_, err = w.keys.Unwrap(ctx, project, id, kept)
		w.expectReason(step.reason, err)
		_, err = w.keys.Unwrap(ctx, project, id, lost)
		w.expectReason(hcp.ReasonKeyMissing, err)
		_, err = w.keys.Unwrap(ctx, "prj_other", id, kept)
		w.expectReason(hcp.ReasonKeyMissing, err)
	}
}

func TestABackupOutsideTheStoreHoldsThePurge(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "key create", body{"name": "k"})
	w.run("", "key delete k", nil)
	w.Put(persistence.RecordProvider, "target", struct{}{})
	edit := func(change func(*catalog.Repository)) {
		w.must(catalog.UpdateRepository(t.Context(), w.Store, "target", w.Project.ID, change))
	}
	edit(func(r *catalog.Repository) { r.AddUnknown([]string{"", id}) })
	w.purgeIn(100 * day)
	w.expectSealed(id, "versions")
	edit(func(r *catalog.Repository) {
		r.UnknownKeys, r.ScanError = []string{"vaultkey_other"}, "the target is down"
	})
	w.purgeIn(100 * day)
	w.expectSealed(id, "versions")
	edit(func(r *catalog.Repository) { r.ScanError = "" })
	w.must(catalog.UpdateRepository(t.Context(), w.Store, "removed", w.Project.ID, func(r *catalog.Repository) { r.AddUnknown([]string{id}) }))
	w.purgeIn(100 * day)
	w.expectSealed(id)
}

func TestAStolenBackupLacksTheVersionOfARequestedRotation(t *testing.T) {
	w := newWorld(t)
	restore := w.backUp(w.run("", "key create", body{"name": "k", "rotation_days": 1}))
	w.run("", "key rotate k", nil)
	requested := w.encrypt("k", "text")
	w.upkeepIn(2 * day)
	scheduled := w.encrypt("k", "text")
	restore()
	for _, ciphertext := range []string{requested, scheduled} {
		_, err := w.decrypt("k", ciphertext)
		w.expectReason("wrong_key", err)
	}
}
