// Package netsync keeps the network, DNS and object storage providers in line with the store. It derives each object from
// the stored resources and VMs, so that jobs, the event follower and drift repair all do the same. Start reading at
// Syncer.Sync, and then follower.step.
package netsync

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/persistence"
)

// Syncer implements resource.Syncer.
type Syncer struct {
	Store     persistence.Store
	Providers *backend.Registry

	unfinished sync.Map // by the ID of a security group, a bucket or a key
	reviews    singleflight.Group
}

// source says how the resources of a kind, or VMs, appear at a provider.
type source struct {
	kind    string
	service backend.Service
	// want returns a resource's object, or nil if it should have none. Without want, the kind is only part of other objects.
	want func(r reader, ctx context.Context, id string) (backend.Object, error)
	// affects returns the IDs of the other objects that a job of the resource must update. It is optional.
	// They follow the resource's own object, unless its ID is among them.
	affects func(r reader, ctx context.Context, id string) ([]string, error)
	// isPermitting is set if its objects are backend.Permitting.
	isPermitting bool
	// dormant returns permissions that the object can lack for a while although its resource asks for them. It is optional.
	dormant func(r reader, ctx context.Context, id string) ([]string, error)
	// holdsData is set if an object that the store does not know must never be removed.
	holdsData bool
}

// sources lists each kind after those that it needs.
func sources() []source { return slices.Concat(networkSources(), dnsSources(), bucketSources()) }

func sourceOf(id string) (source, bool) {
	all := sources()
	if i := rankOf(all, id); i >= 0 {
		return all[i], true
	}
	return source{}, false
}

// rankOf returns the index of an ID's source, or -1.
func rankOf(all []source, id string) int {
	prefix := hcp.IDKind(prefixOf(id))
	return slices.IndexFunc(all, func(s source) bool { return hcp.IDKindOf(s.kind) == prefix })
}

func prefixOf(id string) string {
	prefix, _, _ := strings.Cut(id, "_")
	return prefix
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
}

// Sync updates the object of a resource or a VM, and those that it is part of. If they are many, such as the members
// of a security group, it returns kind.Pending and continues in the next call.
func (s *Syncer) Sync(ctx context.Context, id string) error {
	if err := s.purge(ctx, id); err != nil {
		return err
	}
	work, err := s.workOf(ctx, id)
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
				_, _, err := s.syncObject(ctx, object)
				if object != id && isBucketsOwnFault(err) {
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
	s.unfinished.Delete(id)
	return nil
}

// workOf returns what the running job of a resource has yet to sync.
func (s *Syncer) workOf(ctx context.Context, id string) (work unfinished, err error) {
	if from, _ := sourceOf(id); from.kind == networking.KindSecurityGroup || from.service == backend.ObjectStorage {
		st, err := persistence.ResourcesOf(s.Store).LoadResource(ctx, id)
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return work, err
		}
		work.job, work.isWanted = st.Turn.Job, kind.IsWanted(st)
		if left, has := s.unfinished.Load(id); has && left.(unfinished).job == work.job && left.(unfinished).isWanted == work.isWanted {
			return left.(unfinished), nil
		}
	}
	work.ids, err = reader{s.Store}.objectsOfJob(ctx, id)
	work.total = len(work.ids)
	return work, err
}

// objectsOfJob returns a resource's ID and those that it affects, in the order in which to sync them.
func (r reader) objectsOfJob(ctx context.Context, id string) (ids []string, err error) {
	if from, _ := sourceOf(id); from.affects != nil {
		ids, err = from.affects(r, ctx, id)
	}
	if !slices.Contains(ids, id) {
		ids = slices.Insert(ids, 0, id)
	}
	return ids, err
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
	from, _ := sourceOf(id)
	if from.want == nil {
		return nil, false, nil
	}
	provider, err := s.Providers.Use(ctx, from.service)
	if err != nil {
		return nil, false, err
	}
	reviewed, err := s.reviewObject(ctx, from, id)
	if err != nil {
		return nil, false, err
	}
	var wanted []string
	want := func(ctx context.Context) (_ backend.Object, err error) {
		var v review // It is read first, because a permission leaves it after it has left the object.
		if reviewed != "" {
			if v, err = (reader{s.Store}).review(ctx, reviewed, from.service); err != nil {
				return nil, err
			}
		}
		o, err = derive(ctx, func() reader { return cachingReader(s.Store) }, from, id)
		if err == nil && len(v.Withheld[id]) > 0 {
			_, wanted, err = s.requestedPermissions(ctx, from, id)
		}
		o = v.apply(o)
		return o, err
	}
	for tried := []string(nil); ; {
		changed, err = provider.Sync(ctx, id, want)
		if errors.Is(err, errLeftAlone) {
			return nil, false, nil
		}
		if err == nil && reviewed != "" {
			err = s.forgetSettled(ctx, reviewed, from.service, id, wanted)
		}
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

// derive reads an object from the store.
func derive(ctx context.Context, newReader func() reader, from source, id string) (backend.Object, error) {
	o, err := from.want(newReader(), ctx, id)
	if hcp.IsCode(err, hcp.CodeNotFound) { // The reads are not one snapshot, so a VM and then its subnet can be deleted between two.
		return from.want(newReader(), ctx, id)
	}
	return o, err
}
