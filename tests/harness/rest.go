package harness

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"sync"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness/history"
)

// AwaitRest waits until every job is final, every event is published, no
// hypervisor is at work and each is known to answer: while one is not, its VMs
// read as unknown. It returns what still moves, "" when nothing does.
func (p *ControlPlane) AwaitRest(bound time.Duration) string {
	why := Poll(bound, func() string {
		for what, query := range map[string]string{
			"jobs are not final":       "select count(*) from jobs where final = 0",
			"events are not published": "select count(*) from events where pos is null",
			"clusters do not answer":   "select count(*) from reachability where reachable = 0",
		} {
			n, err := p.number(query)
			if err != nil {
				return err.Error()
			}
			if n > 0 {
				return fmt.Sprintf("%d %s", n, what)
			}
		}
		for _, s := range p.Sims {
			status, err := s.Control.Status(p.Context())
			if err != nil {
				return err.Error()
			}
			if len(status.Running) > 0 {
				return fmt.Sprintf("%s runs %v", s.Cluster, status.Running)
			}
		}
		return ""
	})
	if why != "" {
		why += p.whyNot()
	}
	return why
}

// whyNot is what HCP itself says of the first jobs that do not end.
func (p *ControlPlane) whyNot() (said string) {
	rows, err := p.rows("select vm, id from jobs where final = 0 order by id limit 3")
	if err != nil {
		return ""
	}
	for _, row := range rows {
		var explanation json.RawMessage
		if err := p.anyNode().Ops.Get("/v1/ops/vms/" + row[0] + "/explain").Into(&explanation); err != nil {
			explanation = json.RawMessage(err.Error())
		}
		said += fmt.Sprintf("\n%s: %s", row[1], explanation)
	}
	return said
}

// Stored reads what there is, for history.Check. Call it at rest.
func (p *ControlPlane) Stored() (s history.Stored, err error) {
	node := p.anyNode()
	s.VMs = pages[v1.OpsVM](p.T, node.Ops, "/v1/ops/vms?deleted=true")
	s.Jobs = pages[v1.OpsJob](p.T, node.Ops, "/v1/ops/jobs")
	if s.Events, err = p.Events(); err != nil {
		return s, err
	}
	if s.Sims, err = p.machines(); err != nil {
		return s, err
	}
	for _, c := range []*Client{node.P, node.Q} {
		var v v1.QuotaVerify
		if err := c.Get("/quota/verify").Into(&v); err != nil {
			return s, err
		}
		for _, d := range v.Differences {
			s.QuotaDrift = append(s.QuotaDrift, fmt.Sprintf("%s %s %s: the counter has %d, the VMs add up to %d", d.Scope, d.ID, d.Resource, d.Counter, d.Derived))
		}
	}
	if s.CapacityDrift, err = p.capacityDrift(); err != nil {
		return s, err
	}
	s.Leaks, err = p.Leaks()
	return s, err
}

func (p *ControlPlane) anyNode() *Node {
	for _, n := range p.Nodes {
		if n.IsRunning() && n.Ready() == nil {
			return n
		}
	}
	p.T.Fatal("no node is ready")
	return nil
}

// Events reads the event log. The meter writes at any time, even at rest, so its events count only once they are published.
func (p *ControlPlane) Events() ([]history.Event, error) {
	rows, err := p.rows("select " + p.hexBody() + ", actor, seq, coalesce(pos, 0), project from events where pos is not null or type <> '" +
		string(hcp.EventUsageReported) + "' order by n")
	if err != nil {
		return nil, err
	}
	events := make([]history.Event, 0, len(rows))
	for _, r := range rows {
		seq, err := strconv.ParseInt(r[2], 10, 64)
		if err != nil {
			return nil, err
		}
		pos, err := strconv.ParseInt(r[3], 10, 64)
		if err != nil {
			return nil, err
		}
		var event struct{ ID hcp.EventID }
		body, err := decodeBody(r[0])
		if err == nil {
			err = json.Unmarshal(body, &event)
		}
		if err != nil {
			return nil, err
		}
		events = append(events, history.Event{ID: event.ID, Actor: r[1], Seq: seq, Pos: pos, Project: hcp.ProjectID(r[4])})
	}
	return events, nil
}

