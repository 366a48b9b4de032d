package keyvault_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/persistence"
)

// replaceRecord stores a record, whether or not it exists.
func (w world) replaceRecord(kind persistence.RecordKind, id string, value any) {
	w.t.Helper()
	record, err := w.Store.GetRecord(w.t.Context(), kind, id)
	if !hcp.IsCode(err, hcp.CodeNotFound) {
		w.must(err)
	}
	record.Kind, record.ID = kind, id
	record.Body, err = json.Marshal(value)
	w.must(err)
	w.must(w.Store.Commit(w.t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: record}}}))
}

// resumeAt records the end of a restore.
func (w world) resumeAt(at time.Time) {
	w.t.Helper()
	w.replaceRecord(persistence.RecordJudged, hcp.JudgedID, hcp.Judged{At: at})
}

func (w world) sign(key string) string {
	w.t.Helper()
	signature, err := w.keys.Sign(w.t.Context(), w.key(key), []byte("release"))
	w.must(err)
	return signature
}

func (w world) expectValid(key, signature string) {
	w.t.Helper()
	if isValid, err := w.keys.Verify(w.t.Context(), w.key(key), []byte("release"), signature); err != nil || !isValid {
		w.t.Fatalf("%s verifies as %t, %v", signature, isValid, err)
	}
}

func (w world) expectMissing(key, signature string) {
	w.t.Helper()
	_, err := w.keys.Verify(w.t.Context(), w.key(key), []byte("release"), signature)
	if w.expectReason("wrong_key", err); !strings.Contains(err.Error(), "is missing from the key") {
		w.t.Fatalf("the error does not say that the version is missing: %v", err)
	}
}

// After a restore, a key used the number of a lost version again, whose signatures then looked like forgeries.
func TestAKeyNeverReusesTheNumberOfALostVersion(t *testing.T) {
	w := newWorld(t)
	for name, days := range map[string]int{"manual": 0, "daily": 1, "quarterly": 90} {
		restore := w.backUp(w.run("", "key create", body{"name": name, "type": "ed25519", "rotation_days": days}))
		created, kept := w.key(name).CreatedAt, w.sign(name)
		w.resumeAt(time.Time{})
		var lost []string
		expectLost := func() {
			for _, signature := range lost {
				w.expectMissing(name, signature)
			}
			w.expectValid(name, kept)
		}
		for restores := 1; restores <= 3; restores++ {
			var signed []string
			for range 3 {
				w.run("", "key rotate "+name, nil)
				signed = append(signed, w.sign(name))
				w.expectValid(name, w.sign(name))
				expectLost()
			}
			restore()
			w.resumeAt(created.Add(time.Duration(restores) * time.Minute))
			lost = append(lost, signed...)
			expectLost()
		}
	}
}

// A schedule that was set after a restore generated versions under the numbers of lost ones.
func TestAScheduleNeverReusesTheNumberOfALostVersion(t *testing.T) {
	w := newWorld(t)
	restore := w.backUp(w.run("", "key create", body{"name": "k", "type": "ed25519"}))
	w.run("", "key rotate k", nil)
	lost := w.sign("k")
	restore()
	w.resumeAt(w.key("k").CreatedAt.Add(time.Minute))
	w.run("", "key update k", body{"rotation_days": 30})
	w.expectMissing("k", lost)
	w.upkeepIn(31 * day)
	w.expectMissing("k", lost)
	w.expectValid("k", w.sign("k"))

	versions, err := w.keys.Versions(t.Context(), w.key("k"))
	if err != nil || len(versions) != 2 || versions[0].Version != 1 || versions[1].Version != 1601 {
		t.Errorf("the versions are %+v, %v", versions, err)
	}
}

// The numbers of a secret added up its restores, so those after the restore of an older backup could meet them.
func TestASecretNeverReusesTheNumberOfALostVersion(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "secret create", body{"name": "s", "value": "first"})
	secret := func() keyvault.Secret {
		s, err := keyvault.FindSecret(t.Context(), w.Store, w.Project.ID, id)
		w.must(err)
		return s
	}
	created, numbers := secret().CreatedAt, []int{1}
	put := func(count int) {
		for i := range count {
			w.run("", "secret put s", body{"value": fmt.Sprint(i)})
			latest := secret().Status.LatestVersion
			if latest <= slices.Max(numbers) {
				t.Fatalf("version %d follows the versions %v", latest, numbers)
			}
			numbers = append(numbers, latest)
		}
	}
	restoreAfter := func(restore func(), age time.Duration) {
		restore()
		w.resumeAt(created.Add(age))
	}
	older := w.backUp(id)
	put(2)
	restoreAfter(older, time.Minute)
	put(10)
	restoreAfter(older, time.Minute+5*time.Second)
	put(1)
	newer := w.backUp(id)
	put(1)
	restoreAfter(newer, 2*time.Minute)
	put(1)
	restoreAfter(older, 3*time.Minute)
	put(1)
}

func TestAKeySkipsNoNumberWhileANodeCouldNotReadIt(t *testing.T) {
	w := newWorld(t)
	installation, record, err := persistence.ReadInstallation(t.Context(), w.Store)
	w.must(err)
	delete(installation.Formats, hcp.FormatKeyVersionGaps)
	w.replaceRecord(persistence.RecordInstallation, record.ID, installation)

	w.run("", "key create", body{"name": "k", "rotation_days": 90})
	w.run("", "key rotate k", nil)
	if versions, err := w.keys.Versions(t.Context(), w.key("k")); err != nil || len(versions) != 3 || versions[2].Version != 3 {
		t.Errorf("the versions are %+v, %v; want the spare to stay before the new one", versions, err)
	}
	w.resumeAt(w.key("k").CreatedAt.Add(time.Minute))
	w.run("upgrade_incomplete", "key rotate k", nil)
}

// Two restores whose clocks were behind dated their resumes alike, and so gave out the same numbers.
func TestNumbersContinueFromTheClockOnceItIsCorrect(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "secret create", body{"name": "s", "value": "first"})
	secret := func() keyvault.Secret {
		s, err := keyvault.FindSecret(t.Context(), w.Store, w.Project.ID, id)
		w.must(err)
		return s
	}
	created := secret().CreatedAt
	w.resumeAt(created.Add(time.Millisecond))
	w.Await("the secret is older than one number", func() bool { return clock.Real().Now().Sub(created) > 200*time.Millisecond })
	w.run("", "secret put s", body{"value": "second"})
	skipped := secret().Status.LatestVersion
	w.run("", "secret put s", body{"value": "third"})
	if latest := secret().Status.LatestVersion; skipped <= 1001 || latest != skipped+1 {
		t.Errorf("the new versions are %d and %d", skipped, latest)
	}
}
