package recovery

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func TestAContestedAddressIsNeverFree(t *testing.T) {
	w := newWorld(t)
	former, grown := w.save(w.thing("former", "10.0.0.1")), w.save(w.thing("grown", ""))
	backup := w.backUp()
	w.remove(former)
	grown.Addresses = former.Addresses
	w.save(grown)

	w.restore(backup)
	former.State = hcp.ResourceDeleted
	w.commit(w.change(former)) // The log takes no step.
	w.expectHolder("10.0.0.1", grown.ID)
}

func TestABackupWithLostRecordsGetsTheirLatestState(t *testing.T) {
	w := newWorld(t)
	empty := w.backUp()
	changed, deleted := w.save(w.thing("changed", "")), w.save(w.thing("deleted", "10.0.0.1"))
	w.restore(empty)
	w.resume()
	withLost := w.backUp()

	for _, lost := range w.expectLost("changed", "deleted") {
		c := w.change(*lost.Resource)
		w.must(Settle(t.Context(), w.store, lost, &c))
		w.commit(c)
	}
	changed.Name = "renamed"
	w.save(changed)
	w.remove(deleted)

	w.restore(withLost)
	w.expectLost("renamed")
	w.expectHolder("10.0.0.1", "")
}

func TestADiscardedRecordStopsWaitingForItsAddress(t *testing.T) {
	w := newWorld(t)
	former := w.save(w.thing("former", "10.0.0.1"))
	backup := w.backUp()
	w.remove(former)
	w.save(w.thing("successor", "10.0.0.1"))

	w.restore(backup)
	var c persistence.Commit
	w.must(Discard(t.Context(), w.store, w.expectLost("successor")[0], &c))
	w.commit(c)
	w.expectHolder("10.0.0.1", former.ID)
	w.remove(former)
	w.expectHolder("10.0.0.1", "")
}
