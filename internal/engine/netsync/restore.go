package netsync

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// recordReview has one review for each project and service.
const recordReview persistence.RecordKind = "restore_review"

// review is the comparison of a project with a provider that follows a restore of the store. A permission that the
// store has and the provider lacks may have been revoked after the backup, so it is withheld. The review ends before the
// project's first sync, which would overwrite the evidence.
type review struct {
	Project hcp.ProjectID   `json:"project"`
	Service backend.Service `json:"service"`
	Resumed time.Time       `json:"resumed"`         // identifies the restore
	After   string          `json:"after,omitempty"` // the last ID that has been compared
	IsDone  bool            `json:"is_done,omitempty"`
	// Withheld has permissions by the ID of their object.
	Withheld map[string][]string `json:"withheld,omitempty"`

	version int64
}

func reviewID(project hcp.ProjectID, service backend.Service) string {
	return string(project) + "/" + string(service)
}

// ReadRecord leaves value alone, and returns version 0, if there is no such record.
func (r Reader) ReadRecord(ctx context.Context, kind persistence.RecordKind, id string, value any) (version int64, err error) {
	record, err := r.Store.GetRecord(ctx, kind, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	return record.Version, json.Unmarshal(record.Body, value)
}

// LastResume returns when observe mode last ended. It is zero if the store has never been restored.
func (r Reader) LastResume(ctx context.Context) (time.Time, error) {
	resume, err := catalog.LastResume(ctx, r.Store)
	return resume.At, err
}

func (r Reader) review(ctx context.Context, project hcp.ProjectID, service backend.Service) (v review, err error) {
	v = review{Project: project, Service: service}
	v.version, err = r.ReadRecord(ctx, recordReview, reviewID(project, service), &v)
	return v, err
}

func (v review) record() persistence.RecordChange {
	body, _ := json.Marshal(v) // Strings and times always encode.
	return persistence.RecordChange{
		Record: persistence.Record{Kind: recordReview, ID: reviewID(v.Project, v.Service), Version: v.version, Body: body},
	}
}

// apply returns an object without its withheld permissions.
func (v review) apply(o backend.Object) backend.Object {
	if p, isPermitting := o.(backend.Permitting); isPermitting && len(v.Withheld[o.ObjectID()]) > 0 {
		return p.Without(v.Withheld[o.ObjectID()])
	}
	return o
}

// requestedPermissions returns all that the resource of an object asks for: now, once its VMs run, or once a failed create
// is retried. Such a create may have succeeded after the backup, and its permissions may have been revoked since.
func (s *Syncer) requestedPermissions(ctx context.Context, from source, id string, known ...resource.Resource) (
	p backend.Permitting, requested []string, err error,
) {
	newReader := func() Reader { return cachingReader(s.Store, known...).assumingRetries() }
	o, err := derive(ctx, newReader, from, id)
	p, isPermitting := o.(backend.Permitting)
	if err != nil || !isPermitting {
		return nil, nil, err
	}
	if from.Dormant != nil {
		requested, err = from.Dormant(ctx, newReader(), id)
	}
	return p, append(p.Permissions(), requested...), err
}

// reviewObject completes the review that covers an object, and returns its project. That is empty if there is none.
func (s *Syncer) reviewObject(ctx context.Context, from source, id string) (hcp.ProjectID, error) {
	if !from.IsPermitting {
		return "", nil
	}
	resumed, err := Reader{s.Store}.LastResume(ctx)
	if err != nil || resumed.IsZero() {
		return "", err
	}
	about, err := Reader{s.Store}.subject(ctx, id)
	if err != nil || about.ID == "" || about.CreatedAt.After(resumed) {
		return "", err
	}
	_, err = s.completeReview(ctx, about.Project, from.model, resumed)
	return about.Project, err
}

// completeReview stores its progress, so that a caller with a short deadline can continue it.
func (s *Syncer) completeReview(ctx context.Context, project hcp.ProjectID, m Model, resumed time.Time) (review, error) {
	service := m.Service
	for {
		v, err := Reader{s.Store}.review(ctx, project, service)
		if err != nil || v.IsDone && v.Resumed.Equal(resumed) {
			return v, err
		}
		if !v.Resumed.Equal(resumed) {
			v = review{Project: project, Service: service, Resumed: resumed, version: v.version}
		}
		_, err, _ = s.reviews.Do(reviewID(project, service), func() (any, error) { return nil, s.continueReview(ctx, m, v) })
		if err != nil && !isOvertaken(err) {
			return v, err
		}
	}
}

func isOvertaken(err error) bool {
	refusal, isRefused := persistence.RefusalOf(err)
	return isRefused && refusal.Kind == persistence.RefusedVersion
}

// uncompared returns the sorted IDs that a review has left.
func (m Model) uncompared(ctx context.Context, r Reader, v review) (ids []string, err error) {
	add := func(id string, createdAt time.Time) {
		if i := m.rankOf(id); i >= 0 && m.Sources[i].IsPermitting && id > v.After && !createdAt.After(v.Resumed) {
			ids = append(ids, id)
		}
	}
	resources, err := r.ResourcesOfKind(ctx, v.Project, "")
	for _, one := range resources {
		add(one.ID, one.CreatedAt)
	}
	if err == nil && m.WantOfVM != nil {
		var vms []hcp.Known
		vms, err = r.VMs(ctx, persistence.VMFilter{Project: v.Project})
		for _, known := range vms {
			add(string(known.VM.ID), known.VM.CreatedAt)
		}
	}
	slices.Sort(ids)
	return ids, err
}

// continueReview compares the next objects.
func (s *Syncer) continueReview(ctx context.Context, m Model, v review) error {
	all, err := m.uncompared(ctx, Reader{s.Store}, v)
	if err != nil {
		return err
	}
	batch := all[:min(len(all), perCall)]
	lacking := make([][]string, len(batch))
	var group errgroup.Group
	group.SetLimit(parallel)
	for i, id := range batch {
		group.Go(func() (err error) {
			lacking[i], err = s.lackingPermissions(ctx, id)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	withheld := map[string][]string{}
	maps.Copy(withheld, v.Withheld)
	for i, id := range batch {
		v.After = id
		if len(lacking[i]) > 0 {
			withheld[id] = lacking[i]
		}
	}
	v.Withheld, v.IsDone = withheld, len(batch) == len(all)
	return s.Store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{v.record()}})
}

// lackingPermissions returns those that the store has for an object, and its provider does not.
func (s *Syncer) lackingPermissions(ctx context.Context, id string) ([]string, error) {
	from := s.sourceOf(id)
	kept, err := s.asKept(ctx, from, id)
	if err != nil {
		return nil, err
	}
	o, wanted, err := s.requestedPermissions(ctx, from, id, kept...)
	if err != nil || len(wanted) == 0 {
		return nil, err
	}
	provider, err := s.Providers.Use(ctx, from.model.Service)
	if err != nil {
		return nil, err
	}
	permitted, err := provider.(backend.Enforcer).Permitted(ctx, o)
	slices.Sort(wanted)
	return slices.DeleteFunc(slices.Compact(wanted), func(p string) bool { return slices.Contains(permitted, p) }), err
}

// asKept returns a resource that holds data as if its running delete had failed, because the restore may stop that job.
// It returns nothing for any other.
func (s *Syncer) asKept(ctx context.Context, from source, id string) ([]resource.Resource, error) {
	if !from.HoldsData {
		return nil, nil
	}
	st, err := persistence.ResourcesOf(s.Store).LoadResource(ctx, id)
	if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, err
	} else if st.Resource.State != hcp.ResourceDeleting {
		return nil, nil
	}
	st.Resource.State = hcp.ResourceError
	return []resource.Resource{st.Resource}, nil
}

// forgetSettled stops withholding what a synced object no longer asks for, so that its owner can grant it again.
func (s *Syncer) forgetSettled(ctx context.Context, project hcp.ProjectID, service backend.Service, id string, wanted []string) error {
	for {
		v, err := Reader{s.Store}.review(ctx, project, service)
		left := slices.DeleteFunc(slices.Clone(v.Withheld[id]), func(p string) bool { return !slices.Contains(wanted, p) })
		if err != nil || len(left) == len(v.Withheld[id]) {
			return err
		}
		if v.Withheld[id] = left; len(left) == 0 {
			delete(v.Withheld, id)
		}
		if err := s.Store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{v.record()}}); !isOvertaken(err) {
			return err
		}
	}
}
