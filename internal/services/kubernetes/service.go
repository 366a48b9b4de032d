package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

// Service is what the steps, the guards and the provisioner need of their node.
type Service struct {
	Store       persistence.Store
	Providers   *backend.Registry
	Clock       clock.Clock
	NewID       func(hcp.IDKind) string
	Submitter   func() resource.Submitter
	IsObserving func(context.Context) (bool, error)
}

// request makes one on behalf of a resource, which passes its tenant's policies and quota. Volumes outlive that resource.
func (s Service) request(from resource.Meta, r kind.Child) resource.Request {
	request := resource.Request{Org: from.Org, Project: from.Project, Owner: from.Owner, Kind: r.Kind, Verb: r.Verb, Target: r.Target}
	if r.Body != nil {
		request.Body, _ = json.Marshal(r.Body) // Strings and numbers always encode.
	}
	request.Call = hcp.Call{
		RequestID: hcp.RequestID(s.NewID(hcp.KindRequest)),
		Actor:     journal.System,
		Scope:     hcp.ScopeTenant,
		Action:    v1.Kind{Name: r.Kind}.Action(r.Verb),
		Parent:    &hcp.Parent{Resource: from.ID, Owned: r.Kind != volumes.KindVolume},
	}
	return request
}

// GuardCluster refuses a delete that could take no last backup after a restore of the store. It implements admission.Guard.
func (s Service) GuardCluster(ctx context.Context, r resource.Request, current, _ resource.Resource) error {
	if r.Verb != resource.Delete || r.Force || current.ObservedGeneration == 0 {
		return nil
	}
	view, err := servicevms.Look(ctx, s.Store, current.ID, s.Clock.Now())
	return cmp.Or(err, view.CheckDelete(ctx, s.Store))
}

// GuardPool refuses an update whose new nodes would lack capacity, addresses or quota. It implements admission.Guard.
func (s Service) GuardPool(ctx context.Context, r resource.Request, current, next resource.Resource) error {
	before, beforeErr := kind.Decode[PoolSpec, PoolStatus](current)
	p, err := kind.Decode[PoolSpec, PoolStatus](next)
	if err := cmp.Or(beforeErr, err); err != nil || r.Verb != resource.Update || p.Activity != "" {
		return err
	}
	roster := &p.Status.Private
	more := roster.Requested - len(roster.in(serving))
	if more == 0 && (roster.Flavor.ID != before.Status.Private.Flavor.ID || p.Spec.DiskGiB != before.Spec.DiskGiB) {
		more = min(p.Spec.MaxSurge, roster.Requested)
	}
	c, err := kind.Get[Spec, Status](ctx, s.Store, p.Project, KindCluster, p.Spec.Cluster)
	if err != nil || more <= 0 {
		return err
	}
	id := s.NewID(hcp.KindVM)
	sample := node{Name: nodeName(p.Name, id)}
	if sample.Template, err = templateOf(ctx, s.Store, &p, c); err != nil {
		return err
	}
	trial := s.request(p.Meta, kind.Child{Kind: kind.VM, Verb: resource.Create, Body: vmBody(p, sample)})
	trial.ID, trial.DryRun, trial.Ahead, trial.Call.Actor = id, true, more-1, r.Call.Actor
	_, err = s.Submitter().Submit(ctx, trial)
	return err
}

// GuardArchive extends a cluster's deletion protection to its archive. It implements admission.Guard.
func (s Service) GuardArchive(ctx context.Context, r resource.Request, current, _ resource.Resource) error {
	if r.Verb != resource.Delete {
		return nil
	}
	a, decodeErr := kind.Decode[ArchiveSpec, ArchiveStatus](current)
	view, err := servicevms.Look(ctx, s.Store, a.Spec.Cluster, s.Clock.Now())
	if err := cmp.Or(decodeErr, err); err != nil || view.Labels[archiveLabel] != a.ID {
		return err
	}
	c, err := kind.Get[Spec, Status](ctx, s.Store, a.Project, KindCluster, a.Spec.Cluster)
	if hcp.IsCode(err, hcp.CodeNotFound) { // An abandoned delete leaves the documents.
		return nil
	}
	if c.Spec.DeletionProtection {
		return hcp.Errorf(hcp.CodeConflict, "deletion_protected", "cluster %s has deletion protection enabled", c.Name).
			WithHint("disable its deletion_protection first")
	}
	return err
}
