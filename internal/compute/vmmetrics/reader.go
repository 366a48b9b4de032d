package vmmetrics

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

// replyWithin is how long a query waits for a cluster's owner.
const replyWithin = 3 * time.Second

// Reader reads the samples of any cluster from its owner. To Fill and Failures, a nil Reader has the collection off.
type Reader struct {
	Store interface {
		ListClusters(context.Context) ([]persistence.ClusterState, error)
	}
	Bus   transport.Bus
	Node  string    // this node's name
	Local *Recorder // this node's recorder, which is read without the bus
	Owner func(hcp.ClusterID) string
}

func (r *Reader) ask(ctx context.Context, q query) (out reply, err error) {
	if r == nil {
		return reply{Disabled: true}, nil
	}
	owner := r.Owner(q.Cluster)
	switch owner {
	case r.Node:
		return r.Local.answer(q), nil
	case "":
		return out, errors.New("no node owns the cluster")
	}
	payload, err := json.Marshal(q)
	if err != nil {
		return out, err
	}
	ctx, cancel := context.WithTimeout(ctx, replyWithin)
	defer cancel()
	data, err := r.Bus.Request(ctx, subject(owner), payload)
	if err != nil {
		return out, err
	}
	err = json.Unmarshal(data, &out)
	return out, err
}

// Total is a VM's network traffic since the start of Run, as sampled at At. See drivers.Stats for Run.
type Total struct {
	VM                       hcp.VMID
	Run                      string
	ReceivedBytes, SentBytes int64
	At                       time.Time
}

// Totals reads the cluster that follows after in the order of IDs, and returns its ID even if its owner does not
// respond. It returns no ID after the last cluster. It yields the last sample of each VM whose hypervisor counts its
// traffic. That of a VM that has stopped is repeated for 30 intervals.
func (r *Reader) Totals(ctx context.Context, after hcp.ClusterID, yield func(Total)) (hcp.ClusterID, error) {
	clusters, err := r.Store.ListClusters(ctx)
	var next hcp.Cluster
	for _, c := range clusters {
		if id := c.Cluster.ID; id > after && (next.ID == "" || id < next.ID) {
			next = c.Cluster
		}
	}
	if err != nil || next.ID == "" {
		return "", err
	}
	for q := (query{Cluster: next.ID, All: true}); ; {
		page, err := r.ask(ctx, q)
		if err != nil {
			return next.ID, fmt.Errorf("the VM metrics of cluster %s are unavailable: %w", next.Name, err)
		}
		for _, vm := range page.VMs {
			q.After = vm.VM
			if received, sent := vm.ReceivedBytes, vm.SentBytes; received != nil && sent != nil {
				yield(Total{vm.VM, vm.Run, int64(math.Round(*received)), int64(math.Round(*sent)), vm.Latest.Time})
			}
		}
		if len(page.VMs) < q.pageSize() {
			return next.ID, nil
		}
	}
}
