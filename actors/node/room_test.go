package node

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func TestANewZonesRoomIsThereAtOnce(t *testing.T) {
	// A zone that gives out four times the CPUs of its cluster had no more room than before
	// until the next sweep: creates were refused for want of capacity.
	b := newGround(t)
	b.sweep = time.Hour
	b.start()
	t.Cleanup(b.stop)
	b.register()
	limit := func() int64 {
		room, err := b.store.ClusterCapacity(context.Background())
		b.must(err)
		return room[b.id].Limit.VCPUs
	}
	before := limit()
	body, err := json.Marshal(hcp.Zone{ID: "zone_1", Name: "dense", Members: []hcp.ZoneCluster{{Cluster: b.id, CPURatio: 4, MemoryRatio: 1}}})
	b.must(err)
	b.must(b.store.Commit(context.Background(), persistence.Commit{Records: []persistence.RecordChange{{
		Record: persistence.Record{Kind: persistence.RecordZone, ID: "zone_1", Name: "dense", Body: body}}}}))
	b.do(hcp.Command{Verb: hcp.VerbClusterSweep})
	b.eventually("the room has grown", func() bool { return limit() > before })
}
