package node

import (
	"context"
	"encoding/json"
	"math"
	"time"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/persistence"
)

// scanLimit bounds how many due jobs one scan wakes; the next scan takes more.
const (
	scanLimit = 1000
	scanPage  = 500
)

// scan activates the owners of due jobs and lets idle actors go, at start and at
// every interval. Reads never activate anything; this does.
func (n *Node) scan() {
	defer close(n.scanDone)
	ticks, stop := n.deps.Clock.NewTicker(n.deps.Scan)
	defer stop()
	purge, stepped := 0, time.Duration(0)
	if clock.IsTracked(n.deps.Clock) {
		stepped = -1 // The clock may have stepped while hcpd was not running.
	}
	for {
		changed := n.deps.Members.Changed() // taken before: a change in between is not missed
		n.yield(n.ownerChecks.isDue(changed))
		n.govern()
		if now, total := clock.Read(n.deps.Clock); total == stepped {
			n.wakeDue(now, scanLimit)
		} else if n.wakeDue(time.UnixMicro(math.MaxInt64), math.MaxInt) { // Each job adjusts and stores its times.
			stepped = total
		}
		n.tend()
		n.lapse()
		n.rebuildEdges()
		n.vms.Sweep()
		n.resources.Sweep()
		if purge++; purge%purgeEvery == 0 {
			n.purge()
		}
		if purge%purgeEvery == 1 { // also at startup
			n.cascadeDeletes()
		}
		select {
		case <-ticks:
		case <-changed:
		case <-n.rescan:
		case <-n.stopScan:
			return
		}
	}
}

// govern calls back provider actors that have left: after trouble in the store,
// or a panic. Nobody else would before the cluster's next job.
func (n *Node) govern() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	all, err := n.deps.Store.ListClusters(ctx)
	faultlog.Warn(n.deps.Log, err, "failed to read clusters")
	if err != nil {
		return
	}
	if overrides, ok := n.deps.Members.(cluster.Overrides); ok {
		overrides.SetOverrides(all)
	}
	for _, c := range all {
		if !n.Owns(c.Cluster.ID) {
			continue
		}
		err := n.clusters.Tell(string(c.Cluster.ID), provider.Activate{})
		faultlog.Warn(n.deps.Log, err, "failed to take ownership of a cluster", "cluster", c.Cluster.ID)
	}
}

// purgeEvery is how many scans pass between two purges of what is kept for a time only.
const purgeEvery = 60

// keysKept is how long idempotency keys are kept by default.
const keysKept = 24 * time.Hour

// membersKept is how long a node that is gone shows: until somebody has surely
// seen it, and far beyond any lease.
const membersKept = 24 * time.Hour

// wakeDue wakes up to limit jobs that are due by then, and reports whether it could read them.
func (n *Node) wakeDue(by time.Time, limit int) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	after := persistence.DueJob{}
	for woken := 0; woken < limit; {
		due, err := n.deps.Store.DueJobs(ctx, by, after, scanPage)
		faultlog.Warn(n.deps.Log, err, "failed to read due jobs")
		if err != nil {
			return false
		}
		for _, d := range due {
			if after = d; !n.Owns(d.Cluster) {
				continue // however many of them come first
			}
			woken++
			err := n.registryOf(d.VM).Tell(string(d.VM), engine.Wake{Job: d.Job})
			faultlog.Warn(n.deps.Log, err, "failed to resume a due job", "vm", d.VM, "cluster", d.Cluster, "job_id", d.Job)
		}
		if len(due) < scanPage {
			break
		}
	}
	return true
}

func (n *Node) purge() {
	if nodes := n.deps.Members.Nodes(); len(nodes) == 0 || nodes[0] != n.deps.Members.Self().Name {
		return // one node purges for all
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if _, err := n.deps.Store.PurgeKeys(ctx, clock.Lagging(n.deps.Clock, keysKept)); err != nil {
		n.deps.Log.Warn("failed to purge expired idempotency records", "err", err)
	}
	if n.deps.Keep > 0 {
		before := clock.Lagging(n.deps.Clock, n.deps.Keep).Add(-n.deps.Keep)
		if _, err := n.deps.Store.PurgeJobs(ctx, before); err != nil {
			n.deps.Log.Warn("failed to purge old jobs", "err", err)
		}
		if err := n.purgeBulks(ctx, before); err != nil {
			n.deps.Log.Warn("failed to purge old bulk operations", "err", err)
		}
		if err := n.purgeEvents(ctx, before); err != nil {
			n.deps.Log.Warn("failed to purge old events", "err", err)
		}
	}
	if _, err := n.deps.Store.PurgeMembers(ctx, membersKept); err != nil {
		n.deps.Log.Warn("failed to purge records of departed nodes", "err", err)
	}
}

func (n *Node) purgeEvents(ctx context.Context, before time.Time) (err error) {
	if n.deps.OldestUnread != nil {
		before, err = n.deps.OldestUnread(ctx, n.deps.Store, before)
	}
	if err == nil {
		_, err = n.deps.Store.PurgeEvents(ctx, before)
	}
	return err
}

// purgeBulks drops what no job is left of.
func (n *Node) purgeBulks(ctx context.Context, before time.Time) error {
	records, err := n.deps.Store.ListRecords(ctx, persistence.RecordBulk, "")
	if err != nil {
		return err
	}
	var old []persistence.RecordChange
	for _, r := range records {
		var b hcp.Bulk
		if err := json.Unmarshal(r.Body, &b); err != nil {
			return err
		}
		if b.CreatedAt.Before(before) {
			old = append(old, persistence.RecordChange{Record: persistence.Record{Kind: r.Kind, ID: r.ID, Name: r.Name, Version: r.Version}, Delete: true})
		}
	}
	if len(old) == 0 {
		return nil
	}
	return n.deps.Store.Commit(ctx, persistence.Commit{Records: old})
}
