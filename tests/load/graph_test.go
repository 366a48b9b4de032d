package load

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/edgeindex"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// segment is 100 resources: a network, 40 VMs on it with a volume each, and 19 SSH keys. It has the IDs of some of them.
type segment struct{ network, vm, volume, key string }

// graphQueries compares the same queries in a project of 1,000 resources and one of 100,000. It alternates between
// two nodes, so that a change in the machine's speed affects both alike.
func graphQueries(b *bench) {
	worlds := []*world{start(b), start(b)}
	segments := [][]segment{b.fillSegments(worlds[0], 10), b.fillSegments(worlds[1], 1000)}
	callers := []*caller{newCaller(worlds[0]), newCaller(worlds[1])}
	b.say("%-36s %5s %13s %15s %6s", "query", "nodes", "p50 at 1,000", "p50 at 100,000", "ratio")
	for _, q := range []struct {
		name  string
		nodes int
		query func(segment) string
	}{
		{"the first 100 VMs of the project", 101, func(segment) string { return "kind=vm&page_size=100" }},
		{"the disks of a VM", 2, func(s segment) string { return "kind=volume&from=" + s.vm }},
		{"the VM of a disk", 2, func(s segment) string { return "kind=vm&from=" + s.volume }},
		{"everything on a network, depth 2", 81, func(s segment) string { return "depth=2&type=connected_to&type=attached_to&from=" + s.network }},
		{"the neighbors of an SSH key", 2, func(s segment) string { return "from=" + s.key }},
		{"the permissions in the project", 0, func(segment) string { return "type=has_permission" }},
	} {
		var took [2][]time.Duration
		var g v1.Graph
		for i := range 1000 {
			size := i % 2
			began := now()
			body, err := callers[size].read("/graph?" + q.query(segments[size][i*37/2%len(segments[size])]))
			took[size] = append(took[size], now().Sub(began))
			if err != nil || json.Unmarshal(body, &g) != nil || len(g.Nodes) < 2 || q.nodes > 0 && len(g.Nodes) != q.nodes {
				b.Fatalf("%s: want %d nodes, got %.300s: %v", q.name, q.nodes, body, err)
			}
		}
		ratio := float64(quantile(took[1], .5)) / float64(quantile(took[0], .5))
		b.say("%-36s %5d %13s %15s %5.2fx", q.name, len(g.Nodes), ms(took[0], .5), ms(took[1], .5), ratio)
	}
}

// fillSegments writes to the store of a stopped node. The VMs are on no registered cluster, so nothing else reads them.
func (b *bench) fillSegments(w *world, n int) (segments []segment) {
	stop(b, w.hcpd)
	defer w.serve(b)
	check := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	store, err := sqlite.Open(b.Context(), sqlite.Config{Path: filepath.Join(w.dir, "data", "hcp.db"), Now: now, NoSync: true})
	check(err)
	defer func() { check(store.Close()) }()
	check(edgeindex.Rebuild(b.Context(), store, 1))
	record, err := store.GetRecord(b.Context(), persistence.RecordProject, w.Project)
	check(err)
	ids, project := ident.Random(), hcp.ProjectID(record.ID)
	for range n {
		s := segment{network: ids.New(hcp.KindNetwork)}
		commits := []persistence.Commit{{Records: []persistence.RecordChange{{Record: persistence.Record{Kind: persistence.RecordNetwork, ID: s.network,
			Body: fmt.Appendf(nil, `{"id":%q,"name":"net"}`, s.network)}}}}}
		for range 40 {
			s.vm, s.volume = ids.New(hcp.KindVM), ids.New(hcp.KindVolume)
			commits = append(commits, persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: s.vm},
				VM: &hcp.VM{ID: hcp.VMID(s.vm), Name: "vm-" + s.vm[3:], Project: project, Lifecycle: hcp.LifecycleActive, Power: hcp.PowerStopped,
					CreatedAt: now(), NICs: []hcp.NIC{{Network: hcp.NetworkID(s.network)}},
					Volumes: []hcp.Volume{{ID: hcp.VolumeID(s.volume), Name: "data", SizeGiB: 1, State: hcp.VolumeAttached}}}})
		}
		for range 19 {
			s.key = ids.New(hcp.IDKindOf("ssh-key"))
			commits = append(commits, persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorResource, ID: s.key},
				Resource: &resource.Resource{Meta: resource.Meta{ID: s.key, Kind: "ssh-key", Name: "key-" + s.key, Project: project,
					State: hcp.ResourceActive, CreatedAt: now()}}})
		}
		done := make(chan error, len(commits))
		for _, c := range commits {
			store.Submit(c, func(err error) { done <- err })
		}
		for range commits {
			check(<-done)
		}
		segments = append(segments, s)
	}
	return segments
}
