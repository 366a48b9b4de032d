package sqlstore

import (
	"context"
	"maps"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	headOfResource    = `select epoch, seq, event_seq, turn_job, turn_step, turn_attempt, body from resources where id = $1`
	resourceNameTaken = `select 1 from resources where ` + hasName + ` limit 1`
	resourceExists    = `select 1 from resources where id = $1 and state <> 'deleting'`
	parentIsAtStep    = `select 1 from resources where id = $1 and turn_job = $2 and turn_step = $3`
	// A release without the table resources would delete their projects and omit them from backups.
	// It starts on a newer schema only while this row names its own; see migrations.Serves.
	// That schema is 18 on SQLite and 21 on PostgreSQL.
	firstReleaseAdmission  = `meta where name = 'former_schema' and value in ('18', '21')`
	lockOutEarlierReleases = `delete from ` + firstReleaseAdmission
)

func (p *Prepared) checkResourceShape() error {
	if p.Resource == nil || p.Resource.ID != p.Actor.ID || p.Actor.ID == "" || p.VM != nil || p.Cluster != nil {
		return malformed("a resource commit must contain its own row and no other")
	}
	return nil
}

func (g *Group) readResourceHead(ctx context.Context, id string, h *head) error {
	var body []byte
	if err := g.q.QueryRow(ctx, headOfResource, id).Scan(&h.epoch, &h.seq, &h.eventSeq, (*string)(&h.turn.Job), &h.turn.Step, &h.turn.Attempt, &body); err != nil {
		return err
	}
	h.resource = &resource.Resource{}
	if err := parse(body, h.resource); err != nil {
		return damaged("resource", err)
	}
	return nil
}

func (g *Group) checkResourceName(ctx context.Context, p *Prepared, pl *plan) (*persistence.Refusal, error) {
	r, old := p.Resource, pl.head.resource
	if r == nil || old != nil && old.Name == r.Name {
		return nil, nil
	}
	query, args, scope := resourceNameTaken, []any{r.Project, r.Kind, r.Name}, "the project"
	if r.NameScope != "" {
		query, args, scope = `select 1 from resources where `+hasNameInScope, append(args, r.NameScope), r.NameScope
	}
	if taken, err := g.exists(ctx, query, args...); taken || err != nil {
		return nameTaken("a resource of this kind with this name already exists in " + scope), err
	}
	return nil, nil
}

// checkNoChildren keeps the row of a resource while it owns others. Only an abandoned delete gets this far with children.
func (g *Group) checkNoChildren(ctx context.Context, p *Prepared, _ *plan) (*persistence.Refusal, error) {
	if p.Resource == nil || p.Resource.State != hcp.ResourceDeleted {
		return nil, nil
	}
	var child string
	switch err := g.q.QueryRow(ctx, `select source from edges where target = $1 and owned = 1 limit 1`, p.Actor.ID).Scan(&child); err {
	case ErrNoRows:
		return nil, nil
	case nil:
		return &persistence.Refusal{Kind: persistence.RefusedReference, Err: hcp.Errorf(hcp.CodeConflict, "in_use", "the resource still owns %s", child).
			WithHint("abandon the child's delete job first, or remove what prevents it and delete the resource again")}, nil
	default:
		return nil, err
	}
}

// checkParent refuses a child whose parent has moved on, so that a delayed request cannot outlive the parent's rollback.
func (g *Group) checkParent(ctx context.Context, p *Prepared, _ *plan) (*persistence.Refusal, error) {
	if p.Parent == nil || p.Parent.Resource == "" || p.Parent.IsWorker() {
		return nil, nil
	}
	if is, err := g.exists(ctx, parentIsAtStep, p.Parent.Resource, p.Parent.ID, p.Parent.Step); is || err != nil {
		return nil, err
	}
	return &persistence.Refusal{Kind: persistence.RefusedReference,
		Err: hcp.Errorf(hcp.CodeConflict, "parent_moved_on", "the job that submitted this request no longer needs it")}, nil
}

func (g *Group) writeResource(ctx context.Context, p *Prepared, pl *plan, epoch, seq, eventSeq int64) error {
	r, old := p.Resource, pl.head.resource
	if old == nil {
		old = &resource.Resource{}
	}
	turn := pl.head.turn
	if p.Turn != nil {
		turn = *p.Turn
	}
	labels, edges, claims := r.Labels, r.Edges, r.Claims
	var err error
	switch {
	case r.State == hcp.ResourceDeleted:
		labels, edges, claims = nil, nil, nil
		err = g.put(ctx, errLostRow, `delete from resources where id = $1`, r.ID)
	case p.Inserts():
		if err := g.put(ctx, nil, lockOutEarlierReleases); err != nil {
			return err
		}
		err = g.put(ctx, errLostRow, insertRow("resources",
			"id, epoch, seq, event_seq, kind, project, owner, name, state, turn_job, turn_step, turn_attempt, created_at, body, record_only, "+
				"name_scope"),
			r.ID, epoch, seq, eventSeq, r.Kind, r.Project, r.Owner, r.Name, r.State, turn.Job, turn.Step, turn.Attempt, micros(r.CreatedAt), p.resourceBody,
			flag(r.RecordOnly), r.NameScope)
	default:
		err = g.put(ctx, errLostRow, `update resources set epoch = $1, seq = $2, event_seq = $3, name = $4, state = $5,
			turn_job = $6, turn_step = $7, turn_attempt = $8, body = $9, name_scope = $10 where id = $11`,
			epoch, seq, eventSeq, r.Name, r.State, turn.Job, turn.Step, turn.Attempt, p.resourceBody, r.NameScope, r.ID)
	}
	if err != nil {
		return err
	}
	if !maps.Equal(old.Labels, labels) {
		if err := g.replaceLabels(ctx, r.ID, r.Project, labels, pl.head.found, false, r.CreatedAt); err != nil {
			return err
		}
	}
	if err := g.releaseVLAN(ctx, r.ID, r.State); err != nil {
		return err
	}
	if err := g.replaceClaims(ctx, r.ID, old.Claims, claims); err != nil {
		return err
	}
	return g.replaceEdges(ctx, r.ID, r.Project, old.Edges, edges)
}

const lastEventOfActor = `select coalesce(max(seq), 0) from events where actor = $1`
