package node

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestARegisteredClusterCanBePlacedOnAtOnce(t *testing.T) {
	// A registration that had just tried the cluster ended with its state unknown, and a
	// create right after it was refused: NO_CAPACITY.
	b := newGround(t)
	b.start()
	t.Cleanup(b.stop)
	b.id = hcp.ClusterID(b.ids.New(hcp.KindCluster))
	answer := b.do(hcp.Command{Verb: hcp.VerbClusterPut, Cluster: b.id, Put: &hcp.PutCluster{Cluster: hcp.Cluster{
		ID: b.id, Name: "new", Driver: "sim", Endpoint: b.simURL}}})
	var view hcp.ClusterView
	b.must(json.Unmarshal(answer.Body, &view))
	if view.Reachability == nil || !view.Reachability.Reachable {
		t.Errorf("the cluster was tried, and its state is %+v", view.Reachability)
	}
	room, err := b.store.ClusterCapacity(context.Background())
	b.must(err)
	if room[b.id].Limit.VCPUs == 0 {
		t.Errorf("there is no room on it yet: %+v", room[b.id])
	}
}
