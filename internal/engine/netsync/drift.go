package netsync

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// scan derives all objects of a service over several steps, and then asks the provider which differ. The store changes
// meanwhile, so its result only names candidates, which are derived again when they are synced.
type scan struct {
	resumed   time.Time       // see Reader.LastResume
	requested time.Time       // of the last repair that an operator had requested when it began
	projects  []hcp.ProjectID // that are left
	// While the VMs of the first project are read, resources has its resources, and after is the last VM.
	resources []resource.Resource
	after     *persistence.Position
	reviewed  review

	objects map[string]scanned
	excused map[string]bool // A job or an event explains why these may differ.

	// The provider compares in the background, because it may take longer than a step. compared is nil until then.
	compared chan comparison
	cancel   context.CancelFunc
	// isOutdated is set if there was a sign of drift that the comparison may have missed.
	isOutdated bool
}

type comparison struct {
	drifted []string
	err     error
}

// compareTimeout bounds the call that reads all of a provider's objects.
const compareTimeout = 5 * time.Minute

type scanned struct {
	backend.Object
	project hcp.ProjectID
}

func (f *follower) isScanDue() bool { return f.clock.Mono() >= f.scanAt }

// endScan ends the scan, if one is running, and sets the time of the next.
func (f *follower) endScan(next time.Duration) {
	if f.scan != nil && f.scan.cancel != nil {
		f.scan.cancel()
	}
	f.scan, f.scanAt = nil, next
}

// scanNow starts a new scan in the next step, and ends the pauses of the tasks that failed.
func (f *follower) scanNow() {
	f.endScan(0)
	for _, t := range f.queue {
		t.dueAt = 0
	}
}

// excuse notes that a difference in an object is not drift.
func (f *follower) excuse(id string) {
	if f.scan != nil {
		f.scan.excused[id] = true
	}
	if t := f.queue[id]; t != nil {
		t.isDrift = false
	}
}

// continueScan works for one slice of time.
func (f *follower) continueScan(ctx context.Context) (err error) {
	switch began := f.clock.Mono(); {
	case f.scan == nil:
		err = f.startScan(ctx)
	case f.scan.compared != nil:
		err = f.awaitComparison(ctx)
	case len(f.scan.projects) == 0:
		err = f.startComparison(ctx)
	default:
		for err == nil && len(f.scan.projects) > 0 && f.clock.Mono()-began < slice {
			if f.scan.resources == nil {
				err = f.scanResources(ctx, f.scan.projects[0])
			} else {
				err = f.scanVMs(ctx, f.scan.projects[0])
			}
		}
	}
	if err != nil {
		f.failed, f.scanFailure, f.probeAt = f.failed+1, causeOf(err), 0
		f.endScan(f.clock.Mono() + backoff(f.failed))
	}
	return err
}

func (f *follower) startScan(ctx context.Context) error {
	resumed, err := Reader{f.Store}.LastResume(ctx)
	if err != nil {
		return err
	}
	records, err := f.Store.ListRecords(ctx, persistence.RecordProject, "")
	f.scan = &scan{resumed: resumed, requested: f.provider.Repair.RequestedAt, objects: map[string]scanned{}, excused: map[string]bool{}}
	for _, r := range records {
		f.scan.projects = append(f.scan.projects, hcp.ProjectID(r.ID))
	}
	return err
}

// scanResources derives the objects of a project's resources. A project without any costs one read.
func (f *follower) scanResources(ctx context.Context, project hcp.ProjectID) error {
	all, err := Reader{f.Store}.ResourcesOfKind(ctx, project, "")
	if err != nil {
		return err
	}
	reviewed, err := f.reviewOf(ctx, project, all)
	if hcp.IsCode(err, hcp.CodeProviderUnavailable) {
		return err
	} else if err != nil { // The other projects go on. Each sync in this one tries again.
		f.log.Warn("failed to compare a project with the provider after a restore", "project", string(project), "err", err)
	}
	related := f.relations(all)
	for _, one := range all {
		from := f.sourceOf(one.ID)
		if from.Kind == "" {
			continue
		}
		if from.model.Service == f.model.Service {
			f.projects[project.Tenant()] = true
			if from.Want != nil {
				o, err := from.Want(ctx, related.Reader, one.ID)
				f.scan.add(project, reviewed.apply(o), err)
			}
		}
		if one.Activity != "" {
			f.excuseJob(ctx, related, change{id: one.ID, project: project, isUnfinished: true})
		}
	}
	if f.model.WantOfVM != nil && slices.ContainsFunc(all, func(r resource.Resource) bool { return r.Kind == f.model.VMsNeed }) {
		f.scan.resources, f.scan.reviewed = all, reviewed
	} else {
		f.scan.projects = f.scan.projects[1:]
	}
	return ctx.Err()
}

