package kind

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Env is what Definition.Prepare reads and reserves through. The commit checks each reservation again, and the
// request starts over if another one was faster.
type Env struct {
	Store     persistence.Store
	Sealer    persistence.Sealer
	Now       time.Time
	RacesLost int // how often the request has started over
	Request   resource.Request

	next *resource.Resource
}

// Sets reports whether the request has a field, even if its value is the stored one.
func (e Env) Sets(field string) bool {
	var given map[string]json.RawMessage
	_ = json.Unmarshal(e.Request.Body, &given) // Resolve has decoded it.
	return given[field] != nil
}

// Claim reserves a range, unless it returns the ID of the resource that prevents it.
func (e Env) Claim(ctx context.Context, c resource.Claim) (holder string, err error) {
	claims, err := persistence.ClaimsOf(e.Store)
	if err != nil {
		return "", err
	}
	e.next.Claims = append(e.next.Claims, c)
	return claims.ClaimHolder(ctx, c, e.next.ID)
}

// Share reserves a range together with the resources that have the same Sharer, and returns the ID of one of them, if any.
func (e Env) Share(ctx context.Context, c resource.Claim) (other string, err error) {
	claims, err := persistence.ClaimsOf(e.Store)
	if err != nil {
		return "", err
	}
	e.next.Claims = append(e.next.Claims, c)
	c.Sharer = ""
	return claims.ClaimHolder(ctx, c, e.next.ID)
}

// HoldAddress reserves an IP address until the resource is deleted.
func (e Env) HoldAddress(network hcp.NetworkID, ip string) {
	e.next.Addresses = append(slices.Clip(e.next.Addresses), resource.Address{Network: network, IP: ip})
}

// Connect adds an edge for which the spec has no reference field.
func (e Env) Connect(typ hcp.EdgeType, target string) {
	e.next.Edges = append(e.next.Edges, resource.Edge{Type: typ, Target: target})
}

// ConnectUntilCreated adds an edge that lasts while the resource's create runs.
func (e Env) ConnectUntilCreated(target string) {
	e.next.Edges = append(e.next.Edges, resource.Edge{Type: hcp.EdgeConnectedTo, Target: target, Temporary: true})
}

// Inherit gives the resource the labels and the description of its source, unless the request has its own.
func (e Env) Inherit(labels map[string]string, description string) {
	if len(e.next.Labels) == 0 {
		e.next.Labels = labels
	}
	if e.next.Description == "" {
		e.next.Description = description
	}
}

// Count sets an amount of Definition.Usage that the spec does not determine.
func (e Env) Count(name hcp.Resource, n int64) { e.next.Usage[name] = n }

// TakeDisk reserves disk capacity of a cluster until the resource is deleted.
func (e Env) TakeDisk(cluster hcp.ClusterID, gib int64) {
	e.next.Disk = resource.Disk{Cluster: cluster, GiB: gib}
}

// Prepare completes the result of Resolve with what depends on other resources.
func (k Kind) Prepare(ctx context.Context, env Env, current, next resource.Resource) (resource.Resource, error) {
	if k.prepare == nil {
		return next, nil
	}
	next.Claims, env.next = nil, &next
	err := k.prepare(ctx, env, current.Spec)
	return next, err
}

func (d Definition[S, T]) prepare(ctx context.Context, env Env, storedSpec json.RawMessage) error {
	o, err := Decode[S, T](*env.next)
	if err == nil && storedSpec != nil {
		err = json.Unmarshal(storedSpec, &o.Stored)
	}
	if err == nil {
		err = d.Prepare(ctx, &o, env)
	}
	if err == nil {
		env.next.Warnings = append(env.next.Warnings, o.warnings...)
		env.next.Status, err = json.Marshal(o.Status)
	}
	return err
}

// WarnOfDelete returns the warnings for a request to delete a resource.
func (k Kind) WarnOfDelete(ctx context.Context, r resource.Resource, store persistence.Store) ([]string, error) {
	return k.warnOfDelete(ctx, r, store)
}

func (d Definition[S, T]) warnOfDelete(ctx context.Context, r resource.Resource, store persistence.Store) ([]string, error) {
	if d.WarnOfDelete == nil {
		return nil, nil
	}
	o, err := Decode[S, T](r)
	if err == nil {
		err = d.WarnOfDelete(ctx, &o, store)
	}
	return o.warnings, err
}

// Synced returns the steps of a job that only brings the providers in line with the store; see resource.Syncer.
// The same steps serve a create, an update and a delete.
func Synced[S, T any](verb string) []Step[S, T] {
	sync := func(ctx context.Context, o *Object[S, T]) error { return o.Job.Syncer.Sync(ctx, o.ID) }
	apply := func(ctx context.Context, o *Object[S, T]) (err error) {
		o.Job.Note, err = resource.SyncAndConfirm(ctx, o.Job.Syncer, o.ID)
		return err
	}
	if verb == resource.Create {
		return []Step[S, T]{{Name: syncStep, Do: apply, Undo: sync}}
	}
	return []Step[S, T]{{Name: syncStep, Do: apply}}
}

const syncStep = "sync"

// IsWanted reports whether a resource with Synced steps should exist at the providers. It should not once its delete
// was accepted, or its create is being rolled back.
func IsWanted(st persistence.ResourceState) bool {
	r := st.Resource
	switch r.State {
	case hcp.ResourceCreating:
		return st.Turn.Step != hcp.UndoOf(syncStep)
	case hcp.ResourceError:
		return r.HasFailedUpdate()
	}
	return r.AcceptsReferences()
}
