package proxmox

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	// bootKnownFor is how long Get reuses the boot time of a node for VMs that are not stopped.
	bootKnownFor = 10 * time.Second
	// bootJitter is how far two boot times may differ, through rounding and latency, for one boot.
	bootJitter = 30 * time.Second
	// goingDownFor is how long the API of a node may stay up after it has stopped its guests.
	goingDownFor = 15 * time.Minute
)

// boots caches the boot times of nodes.
type boots struct {
	mu     sync.Mutex
	byNode map[string]bootReading
}

type bootReading struct {
	boot   hcp.HostBoot
	readAt time.Time
}

// hostBoot returns the node's current boot, or the zero value if it cannot be read. The uptime comes
// from the node itself, because the one in the cluster's lists can be minutes old.
func (d *Driver) hostBoot(ctx context.Context, node string, maxAge time.Duration) hcp.HostBoot {
	d.boots.mu.Lock()
	last := d.boots.byNode[node]
	d.boots.mu.Unlock()
	if d.now().Sub(last.readAt).Abs() < maxAge {
		return last.boot
	}
	var status struct {
		Uptime word `json:"uptime"`
	}
	askedAt := d.now()
	if err := d.api.get(ctx, apiPath("nodes", node, "status"), nil, &status); err != nil || status.Uptime == "" {
		return hcp.HostBoot{}
	}
	// Counting from the request means that a slow response cannot look like a later boot.
	at := askedAt.Add(-time.Duration(status.Uptime.number()) * time.Second).Truncate(time.Second).UTC()
	if at.Sub(last.boot.At).Abs() > bootJitter {
		last.boot.At = at
	}
	d.boots.mu.Lock()
	defer d.boots.mu.Unlock()
	d.boots.byNode[node] = bootReading{boot: last.boot, readAt: askedAt}
	return last.boot
}

// stoppedByHost returns the VMIDs that the node has just shut down on its way down. Its service
// pve-guests does that with a stopall task as root, which starts one qmshutdown task for each VM.
// A bulk shutdown by root looks the same, but no new boot follows it.
func (d *Driver) stoppedByHost(ctx context.Context, node string) map[string]bool {
	query := url.Values{"source": {"all"}, "typefilter": {"stopall"}, "limit": {"1"}}
	found, _ := d.api.tasks(ctx, node, query)
	if len(found) == 0 {
		return nil
	}
	all := found[0]
	if all.user() != "root@pam" || !all.isRunning && d.now().Sub(time.Unix(all.endedAt, 0)) > goingDownFor {
		return nil
	}
	since, _ := d.api.tasks(ctx, node, url.Values{"source": {"all"}, "since": {strconv.FormatInt(all.startedAt(), 10)}, "limit": {"5000"}})
	stopped := map[string]bool{}
	for _, t := range slices.Backward(since) { // The last power task of each VM decides.
		switch t.kind {
		case "qmshutdown":
			stopped[t.id] = t.user() == all.user() && (all.isRunning || t.startedAt() <= all.endedAt)
		case "qmstart", "qmstop":
			delete(stopped, t.id)
		}
	}
	return stopped
}

// haResources returns the VMIDs that the HA manager controls.
func (d *Driver) haResources(ctx context.Context) (map[string]bool, error) {
	var list []struct {
		SID   string `json:"sid"`
		State string `json:"state"`
	}
	err := d.api.get(ctx, apiPath("cluster", "ha", "resources"), nil, &list)
	managed := map[string]bool{}
	for _, r := range list {
		managed[strings.TrimPrefix(r.SID, "vm:")] = r.State != "ignored"
	}
	if err != nil { // That list needs Sys.Audit on /, and a readable HA configuration.
		var vms []struct {
			VMID  word   `json:"vmid"`
			State string `json:"hastate"`
		}
		err = d.api.get(ctx, apiPath("cluster", "resources"), url.Values{"type": {"vm"}}, &vms)
		for _, r := range vms {
			managed[string(r.VMID)] = r.State != "" && r.State != "ignored"
		}
	}
	return managed, fail(err, opRead)
}

// sweepHosts adds what concerns HA and the nodes to a sweep, with a few requests for each node.
func (d *Driver) sweepHosts(ctx context.Context, seen []sighting) error {
	managed, err := d.haResources(ctx)
	if err != nil {
		return err
	}
	byNode := map[string][]*sighting{}
	for i := range seen {
		byNode[seen[i].Ref.Host] = append(byNode[seen[i].Ref.Host], &seen[i])
	}
	nodes := slices.Collect(maps.Keys(byNode))
	side(len(nodes), func(i int) {
		var stopped map[string]bool
		if slices.ContainsFunc(byNode[nodes[i]], func(s *sighting) bool { return s.VM != "" && s.Power == hcp.PowerStopped }) {
			stopped = d.stoppedByHost(ctx, nodes[i])
		}
		boot := d.hostBoot(ctx, nodes[i], 0)
		for _, s := range byNode[nodes[i]] {
			s.HAManaged, s.HostBoot, s.StoppedByHost = managed[s.Ref.ID], boot, s.Power == hcp.PowerStopped && stopped[s.Ref.ID]
		}
	})
	return d.sweepHAErrors(ctx, seen)
}