// reviewOf completes a project's review even if nothing differs, so that it does not take a later change for an old one.
func (f *follower) reviewOf(ctx context.Context, project hcp.ProjectID, all []resource.Resource) (review, error) {
	isReviewed := func(r resource.Resource) bool { return f.model.rankOf(r.ID) >= 0 }
	if f.scan.resumed.IsZero() || !f.model.isPermitting() || !slices.ContainsFunc(all, isReviewed) {
		return review{}, nil
	}
	f.projects[project.Tenant()] = true // The probe then notices the end of an outage that fails the review.
	return f.completeReview(ctx, project, f.model, f.scan.resumed)
}

// scanVMs derives the objects of the next page of a project's VMs, in one read.
func (f *follower) scanVMs(ctx context.Context, project hcp.ProjectID) error {
	s := f.scan
	page, err := f.Store.ListVMs(ctx, persistence.VMFilter{Project: project, Page: persistence.Page{After: s.after, Limit: persistence.MaxLimit}})
	if err != nil {
		return err
	}
	related := f.relations(s.resources)
	for i := range page {
		vm := &page[i].VM
		o, err := f.model.WantOfVM(ctx, related.Reader, *vm)
		if s.add(project, s.reviewed.apply(o), err); vm.Activity != "" {
			f.excuseJob(ctx, related, change{id: string(vm.ID), project: project, labels: vm.Labels})
		}
	}
	if len(page) == persistence.MaxLimit {
		s.after = new(vmPosition(page[len(page)-1]))
	} else {
		s.projects, s.resources, s.after = s.projects[1:], nil, nil
	}
	return ctx.Err()
}

func (f *follower) relations(known []resource.Resource) *relations {
	return &relations{Reader: cachingReader(f.Store, known...), model: f.model, sourceOf: f.sourceOf}
}

// add leaves out an object that cannot be derived. The provider then names it, and its sync reports the error.
func (s *scan) add(project hcp.ProjectID, o backend.Object, err error) {
	if o != nil && err == nil {
		s.objects[o.ObjectID()] = scanned{o, project}
	}
}

// excuseJob excuses what a running job has yet to sync. If a read fails, the worst result is one repair too many in the log.
func (f *follower) excuseJob(ctx context.Context, related *relations, c change) {
	ids, _ := related.objects(ctx, c)
	for _, id := range ids {
		f.excuse(id)
	}
}

func (f *follower) startComparison(ctx context.Context) error {
	provider, err := f.Providers.Use(ctx, f.model.Service)
	if err != nil {
		return err
	}
	s := f.scan
	all := make([]backend.Object, 0, len(s.objects))
	for _, id := range slices.Sorted(maps.Keys(s.objects)) {
		all = append(all, s.objects[id].Object)
	}
	s.compared = make(chan comparison, 1)
	ctx, s.cancel = context.WithTimeout(context.WithoutCancel(ctx), compareTimeout)
	go func() {
		drifted, err := provider.Drifted(ctx, all)
		s.compared <- comparison{drifted, err}
	}()
	return nil
}

// awaitComparison waits only briefly, so that events are served meanwhile.
func (f *follower) awaitComparison(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, gather)
	defer cancel()
	select {
	case c := <-f.scan.compared:
		if c.err == nil {
			f.finishScan(c.drifted)
		}
		return c.err
	case <-ctx.Done():
		return nil
	}
}

// finishScan queues the objects that differ. Those with a running job are synced too, because the job may be long past
// its sync.
func (f *follower) finishScan(drifted []string) {
	for _, id := range drifted {
		o, isWanted := f.scan.objects[id]
		t := &task{id: id, project: o.project, rank: f.orderOf(id, toRestore), scanned: o.Object, isDrift: !f.scan.excused[id] && !f.isExpected}
		if !isWanted {
			t.rank = f.orderOf(id, toRemove)
		}
		if queued := f.queue[id]; queued == nil {
			f.queue[id] = t
		} else if queued.isRecheck {
			t.rechecks, f.queue[id] = queued.rechecks, t
		}
		f.queue[id].differs = true
	}
	f.keepOrphans(drifted)
	if !f.scan.requested.Equal(f.scannedFor) {
		f.scannedFor, f.repairs = f.scan.requested, 0
	}
	f.scannedAfter = f.scan.resumed
	f.Metrics.DriftScanned(string(f.model.Service), len(drifted))
	f.failed, f.hasScanned, f.isExpected = 0, true, false
	if f.scan.isOutdated {
		f.endScan(0)
	} else {
		f.endScan(f.clock.Mono() + f.DriftInterval)
	}
}
