package metering

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// A billing service drops an interval whose ID it has seen. After a restore, that must not hide other content.
func TestTwoHistoriesShareAnIDOnlyForTheSameInterval(t *testing.T) {
	t.Parallel()
	idAfter := func(d time.Duration) string {
		w := newWorld(t)
		vm := w.create(func(vm *hcp.VM) { vm.ID, vm.Name = "vm_01a2b3e070257972a04448d6dd2e7c9d", "web" })
		w.pass(d)
		w.delete(vm)
		w.settle()
		return w.intervals()[string(vm.ID)][0].ID
	}
	if id, same, longer := idAfter(time.Second), idAfter(time.Second), idAfter(time.Minute); id != same || id == longer {
		t.Errorf("an interval has the ID %s, an equal one %s, and a longer one %s", id, same, longer)
	}
}

func TestARestoredCopyReportsNothingInObserveMode(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	vm := w.create()
	w.pass(time.Minute)
	w.skip(time.Hour)
	freeze := persistence.Record{Kind: persistence.RecordFreeze, ID: "frz_1", Name: hcp.Freeze{Observe: true}.Key(), Body: []byte("{}")}
	w.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: freeze}}})
	w.faulty.generation = "restored"
	w.pass(time.Minute)
	if reports := w.reports(); len(reports) > 0 {
		t.Fatalf("reported in observe mode: %v", reports)
	}

	freeze.Version = 1
	w.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: freeze, Delete: true}}})
	w.settle()
	w.expect(vm, "0s-1m0s running", "1m0s-1h2m0s unknown", "1h2m0s- running")
}