func (p *ControlPlane) machines() (sims []history.Sim, err error) {
	for _, s := range p.Sims {
		one := history.Sim{Name: s.Cluster}
		if one.Cluster, err = p.clusterID(s.Cluster); err != nil {
			return nil, err
		}
		list, err := s.Control.List(p.Context())
		if err != nil {
			return nil, err
		}
		for _, m := range list.Machines {
			one.Machines = append(one.Machines, history.Machine{ID: m.ID, Marker: hcp.VMID(m.Marker)})
		}
		counts, err := s.Control.Counts(p.Context())
		if err != nil {
			return nil, err
		}
		one.Clones, one.Deletes = counts.Ops["clone"].Effects-s.Forgotten, counts.Ops["delete"].Effects
		sims = append(sims, one)
	}
	if p.opt.Libvirt != nil {
		one, err := p.domains()
		if err != nil {
			return nil, err
		}
		sims = append(sims, one)
	}
	return sims, nil
}

// capacityDrift compares each cluster's counter with its claims, and the claims
// with the VMs that must have one.
func (p *ControlPlane) capacityDrift() (drift []string, err error) {
	for _, question := range []string{
		`select 'cluster ' || c.cluster || ' counts ' || c.claimed_vcpus || '/' || c.claimed_memory_mib || '/' || c.claimed_disk_gib ||
			', its claims add up to ' || coalesce(sum(k.vcpus), 0) || '/' || coalesce(sum(k.memory_mib), 0) || '/' || coalesce(sum(k.disk_gib), 0)
		from capacity c left join capacity_claims k on k.cluster = c.cluster
		group by c.cluster, c.claimed_vcpus, c.claimed_memory_mib, c.claimed_disk_gib
		having c.claimed_vcpus <> coalesce(sum(k.vcpus), 0) or c.claimed_memory_mib <> coalesce(sum(k.memory_mib), 0)
			or c.claimed_disk_gib <> coalesce(sum(k.disk_gib), 0)`,
		`select 'VM ' || v.id || ' (' || v.state || ') has ' || count(k.vm) || ' claims in cluster ' || v.cluster
		from vms v left join capacity_claims k on k.vm = v.id and k.cluster = v.cluster
		group by v.id, v.state, v.cluster, v.quota_class having count(k.vm) <> v.quota_class`,
	} {
		rows, err := p.rows(question)
		if err != nil {
			return nil, err
		}
		for _, r := range rows {
			drift = append(drift, r[0])
		}
	}
	return drift, nil
}

// WatchEpochs samples the fences of all clusters until ctx ends and then returns
// them. began is where the history counts from.
func (p *ControlPlane) WatchEpochs(ctx context.Context, began time.Time) (stop func() []history.Epoch) {
	ctx, cancel := context.WithCancel(ctx)
	var samples []history.Epoch
	var done sync.WaitGroup
	done.Go(func() {
		ticks := time.NewTicker(500 * time.Millisecond)
		defer ticks.Stop()
		for ctx.Err() == nil {
			at := time.Since(began)
			// A restarting database answers nothing; the next sample is compared all the same.
			rows, _ := p.rows("select id, epoch, seq, holder || '/' || holder_incarnation from clusters")
			for _, r := range rows {
				epoch, _ := strconv.ParseInt(r[1], 10, 64)
				seq, _ := strconv.ParseInt(r[2], 10, 64)
				samples = append(samples, history.Epoch{At: at, Cluster: r[0], Epoch: epoch, Seq: seq, Holder: r[3]})
			}
			select {
			case <-ticks.C:
			case <-ctx.Done():
			}
		}
	})
	return func() []history.Epoch { cancel(); done.Wait(); return samples }
}
