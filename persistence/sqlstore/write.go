package sqlstore

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// write makes an accepted commit rows. Nothing here is refused any more: an error
// is trouble of the engine, and rolls the transaction back.
func (g *Group) write(ctx context.Context, p *Prepared, pl *plan) error {
	for _, step := range []func(context.Context, *Prepared, *plan) error{
		g.writeHead, g.writeLabels, g.writeVMEdges, g.writeJobs, g.writeEvents, g.writeBooks, g.writeGroups, g.writeAddresses, g.writeKey, g.writeKeyRefusal,
		g.writeAudit, g.writeOpen, g.writeHits, g.writeRecords, g.writeSecrets, g.dropObserved, g.rebuildEdges, g.writeUsage,
		g.purgeUsage, g.writeGPUs, g.writeDeliveries, g.writeVolumeLocations, g.writeHeldClaims,
	} {
		if err := step(ctx, p, pl); err != nil {
			return err
		}
	}
	return nil
}

func (g *Group) writeHead(ctx context.Context, p *Prepared, pl *plan) error {
	epoch, seq := p.Epoch, p.Seq+1
	if p.Claim || p.Inserts() {
		epoch++
	}
	eventSeq := pl.head.eventSeq + int64(len(p.events))
	switch {
	case p.Actor.Kind == persistence.ActorNone:
		return nil
	case p.Actor.Kind == persistence.ActorCluster:
		return g.writeCluster(ctx, p, epoch, seq, eventSeq)
	case p.Actor.Kind == persistence.ActorResource:
		return g.writeResource(ctx, p, pl, epoch, seq, eventSeq)
	}
	turn := pl.head.turn
	if p.Turn != nil {
		turn = *p.Turn
	}
	if p.VM == nil {
		return g.put(ctx, errLostRow, `update vms set epoch = $1, seq = $2, event_seq = $3, turn_job = $4, turn_step = $5, turn_attempt = $6 where id = $7`,
			epoch, seq, eventSeq, turn.Job, turn.Step, turn.Attempt, p.Actor.ID)
	}
	return g.writeVM(ctx, p, pl, &head{epoch: epoch, seq: seq, eventSeq: eventSeq, turn: turn})
}

func (g *Group) writeCluster(ctx context.Context, p *Prepared, epoch, seq, eventSeq int64) error {
	c := &p.cluster
	if p.Inserts() {
		return g.put(ctx, errLostRow, `insert into clusters (id, name, epoch, seq, event_seq, deleted, holder, holder_incarnation, body)
			values ($1, $2, $3, $4, $5, $6, $7, $8, $9)`,
			c.ID, c.Name, epoch, seq, eventSeq, flag(c.Deleted), p.Holder.Node, p.Holder.Incarnation, p.clBody)
	}
	if p.Claim || p.Release {
		if err := g.put(ctx, errLostRow, `update clusters set holder = $1, holder_incarnation = $2 where id = $3`,
			p.Holder.Node, p.Holder.Incarnation, p.Actor.ID); err != nil {
			return err
		}
	}
	if p.Cluster == nil {
		return g.put(ctx, errLostRow, `update clusters set epoch = $1, seq = $2, event_seq = $3 where id = $4`, epoch, seq, eventSeq, p.Actor.ID)
	}
	return g.put(ctx, errLostRow, `update clusters set epoch = $1, seq = $2, event_seq = $3, name = $4, deleted = $5, body = $6 where id = $7`,
		epoch, seq, eventSeq, c.Name, flag(c.Deleted), p.clBody, c.ID)
}

// writeLabels keeps the indexed rows in step with the VM.
func (g *Group) writeLabels(ctx context.Context, p *Prepared, pl *plan) error {
	if p.VM == nil {
		return nil
	}
	v, h := &p.vm, &pl.head
	if h.found && h.labels == labelsText(v.Labels) && h.gone == isGone(v) {
		return nil
	}
	return g.replaceLabels(ctx, string(v.ID), v.Project, v.Labels, h.found, isGone(v), v.CreatedAt)
}

func (g *Group) replaceLabels(ctx context.Context, id string, project hcp.ProjectID, labels map[string]string, existed, gone bool, created time.Time) error {
	if existed {
		if err := g.put(ctx, nil, `delete from vm_labels where vm = $1`, id); err != nil {
			return err
		}
	}
	for k, value := range labels {
		if err := g.insert(ctx, "", nil, `insert into vm_labels (vm, label, value, project, gone, created_at) values ($1, $2, $3, $4, $5, $6)`,
			id, k, value, project, flag(gone), micros(created)); err != nil {
			return err
		}
	}
	return nil
}

func (g *Group) writeJobs(ctx context.Context, p *Prepared, _ *plan) error {
	for i := range p.jobs {
		if err := g.writeJob(ctx, &p.jobs[i], p.Inserts()); err != nil {
			return err
		}
	}
	return nil
}

