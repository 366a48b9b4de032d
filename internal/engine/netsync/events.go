package netsync

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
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
		project := c.project
		if f.sourceOf(c.id).Peers != nil { // Each task looks up its own, which may be another tenant's.
			project = ""
		}
		for _, id := range ids {
			f.enqueue(id, project, c.rechecks)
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
	from := f.sourceOf(subject.ID)
	if err != nil || from.Kind == "" || subject.Project == "" {
		return
	}
	if from.model.Service == f.model.Service && from.Kind != KindVM {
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
	if e.Type == hcp.EventVMStarted && f.model.readsGuests() {
		c.rechecks = guestRechecks
	} else if from.ReadsGuest && from.model.Service == f.model.Service { // Its VM may still be booting.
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

// relations finds the objects of one model that are derived from a VM or a resource. It never lists VMs, except those
// that a job which ended early affects.
type relations struct {
	Reader
	model    Model
	sourceOf func(id string) source

	selectors map[hcp.ProjectID][]selector
}

// selector is a resource that chooses VMs by their labels.
type selector struct {
	id       string
	labels   map[string]string
	isForAll bool
}

func (r *relations) objects(ctx context.Context, c change) (ids []string, err error) {
	from := r.sourceOf(c.id)
	switch isFollowed := slices.Contains(r.model.Follows, from.Kind); {
	case from.Kind == KindVM:
		if isFollowed {
			ids, err = r.derivedFromVM(ctx, c)
		}
	case isFollowed, from.model.Service == r.model.Service && c.isAbandoned:
		ids, err = r.ofProject(ctx, c.project)
	}
	ids = append(ids, c.id)
	// A job leaves out a frozen peer, and no job follows the release of what was withheld.
	if err == nil && (c.isUnfinished || from.Peers != nil) {
		var affected []string
		affected, err = from.objectsOfJob(ctx, r.Reader, c.id)
		ids = append(ids, affected...)
	}
	return slices.DeleteFunc(ids, func(id string) bool {
		rank := r.model.rankOf(id)
		return rank < 0 || r.model.Sources[rank].Want == nil
	}), err
}

// derivedFromVM returns what refers to a VM, and what selects it or may have.
func (r *relations) derivedFromVM(ctx context.Context, c change) (ids []string, err error) {
	referrers, err := r.referrers(ctx, c.project, c.id)
	if err != nil {
		return nil, err
	}
	for _, one := range referrers {
		ids = append(ids, one.ID)
		if from := r.sourceOf(one.ID); from.Want == nil && from.model.Service == r.model.Service { // It is part of other objects.
			whole, err := from.objectsOfJob(ctx, r.Reader, one.ID)
			if err != nil {
				return ids, err
			}
			ids = append(ids, whole...)
		}
	}
	selectors, err := r.selectorsOf(ctx, c.project)
	for _, s := range selectors {
		if s.isForAll || len(s.labels) > 0 && (c.isEdited || hasLabels(c.labels, s.labels)) {
			ids = append(ids, s.id)
		}
	}
	return ids, err
}

func (r *relations) selectorsOf(ctx context.Context, project hcp.ProjectID) (found []selector, _ error) {
	if known, isRead := r.selectors[project]; isRead {
		return known, nil
	}
	for _, from := range r.model.Sources {
		if from.Selector == nil && !from.ListsVMs {
			continue
		}
		rows, err := r.ResourcesOfKind(ctx, project, from.Kind)
		if err != nil {
			return found, err
		}
		for _, row := range rows {
			s := selector{id: row.ID, isForAll: from.ListsVMs}
			if !s.isForAll {
				if s.labels, err = from.Selector(row); err != nil {
					return found, err
				}
			}
			found = append(found, s)
		}
	}
	if r.selectors == nil {
		r.selectors = map[hcp.ProjectID][]selector{}
	}
	r.selectors[project] = found
	return found, nil
}

// ofProject returns all of a project's objects except those of VMs.
func (r *relations) ofProject(ctx context.Context, project hcp.ProjectID) (ids []string, err error) {
	for _, from := range r.model.Sources {
		if from.Want != nil && from.Kind != KindVM && err == nil {
			var more []string
			more, err = r.IDsOfKind(ctx, project, from.Kind)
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
