package kubernetes

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// simulate stands for the guests in hcpd --dev, which finish everything at once and run no pods.
func simulate(c k8s.Config, sim *servicevms.Simulation, now time.Time) {
	var before k8s.Status
	_ = json.Unmarshal(sim.Status, &before) // It is empty at first.
	_, version := private{Versions: c.Versions}.versions()
	s := k8s.Status{Version: version + "-simulated", Results: map[string]string{}, Cluster: simulateControllers(c)}
	for _, member := range slices.Sorted(maps.Keys(c.Versions)) {
		if c.Avoid != "" && sim.Leader == c.Avoid {
			sim.Leader = member
		}
	}
	if b := c.Backups; b != nil {
		s.Bucket, s.RetentionDays, s.Backups = b.Repository.Bucket, b.RetentionDays, before.Backups
		if _, isDone := before.Results[b.Request]; !isDone {
			name := fmt.Sprintf("%s-%d", now.UTC().Format("20060102-150405"), len(s.Backups)+1) // Several can fall in one second.
			s.Backups = append(s.Backups, k8s.Backup{Name: name, Version: version, TakenAt: now})
		}
		s.Results[b.Request] = ""
	}
	if c.Restore != nil {
		s.Results[c.Restore.Phase()] = ""
	}
	sim.Status, _ = json.Marshal(s) // Its fields always encode.
}

func simulateControllers(c k8s.Config) *k8s.Cluster {
	found := &k8s.Cluster{Nodes: map[string]k8s.NodeStatus{}, Addons: map[string]k8s.AddonStatus{}}
	for _, pool := range c.Pools {
		for name, n := range pool.Nodes {
			found.Nodes[name] = k8s.NodeStatus{IsReady: n.Address != "", IsDrained: n.IsLeaving}
		}
	}
	for _, a := range c.Addons {
		found.Addons[a.Name] = k8s.AddonStatus{IsReady: true}
	}
	return found
}
