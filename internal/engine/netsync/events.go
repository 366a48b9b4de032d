package netsync

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/dnszones"
	"github.com/lotuscloud/hcp/internal/services/networking"
)

// change is what a batch of events says about one VM or resource.
type change struct {
	id      string
	project hcp.ProjectID
	labels  map[string]string
	// isEdited is set if a VM may have lost labels.
	isEdited bool
	// isUnfinished is set if a job ended early, and may not have synced all that it affects.
	isUnfinished bool
	// isAbandoned is set if a resource may be gone without a sync, so that nothing says what it was part of.
	isAbandoned bool
	rechecks    int
}

// readEvents queues the objects that the next batch of events may have changed.
func (f *follower) readEvents(ctx context.Context) error {
	events, err := f.tail.After(ctx, f.pos)
	if hcp.IsCode(err, hcp.CodeCursorExpired) || err == nil && len(events) == 0 {
		f.reset() // The next term's scan replaces the events that were purged.
		return nil
	} else if err != nil {
		return err
	}
	changes := map[string]*change{}
	for i := range events {
		f.note(&events[i], changes)
	}
	related := f.relations(nil)
	for _, c := range changes {
		ids, err := related.objects(ctx, *c)
		if hcp.IsCode(err, hcp.CodeUnavailable) || ctx.Err() != nil {
			return err
		} else if err != nil { // A row that cannot be decoded must not stop the other events.
			f.log.Warn("failed to find the objects that an event affects", "id", c.id, "err", err)
		}
		for _, id := range ids {
			f.enqueue(id, c.project, c.rechecks)
		}
	}
	f.pos = events[len(events)-1].Pos
	return nil
}

// note adds an event to the changes. It reads nothing, so events of projects that do not use the service cost nothing.
func (f *follower) note(e *hcp.Event, changes map[string]*change) {
	if e.Type == hcp.EventUsageReported || e.VM != "" && f.hasScanned && !f.projects[e.Project.Tenant()] {
		return
	}
	subject, err := hcp.ParseLRN(e.Subject)
	rank := rankOf(f.sources, subject.ID)
	if err != nil || rank < 0 || subject.Project == "" {
		return
	}
	from := f.sources[rank]
	if from.service == f.service && from.kind != kindVM {
		f.projects[subject.Project.Tenant()] = true
	}
	if f.hasScanned && !f.projects[subject.Project.Tenant()] {
		return
	}
	f.excuse(subject.ID)
	if isLeftToJob(e) {
		return
	}
	c := changes[subject.ID]
	if c == nil {
		c = &change{id: subject.ID, project: subject.Project}
		changes[c.id] = c
	}
	if c.labels = nil; e.Data.Labels != nil {
		c.labels = *e.Data.Labels
	}
	if f.service == backend.DNS && e.Type == hcp.EventVMStarted {
		c.rechecks = guestRechecks
	} else if f.service == backend.DNS && from.kind == dnszones.KindRecord { // Its VM may still be booting.
		c.rechecks, c.isUnfinished = guestRechecks, true
	}
	switch e.Type {
	case hcp.EventResourceUpdated:
		c.isEdited = c.isEdited || e.Data.Reason == ""
	case hcp.EventJobFailed, hcp.EventJobCancelled, hcp.EventJobAttention, hcp.EventJobAbandoned:
		c.isUnfinished = true
		c.isAbandoned = c.isAbandoned || e.Data.JobKind.Word() == resource.Delete
	}
}

// isLeftToJob reports whether a job is still running, and has an event to come. The start of a VM's delete counts at
// once, so that its ports are normally gone before its addresses are free. So does the start of a migration, whose
// hosts the ports must name.
func isLeftToJob(e *hcp.Event) bool {
	switch e.Type {
	case hcp.EventJobQueued, hcp.EventJobStarted, hcp.EventJobProgress, hcp.EventResourceCreated:
		return e.Data.NewState != hcp.StateDeleting && e.Data.JobKind != hcp.JobMigrate
	}
	return false
}

// relations finds the objects of one service that are derived from a VM or a resource. It never lists VMs, except the
// members of a security group whose job ended early.
type relations struct {
	reader
	service backend.Service
	sources []source

	balancers map[hcp.ProjectID][]networking.LoadBalancer
}

func (r *relations) objects(ctx context.Context, c change) (ids []string, err error) {
	switch from := r.sources[rankOf(r.sources, c.id)]; {
	case r.service == backend.ObjectStorage && (from.service != r.service || !c.isAbandoned): // Jobs sync all that they affect.
	case from.kind == kindVM:
		ids, err = r.derivedFromVM(ctx, c)
	case from.service == r.service && c.isAbandoned,
		from.service != r.service && (from.kind == networking.KindFloatingIP || from.kind == networking.KindLoadBalancer): // DNS records follow these.
		ids, err = r.ofProject(ctx, c.project)
	}
	if ids = append(ids, c.id); c.isUnfinished && err == nil {
		var affected []string
		affected, err = r.objectsOfJob(ctx, c.id)
		ids = append(ids, affected...)
	}
	return slices.DeleteFunc(ids, func(id string) bool {
		rank := rankOf(r.sources, id)
		return rank < 0 || r.sources[rank].service != r.service || r.sources[rank].want == nil
	}), err
}

// derivedFromVM returns what refers to a VM, and the load balancers that select it or may have.
func (r *relations) derivedFromVM(ctx context.Context, c change) (ids []string, err error) {
	referrers, err := r.referrers(ctx, c.project, c.id)
	if err != nil {
		return nil, err
	}
	for _, one := range referrers {
		ids = append(ids, one.ID)
		if from, _ := sourceOf(one.ID); from.want == nil && from.service == r.service { // It is part of other objects.
			whole, err := r.objectsOfJob(ctx, one.ID)
			if err != nil {
				return ids, err
			}
			ids = append(ids, whole...)
		}
	}
	if r.service != backend.Network {
		return ids, nil
	}
	balancers, err := r.balancersOf(ctx, c.project)
	for _, b := range balancers {
		if len(b.Spec.Selector) > 0 && (c.isEdited || hasLabels(c.labels, b.Spec.Selector)) {
			ids = append(ids, b.ID)
		}
	}
	return ids, err
}

func (r *relations) balancersOf(ctx context.Context, project hcp.ProjectID) ([]networking.LoadBalancer, error) {
	if balancers, isRead := r.balancers[project]; isRead {
		return balancers, nil
	}
	rows, err := r.resourcesOfKind(ctx, project, networking.KindLoadBalancer)
	balancers := make([]networking.LoadBalancer, len(rows))
	for i := 0; err == nil && i < len(rows); i++ {
		balancers[i], err = kind.Decode[networking.LoadBalancerSpec, networking.LoadBalancerStatus](rows[i])
	}
	if r.balancers == nil {
		r.balancers = map[hcp.ProjectID][]networking.LoadBalancer{}
	}
	if err == nil {
		r.balancers[project] = balancers
	}
	return balancers, err
}

// ofProject returns all of a project's objects except those of VMs.
func (r *relations) ofProject(ctx context.Context, project hcp.ProjectID) (ids []string, err error) {
	for _, from := range r.sources {
		if from.service == r.service && from.want != nil && from.kind != kindVM && err == nil {
			var more []string
			more, err = r.idsOfKind(ctx, project, from.kind)
			ids = append(ids, more...)
		}
	}
	return ids, err
}

func hasLabels(labels, selector map[string]string) bool {
	for key, value := range selector {
		if got, has := labels[key]; !has || got != value {
			return false
		}
	}
	return true
}
