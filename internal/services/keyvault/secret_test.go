package keyvault_test

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/keyvault"
)

func (w world) value(ref string, version int) (string, error) {
	s, err := keyvault.FindSecret(w.t.Context(), w.Store, w.Project.ID, ref)
	if err != nil {
		return "", err
	}
	v, err := keyvault.ReadValue(w.t.Context(), w.Store, w.Sealer(), s, version)
	raw, _ := base64.StdEncoding.DecodeString(v.ValueBase64)
	return string(raw), err
}

func (w world) expectValue(ref string, version int, want string) {
	w.t.Helper()
	if got, err := w.value(ref, version); err != nil || got != want {
		w.t.Fatalf("version %d is %.40q, %v; want %.40q", version, got, err, want)
	}
}

func (w world) expectUnreadable(ref string, version int, reason string) {
	w.t.Helper()
	_, err := w.value(ref, version)
	w.expectReason(reason, err)
}

func TestAValueIsKeptByteForByte(t *testing.T) {
	w := newWorld(t)
	w.run("", "secret create", body{"name": "s"})
	w.expectUnreadable("s", 0, "no_version")
	for _, text := range []string{" padded \r\n", "\ufeffe\u0301", "a\x00b", "null", strings.Repeat("\x01", keyvault.MaxBytes)} {
		w.run("", "secret update s", body{"value": text})
		w.expectValue("s", 0, text)
	}
	w.run("", "secret put s", body{"value_base64": "/wD+"})
	w.expectValue("s", 6, "\xff\x00\xfe")
	w.expectValue("s", 1, " padded \r\n")
}

func TestABadValueChangesNothing(t *testing.T) {
	w := newWorld(t)
	w.run("", "secret create", body{"name": "s", "value": "good"})
	tooLarge := strings.Repeat("x", keyvault.MaxBytes+1)
	for _, verb := range []string{"update", "put"} {
		w.run("empty_value", "secret "+verb+" s", body{"value": ""})
		w.run("too_large", "secret "+verb+" s", body{"value": tooLarge})
		w.run("too_large", "secret "+verb+" s", body{"value_base64": base64.StdEncoding.EncodeToString([]byte(tooLarge))})
		w.run("not_base64", "secret "+verb+" s", body{"value_base64": "a b"})
		w.run("not_allowed", "secret "+verb+" s", body{"value": "a", "value_base64": "Yg=="})
	}
	w.run("", "secret update s", body{"description": "no new version"})
	w.expectValue("s", 0, "good")
	w.expectUnreadable("s", 2, "no_version")
}

func TestCheckAndSet(t *testing.T) {
	w := newWorld(t)
	w.run("", "secret create", body{"name": "s", "cas_required": true})
	w.run("", "secret put s", body{"value": "first", "if_version": 0})
	w.run("version_moved", "secret put s", body{"value": "lost", "if_version": 0})
	w.run("cas_required", "secret put s", body{"value": "lost"})
	w.run("cas_required", "secret update s", body{"value": "lost"})
	w.run("", "secret put s", body{"value": "second", "if_version": 1})
	w.expectValue("s", 0, "second")
}

func TestANumberThatARestoreHasLostIsNotUsedAgain(t *testing.T) {
	w := newWorld(t)
	w.run("", "secret create", body{"name": "s", "value": "one"})
	s, err := keyvault.FindSecret(t.Context(), w.Store, w.Project.ID, "s")
	w.must(err)
	w.resumeAt(s.CreatedAt.Add(time.Hour))
	w.run("", "secret put s", body{"value": "two", "if_version": 1})
	w.run("version_moved", "secret put s", body{"value": "stale", "if_version": 2})
	w.expectUnreadable("s", 2, "no_version")
	w.run("", "secret update s", body{"value": "three"})
	w.expectValue("s", 37001, "two")
	w.expectValue("s", 37002, "three")
}

func TestVersionsAreDeletedUndeletedAndDestroyed(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "secret create", body{"name": "s", "value": "1", "deletion_protection": true})
	w.run("", "secret put s", body{"value": "2"})
	second := body{"version": 2}
	w.run("", "secret delete-version s", second)
	w.expectUnreadable("s", 0, "version_deleted")
	w.run("", "secret undelete-version s", second)
	w.expectValue("s", 0, "2")

	w.run("deletion_protected", "secret destroy-version s", second)
	w.run("deletion_protected", "secret update s", body{"keep_versions": 1, "value": "3"})
	w.run("", "secret update s", body{"deletion_protection": false})
	w.run("", "secret destroy-version s", second)
	w.run("", "secret delete-version s", second)
	w.run("version_destroyed", "secret undelete-version s", second)
	w.expectSealed(id, "version/1")

	w.run("", "secret delete s", nil)
	w.expectUnreadable("s", 1, "secret_deleted")
	w.run("", "secret undelete s", nil)
	w.expectValue("s", 1, "1")
	w.run("", "secret delete s", nil)
	w.purgeIn(31 * day)
	w.expectSealed(id)
}

func TestOnlyANewVersionDisplacesOldOnes(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "secret create", body{"name": "s"})
	for version := 1; version <= 4; version++ {
		w.run("", "secret put s", body{"value": fmt.Sprint(version)})
	}
	w.run("", "secret update s", body{"keep_versions": 2})
	w.expectValue("s", 1, "1")
	w.run("", "secret put s", body{"value": "5"})
	w.expectUnreadable("s", 3, "no_version")
	w.expectSealed(id, "version/4", "version/5")
}

// CV6: the 101st version of a protected secret destroyed the first.
func TestAProtectedSecretKeepsAllVersions(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "secret create", body{"name": "s", "value": "1", "deletion_protection": true})
	for version := 2; version <= 101; version++ {
		w.run("", "secret put s", body{"value": fmt.Sprint(version)})
	}
	w.run("", "secret update s", body{"value": "102"})
	w.expectValue("s", 1, "1")
	w.expectValue("s", 0, "102")

	w.expectWarning("destroy the oldest 102", body{"deletion_protection": false, "keep_versions": 1})
	w.expectValue("s", 1, "1")
	w.run("", "secret put s", body{"value": "103"})
	w.expectSealed(id, "version/103")
}

// CV6: a protected secret made room for a new version by destroying one.
func TestAFullProtectedSecretRefusesANewVersion(t *testing.T) {
	w := newWorld(t)
	w.run("", "secret create", body{"name": "s", "value": "1", "deletion_protection": true, "keep_versions": 1})
	for version := 2; version <= 500; version++ {
		w.run("", "secret put s", body{"value": fmt.Sprint(version)})
	}
	w.run("too_many_versions", "secret put s", body{"value": "refused"})
	w.expectValue("s", 1, "1")
	w.expectValue("s", 0, "500")
	w.expectWarning("destroy the oldest 500", body{"deletion_protection": false})
}
