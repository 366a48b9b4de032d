package node

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/persistence"
)

// markerAt returns a VM ID that is dated d from now.
func markerAt(d time.Duration) hcp.VMID {
	var u [16]byte
	binary.BigEndian.PutUint64(u[:], uint64(time.Now().Add(d).UnixMilli())<<16|0x7000)
	u[8] = 0x80
	return hcp.VMID(hcp.FormatID(hcp.KindVM, u))
}

// upgradedInstallation is an installation whose nodes have all written its ID for the past hour.
func upgradedInstallation(t *testing.T) *bundle {
	b := newGround(t)
	b.installation = hcp.Installation{ID: "ours", LegacyMarkersUntil: markerAt(-time.Hour),
		Formats: map[hcp.Format]time.Time{hcp.FormatInstallationID: time.Now().Add(-time.Hour)}}
	b.start()
	t.Cleanup(b.stop)
	b.register()
	return b
}

func (b *bundle) plant(marker hcp.VMID, installation string) string {
	b.t.Helper()
	ids, err := b.sim.OOB(context.Background(), simapi.OOBRequest{Verb: "create", Marker: string(marker), Installation: installation, MemoryMiB: 1024})
	b.must(err)
	return ids[0]
}

// P1: a second HCP, the live suite or a hand-set tag put HCP into observe mode.
func TestMarkersOfOtherInstallationsAreForeign(t *testing.T) {
	t.Parallel()
	b := upgradedInstallation(t)
	limit := func() int64 {
		room, err := b.store.ClusterCapacity(context.Background())
		b.must(err)
		return room[b.id].Limit.MemoryMiB
	}
	before := limit()
	b.final(b.create("web").Job)
	b.plant(markerAt(time.Second), "theirs")
	b.plant(markerAt(time.Hour), "")
	b.eventually("both use capacity", func() bool { return limit() == before-2048 })
	b.awaitScans()
	if b.isObserving() {
		t.Error("HCP is in observe mode")
	}
	var orphans hcp.OrphanList
	b.must(json.Unmarshal(b.do(hcp.Command{Verb: hcp.VerbClusterOrphans}).Body, &orphans))
	if o := orphans.Items; len(o) != 2 || !o[0].ForeignMarker || o[0].Installation != "theirs" || !o[1].ForeignMarker {
		t.Errorf("the orphans are %+v", o)
	}
}

func TestOwnMarkersStillRevealARestore(t *testing.T) {
	t.Parallel()
	for installation, age := range map[string]time.Duration{"ours": time.Minute, "": 2 * time.Hour} {
		b := upgradedInstallation(t)
		b.plant(markerAt(-age), installation)
		b.eventually("observe mode for the installation ID "+installation, b.isObserving)
	}
}

// P1: leaving observe mode past a marker from the future hid every restore until that date.
func TestFutureMarkersDoNotHideALaterRestore(t *testing.T) {
	t.Parallel()
	b := upgradedInstallation(t)
	ctx, nextYear := context.Background(), markerAt(365*24*time.Hour)
	b.plant(nextYear, "ours")
	b.eventually("observe mode", b.isObserving)
	b.plant(markerAt(24*time.Hour), "ours")
	b.eventually("both markers are known", func() bool { return len(b.cluster().FutureMarkers) == 2 })

	// This is what system resume stores, in this release and the one before.
	freezes, err := b.store.ListRecords(ctx, persistence.RecordFreeze, "")
	b.must(err)
	body, err := json.Marshal(hcp.Judged{Marker: nextYear, At: time.Now().Add(-time.Second)})
	b.must(err)
	b.must(b.store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: freezes[0], Delete: true},
		{Record: persistence.Record{Kind: persistence.RecordJudged, ID: hcp.JudgedID, Body: body}}}}))
	b.restart()
	b.awaitScans()
	if b.isObserving() {
		t.Fatal("the reviewed markers caused observe mode again")
	}
	b.plant(markerAt(0), "ours")
	b.eventually("a later restore is detected", b.isObserving)
}

func TestAVMFromANodeWithAFastClockDoesNotHideARestore(t *testing.T) {
	t.Parallel()
	const skew = 24 * time.Hour
	b := upgradedInstallation(t)
	b.stop()
	b.clock.skip(skew)
	b.start()
	v := b.newVM("web")
	v.ID = markerAt(skew)
	b.final(b.do(hcp.Command{Verb: hcp.VerbCreate, VM: v.ID, Create: &hcp.CreateVM{VM: v, Claim: v.Flavor.Sizes()}}).Job)
	b.stop()
	b.clock.skip(-skew)
	b.start()
	b.plant(markerAt(-2*time.Hour), "") // To a node with a slow clock, old markers would look like this.
	b.awaitScans()
	if b.isObserving() {
		t.Fatal("HCP is in observe mode without a restore")
	}
	b.plant(markerAt(0), "ours")
	b.eventually("the restore is detected", b.isObserving)
}