// writeJob first tries the cheap update of a live job, where it can ask how that
// went. A live job whose commit
// says nothing of its wake-up keeps the one it has; a new one is due at once, so
// that nothing accepted can be forgotten.
func (g *Group) writeJob(ctx context.Context, j *jobRow, isNew bool) error {
	if !isNew && !j.State.Final() && g.pipe == nil {
		var wake any
		if j.hasWake {
			wake = j.wake
		}
		n, err := g.q.Exec(ctx, `update jobs set state = $1, wake_at = coalesce($2, wake_at), body = $3, cluster = $4
			where id = $5 and vm = $6 and queue = $7 and final = 0`,
			j.State, wake, j.body, j.Cluster, j.ID, j.VM, j.Queue)
		if err != nil || n == 1 {
			return err
		}
	}
	upsert := upsertJob
	if !isNew && !j.State.Final() && !j.hasWake {
		upsert = upsertLiveJob
	}
	return g.insert(ctx, string(j.ID), errForeignJob, upsert,
		j.ID, j.VM, j.Cluster, j.Org, j.Project, j.Kind, j.State, flag(j.State.Final()), j.Queue, j.wakeOf(j.CreatedAt), micros(j.CreatedAt),
		micros(j.FinishedAt), j.body)
}

var errForeignJob = malformed("a job of another VM has this ID")

const (
	upsertJob     = insertJob + `excluded.wake_at where jobs.vm = excluded.vm`
	upsertLiveJob = insertJob + `case when jobs.final = 0 and jobs.queue = excluded.queue then jobs.wake_at else excluded.wake_at end where jobs.vm = excluded.vm`
	insertJob     = `insert into jobs (id, vm, cluster, org, project, kind, state, final, queue, wake_at, created_at, finished_at, body)
		values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13)
		on conflict (id) do update set cluster = excluded.cluster, state = excluded.state, final = excluded.final, queue = excluded.queue,
		finished_at = excluded.finished_at, body = excluded.body, wake_at = `
)

func (g *Group) writeEvents(ctx context.Context, p *Prepared, pl *plan) error {
	seq := pl.head.eventSeq
	for i := range p.events {
		e, n := &p.events[i], g.eventRow()
		if seq++; p.Actor.Kind == persistence.ActorNone {
			seq = n
		}
		if err := g.insert(ctx, "", nil, `insert into events (n, actor, seq, pos, type, time, project, vm, body) values ($1, $2, $3, $4, $5, $6, $7, $8, $9)`,
			n, p.Actor.ID, seq, g.nextPosition(), e.kind, e.time, e.project, e.vm, e.body); err != nil {
			return err
		}
	}
	return nil
}

func (g *Group) writeBooks(ctx context.Context, p *Prepared, pl *plan) error {
	if pl.draft == nil {
		return nil
	}
	return g.writeDraft(ctx, p.encoding, pl.draft)
}

func (g *Group) writeKey(ctx context.Context, p *Prepared, _ *plan) error {
	if p.Key == nil {
		return nil
	}
	k := p.Key
	err := g.insert(ctx, "", nil, `insert into idempotency (principal, project, method, path, key, fingerprint, status, vm, job, created_at, expires_at, body)
		values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12)`,
		k.Principal, k.Project, k.Method, k.Path, k.Key, k.Fingerprint, k.Status, k.VM, k.Job, micros(k.CreatedAt), micros(k.ExpiresAt), k.Body)
	return err
}

func (g *Group) writeAudit(ctx context.Context, p *Prepared, _ *plan) error {
	for i := range p.audit {
		a := &p.audit[i]
		if err := g.insert(ctx, "", nil, `insert into audit (time, id, kind, actor, action, project, request_id, body) values ($1, $2, $3, $4, $5, $6, $7, $8)`,
			a.time, a.id, a.kind, a.actor, a.action, a.project, a.requestID, a.stored); err != nil {
			return err
		}
		g.appended = append(g.appended, a)
	}
	return nil
}

func (g *Group) writeSecrets(ctx context.Context, p *Prepared, _ *plan) error {
	for _, s := range p.Secrets {
		var err error
		if s.Sealed == nil {
			err = g.put(ctx, nil, `delete from secrets where name = $1`, s.Name)
		} else {
			err = g.put(ctx, nil, `insert into secrets (name, sealed) values ($1, $2) on conflict (name) do update set sealed = excluded.sealed`, s.Name, []byte(s.Sealed))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (g *Group) dropObserved(ctx context.Context, p *Prepared, _ *plan) error {
	for _, vm := range p.DropObserved {
		if err := g.put(ctx, nil, `delete from observed where vm = $1`, vm); err != nil {
			return err
		}
		if p.VM != nil && vm == p.vm.ID {
			continue // judged with this turn already
		}
		row, err := readState(ctx, g.q, vm)
		if row != nil {
			err = g.refreshState(ctx, row, nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
