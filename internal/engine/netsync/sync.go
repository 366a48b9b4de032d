// Package netsync keeps the providers of services in line with the store. A service's Model derives each object from the
// stored resources and VMs, so that jobs, the event follower and drift repair all do the same. Start reading at Model,
// then Syncer.Sync and follower.step.
package netsync

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// Syncer implements resource.Syncer.
type Syncer struct {
	Store     persistence.Store
	Providers *backend.Registry
	Models    []Model

	unfinished sync.Map // by the ID of a resource that affects other objects
	reviews    singleflight.Group
	tenants    tenants
	merger     merger
}

const (
	// parallel is how many objects one caller syncs at once, so that a provider can put them in force together.
	parallel = 32
	// perCall is how many objects Sync updates before it asks to be called again.
	perCall = 8 * parallel
)

// unfinished is what a job has left to sync. It is only a shortcut: without it, the job starts over.
type unfinished struct {
	job   hcp.JobID
	ids   []string
	total int
	// isWanted changes when the job begins its rollback, which starts over.
	isWanted bool
	// isAddition is set in the first attempt of a create that only adds to other objects; see Source.OnlyAdds.
	isAddition bool
}

// Sync updates the object of a resource or a VM, and those that it is part of. If they are many, such as the members
// of a security group, it returns kind.Pending and continues in the next call.
func (s *Syncer) Sync(ctx context.Context, id string) error {
	from := s.sourceOf(id)
	work, err := s.workOf(ctx, from, id)
	if err != nil {
		return err
	}
	for done := 0; len(work.ids) > 0; {
		if done >= perCall {
			return kind.Pending{After: time.Millisecond, Progress: 100 - 100*len(work.ids)/work.total}
		}
		n := leadingOfOneKind(work.ids[:min(len(work.ids), parallel)])
		var group errgroup.Group
		for _, object := range work.ids[:n] {
			group.Go(func() error {
				if work.isAddition {
					if isDone, err := s.addPart(ctx, object, id); isDone || err != nil {
						return err
					}
				}
				_, _, err := s.syncObject(ctx, object)
				if object != id && from.model.isAboutData(err) {
					return nil
				}
				return err
			})
		}
		if err := group.Wait(); err != nil {
			return err
		}
		if work.ids, done = work.ids[n:], done+n; work.job != "" {
			s.unfinished.Store(id, work)
		}
	}
	if from.model.Enforce != nil {
		err = from.model.Enforce(ctx, id)
	}
	if _, isPending := errors.AsType[kind.Pending](err); !isPending {
		s.unfinished.Delete(id)
	}
	return err
}

// workOf returns what the running job of a resource has yet to sync.
func (s *Syncer) workOf(ctx context.Context, from source, id string) (work unfinished, err error) {
	if from.Affects != nil {
		st, err := persistence.ResourcesOf(s.Store).LoadResource(ctx, id)
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return work, err
		}
		work.job, work.isWanted = st.Turn.Job, kind.IsWanted(st)
		work.isAddition = from.OnlyAdds && work.isWanted && st.Resource.State == hcp.ResourceCreating && st.Turn.Attempt <= 1
		if left, has := s.unfinished.Load(id); has && left.(unfinished).job == work.job && left.(unfinished).isWanted == work.isWanted {
			return left.(unfinished), nil
		}
	}
	work.ids, err = from.objectsOfJob(ctx, Reader{s.Store}, id)
	if err == nil && from.Peers != nil {
		work.ids, err = s.withoutFrozenPeers(ctx, id, work.ids)
	}
	work.total = len(work.ids)
	return work, err
}

// withoutFrozenPeers leaves the objects of another tenant's frozen project to drift repair, which waits for the freeze.
func (s *Syncer) withoutFrozenPeers(ctx context.Context, id string, objects []string) (kept []string, _ error) {
	freezes, err := persistence.ReadRecords[hcp.Freeze](ctx, s.Store, persistence.RecordFreeze, "")
	if err != nil || len(freezes) == 0 {
		return objects, err
	}
	own, err := s.tenantOf(ctx, id)
	if err != nil {
		return nil, err
	}
	for _, object := range objects {
		project, err := s.tenantOf(ctx, object)
		if err != nil {
			return nil, err
		}
		if project == own || hcp.Freezes(freezes).Of("", project, "") == nil {
			kept = append(kept, object)
		}
	}
	return kept, nil
}

// leadingOfOneKind counts the IDs before the first of another kind. Objects of one kind do not need each other.
func leadingOfOneKind(ids []string) (n int) {
	for n < len(ids) && prefixOf(ids[n]) == prefixOf(ids[0]) {
		n++
	}
	return n
}

// syncObject updates one object, after those that it needs and the provider lacks. It returns what it derived.
func (s *Syncer) syncObject(ctx context.Context, id string) (o backend.Object, changed bool, err error) {
	from := s.sourceOf(id)
	if from.Want == nil {
		return nil, false, nil
	}
	provider, err := s.Providers.Use(ctx, from.model.Service)
	if err != nil {
		return nil, false, err
	}
	reviewed, err := s.reviewObject(ctx, from, id)
	if err != nil {
		return nil, false, err
	}
	for tried := []string(nil); ; {
		o, changed, err = s.merger.do(ctx, id, func() (backend.Object, bool, error) { return s.syncWith(ctx, provider, id, reviewed) })
		missing, isMissing := errors.AsType[backend.Missing](err)
		if !isMissing {
			return o, changed, err
		}
		if slices.Contains(tried, missing.ID) {
			return nil, false, hcp.Errorf(hcp.CodeConflict, "dependency_failed", "it depends on %s, whose last job failed", missing.ID).
				WithHint("retry that job, and then this one")
		}
		if _, _, err := s.syncObject(ctx, missing.ID); err != nil {
			return nil, false, err
		}
		tried = append(tried, missing.ID)
	}
}

// syncWith makes one call of the provider. reviewed is the result of reviewObject.
func (s *Syncer) syncWith(ctx context.Context, provider backend.Backend, id string, reviewed hcp.ProjectID) (
	o backend.Object, changed bool, err error,
) {
	from := s.sourceOf(id)
	var wanted []string
	changed, err = provider.Sync(ctx, id, func(ctx context.Context) (backend.Object, error) {
		v, err := s.withholding(ctx, reviewed, from.model.Service)
		if err != nil {
			return nil, err
		}
		o, err = derive(ctx, func() Reader { return cachingReader(s.Store) }, from, id)
		if err == nil && len(v.Withheld[id]) > 0 {
			_, wanted, err = s.requestedPermissions(ctx, from, id)
		}
		o = v.apply(o)
		return o, err
	})
	if errors.Is(err, ErrLeftAlone) {
		return nil, false, nil
	}
	if err == nil && reviewed != "" {
		err = s.forgetSettled(ctx, reviewed, from.model.Service, id, wanted)
	}
	return o, changed, err
}

// withholding returns the review of a project, which may be empty. It is read before the object, because a permission
// leaves the review after it has left the object.
func (s *Syncer) withholding(ctx context.Context, reviewed hcp.ProjectID, service backend.Service) (review, error) {
	if reviewed == "" {
		return review{}, nil
	}
	return Reader{s.Store}.review(ctx, reviewed, service)
}

// derive reads an object from the store.
func derive(ctx context.Context, newReader func() Reader, from source, id string) (backend.Object, error) {
	o, err := from.Want(ctx, newReader(), id)
	if hcp.IsCode(err, hcp.CodeNotFound) { // The reads are not one snapshot, so a VM and then its subnet can be deleted between two.
		return from.Want(ctx, newReader(), id)
	}
	return o, err
}
