package archive

import (
	"crypto/rand"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/bucket"
)

var end time.Time

func TestEveryTimeOfTheRetentionStaysRestorable(t *testing.T) {
	w, a := newWorld(t)
	w.wantRejected(end, "no base backup")
	w.objects["notes.txt"] = nil
	for range 10 {
		a = w.open() // a new primary
		w.live(a, 24)
		w.must(w.verify(a))
		w.must(a.Expire(t.Context(), 3*day))
	}
	if got := w.keys("base"); len(got) != 4 || len(w.keys("log")) > 4*24 || len(w.keys("verified")) != 1 || len(w.keys("notes")) != 1 {
		t.Errorf("the archive has %v", w.keys(""))
	}
	for ago := 3 * day; ago > 0; ago -= 90 * time.Minute {
		w.wantRestored(w.now.Add(-ago))
	}
	w.wantRestored(end)
	w.wantRejected(w.now.Add(-5*day), "before the oldest backup")
	w.wantRejected(w.now.Add(time.Second), "ends before")
	if s := a.Summary(); s.Gaps != "" || !s.RestorableUntil.Equal(w.now) {
		t.Errorf("the summary is %+v", s)
	}
}

func TestAnExpiryStopsWhenItsRetentionIsWithdrawn(t *testing.T) {
	w, a := newWorld(t)
	w.live(a, 96)
	w.must(w.verify(a))
	a.MayExpire = func(time.Duration) bool { return false }
	w.must(a.Expire(t.Context(), day))
	w.wantRestored(w.now.Add(-3 * day))

	a.MayExpire = func(retention time.Duration) bool { return retention == day }
	w.must(a.Expire(t.Context(), day))
	w.wantRejected(w.now.Add(-3*day), "before the oldest backup")
}

func TestNothingExpiresForBackupsThatAreNotVerified(t *testing.T) {
	w, a := newWorld(t)
	w.live(a, 72)
	w.must(w.verify(a))
	w.objects[w.keys("base")[2]][40]++
	if err := w.verify(a); !errors.Is(err, errDamaged) || !a.Summary().VerifiedAt.IsZero() {
		t.Errorf("got %v and %+v", err, a.Summary())
	}
	w.must(a.Expire(t.Context(), time.Hour))
	if len(w.keys("base")) != 3 {
		t.Errorf("the archive has only %v", w.keys("base"))
	}
	w.wantRestored(end) // from the one before
}

func TestARestorePrefersASoundBackupButNeedsNone(t *testing.T) {
	w, a := newWorld(t)
	w.live(a, 72)
	w.unsoundFrom = 30
	if err := w.verify(a); !errors.Is(err, ErrUnsound) {
		t.Errorf("the trial gives %v", err)
	}
	if w.wantRestored(end); w.base != 26 {
		t.Errorf("the restore began at commit %d, want the second backup", w.base)
	}
	w.unsoundFrom = 1
	if err := w.restore(end); !errors.Is(err, ErrUnsound) || w.base != 51 || w.restored != len(w.commits) {
		t.Errorf("without a sound backup, a restore from commit %d to %d gives %v", w.base, w.restored, err)
	}
}

func TestABackupThatCrashesTheServerIsPassedOver(t *testing.T) {
	w, a := newWorld(t)
	w.live(a, 72)
	w.crashFrom = 30
	w.wantRestored(end)

	w.objects[w.keys("base")[0]][40]++
	w.crashFrom = 10
	err := w.restore(end)
	if _, isFinal := errors.AsType[agent.Rejection](err); err == nil || isFinal || err.Error() != errCrash.Error() {
		t.Errorf("got %v, want the crash, which may not recur", err)
	}
}

func TestOneCrashDoesNotLeadToADamagedBackup(t *testing.T) {
	w, a := newWorld(t)
	w.live(a, 48)
	w.unsoundFrom, w.repairedAt, w.crashesLeft = 1, 20, 1
	w.wantRestored(end)
}

func TestRepairedDataDoesNotVouchForADamagedBackup(t *testing.T) {
	w, a := newWorld(t)
	w.live(a, 24)
	w.unsoundFrom = len(w.commits)
	w.live(a, 60)
	w.repairedAt = len(w.commits)
	w.must(w.verifyWithoutRoom(a))
	w.must(a.Expire(t.Context(), day))
	w.wantRestored(end)
}

