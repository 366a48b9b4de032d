package node

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/persistence"
)

const observeLine = `msg="HCP is in observe mode and refuses changes" reason=`

// The store engines, both restore commands and other nodes only write the record, before or while this node runs.
func TestTheLogSaysWhyAStoredObserveModeHolds(t *testing.T) {
	for name, isRunning := range map[string]bool{"before the start": false, "while the node runs": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out := &lines{}
			b := newGround(t)
			b.log = slog.New(slog.NewTextHandler(out, nil))
			if isRunning {
				b.start()
			}
			f := hcp.Observe(hcp.FreezeID(b.ids.New(hcp.KindFreeze)), "the database ends at position 3", hcp.Freeze{}.Since)
			body, err := json.Marshal(f)
			b.must(err)
			record := persistence.Record{Kind: persistence.RecordFreeze, ID: string(f.ID), Name: f.Key(), Body: body}
			b.must(b.store.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: record}}}))
			if !isRunning {
				b.start()
			}
			t.Cleanup(b.stop)
			const want = observeLine + `"the database ends at position 3"`
			b.eventually("the reason is logged", func() bool { return strings.Contains(out.said(), want) })
			b.node.readFreezes()
			if n := strings.Count(out.said(), observeLine); n != 1 {
				t.Errorf("the reason was logged %d times:\n%s", n, out.said())
			}
		})
	}
}

func TestTheLogSaysWhyAScanHasEnteredObserveMode(t *testing.T) {
	t.Parallel()
	out := &lines{}
	b := newBundle(t)
	openStop(b)
	_, err := b.sim.OOB(t.Context(), simapi.OOBRequest{Verb: "create", Name: "newer", Marker: b.ids.New(hcp.KindVM)})
	b.must(err)
	b.log = slog.New(slog.NewTextHandler(out, nil))
	b.start()
	const want = observeLine + `"a VM on the hypervisor has an ID newer than any in the database`
	b.eventually("the reason is logged", func() bool { return strings.Contains(out.said(), want) })
}