func TestDamageIsFoundWithoutSpaceForATrial(t *testing.T) {
	w, a := newWorld(t)
	w.live(a, 24)
	w.must(w.verify(a))
	w.unsoundFrom = len(w.commits)
	w.live(a, 72)
	if err := w.verifyWithoutRoom(a); !errors.Is(err, ErrUnsound) {
		t.Errorf("the verification gives %v", err)
	}
	w.live(a, 24)
	w.must(a.Expire(t.Context(), day))
	w.wantRestored(end)
	if s := a.Summary(); !errors.Is(s.VerifyErr, ErrUnsound) {
		t.Errorf("a later backup has hidden the failure: %+v", s)
	}
}

func TestABackupOfAFormerPrimaryDisplacesNoOther(t *testing.T) {
	w, former := newWorld(t)
	w.live(former, 2)
	successor := w.open()
	w.must(successor.Refresh(t.Context()))
	w.now = w.now.Add(time.Minute)
	w.must(former.BackUp(t.Context(), 0))
	w.live(successor, 3)
	w.must(errors.Join(w.verify(successor), successor.Expire(t.Context(), time.Hour)))
	w.wantRestored(end)
}

func TestAGapIsNamedAndNeverSkipped(t *testing.T) {
	for name, lose := range map[string]func(*world){
		"the server has dropped its log": func(w *world) { w.dropped = len(w.commits) + 1 },
		"an object is lost":              func(w *world) { delete(w.objects, w.keys("log")[3]) },
	} {
		t.Run(name, func(t *testing.T) {
			w, a := newWorld(t)
			w.live(a, 5)
			before := w.now.Add(-3 * time.Hour)
			lose(w)
			w.now = w.now.Add(time.Hour)
			w.must(errors.Join(a.Flush(t.Context()), a.Refresh(t.Context())))
			if s := a.Summary(); !s.RestorableUntil.IsZero() || !strings.Contains(s.Gaps, "after") {
				t.Errorf("the summary is %+v", s)
			}
			w.wantRejected(end, "log is missing")
			inGap := w.now.Add(-time.Minute)

			w.live(a, 2)
			w.wantRestored(before)
			w.wantRestored(end)
			w.wantRejected(inGap, "between")
			w.live(a, 48)
			w.must(errors.Join(w.verify(a), a.Expire(t.Context(), day)))
			if gaps := a.Summary().Gaps; gaps != "" {
				t.Errorf("an expired gap is still reported: %s", gaps)
			}
		})
	}
}

func TestAFormerPrimaryAndAWrongClockBreakNothing(t *testing.T) {
	w, former := newWorld(t)
	w.live(former, 2)
	successor := w.open()
	w.must(successor.Refresh(t.Context()))
	w.live(former, 1)
	w.live(successor, 2)
	w.now = w.now.Add(-10 * time.Hour)
	w.live(w.open(), 1)
	w.wantRestored(end)
	if w.must(successor.Refresh(t.Context())); successor.Summary().Gaps != "" {
		t.Error(successor.Summary().Gaps)
	}
}

func TestABackupOfSeveralObjectsIsWholeOrAbsent(t *testing.T) {
	w, a := newWorld(t)
	w.ballast = make([]byte, partBytes+1)
	_, _ = rand.Read(w.ballast)
	w.live(a, 1)
	w.wantRestored(end)
	parts := w.keys("base")
	if len(parts) != 2 || a.Summary().Backups[0].Bytes < partBytes {
		t.Fatalf("the backup has the objects %v, and the summary is %+v", parts, a.Summary())
	}

	w.putErr = bucket.Refusal("QuotaExceeded")
	if err := a.BackUp(t.Context(), 0); !errors.Is(err, w.putErr) || len(a.Summary().Backups) != 1 {
		t.Errorf("got %v and %+v", err, a.Summary())
	}
	w.putErr = nil
	w.live(a, 1)

	w.objects[parts[0]] = w.objects[parts[0]][:100]
	if err := w.verifyWithoutRoom(a); !errors.Is(err, errDamaged) {
		t.Errorf("without room for a trial, a cut backup gives %v", err)
	}
	w.wantRejected(end, "damaged")
}

func TestABusyStoreAndAnInterruptedDeleteLeaveNothingBehind(t *testing.T) {
	w, a := newWorld(t)
	const remains = "base/20260101-000000.000_00__0000005"
	w.objects[remains], w.busyFor = nil, 2
	w.live(a, 1)
	w.must(a.Expire(t.Context(), day))
	if got := w.keys("base"); len(got) != 1 || got[0] == remains {
		t.Errorf("the archive has %v", got)
	}
}
