package shares

import (
	"cmp"
	"context"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	reasonNotEmpty = "share_not_empty"
	forceIt        = "delete it with all its files: hcpctl share delete --force, or force=true in the API"
)

// Guard implements admission.Guard. It refuses a size below the usage, and a delete that would discard data unasked.
func (v Service) Guard(ctx context.Context, r resource.Request, current, next resource.Resource) error {
	s, err := kind.Decode[Spec, Status](current)
	if err != nil || !ownsVolume(&s) {
		return err
	}
	if r.Verb == resource.Delete {
		return v.guardDelete(ctx, &s, r.Force || current.State == hcp.ResourceDeleting && current.Forced)
	}
	after, err := kind.Decode[Spec, Status](next)
	if err != nil || after.Spec.SizeGiB >= s.Spec.SizeGiB {
		return err
	}
	storage, err := filestore.Use(ctx, v.Providers)
	if err != nil {
		return err
	}
	u, err := storage.Usage(ctx, volumeName(&s))
	if err == nil && after.Spec.sizeBytes() < min(u.Bytes, u.LimitBytes) {
		return filestore.BelowUsage()
	}
	return err
}

func (v Service) guardDelete(ctx context.Context, s *Share, isForced bool) error {
	ctx, cancel := withShareOfTime(ctx, v.Providers.Clock) // A file storage that hangs must leave the time to accept a forced delete.
	defer cancel()
	storage, err := filestore.Use(ctx, v.Providers)
	if err == nil {
		err = checkRemovable(ctx, v.Providers.Store, storage, s, isForced)
	}
	switch {
	case filestore.IsLost(err) && (isForced || s.ObservedGeneration == 0 || s.State == hcp.ResourceDeleting):
		return nil
	case filestore.IsLost(err): // The provider may only name the wrong file system, while the gateways still serve the files.
		return hcp.AsError(err).WithHint("ask the operator whether they can be recovered, or " + forceIt)
	case err == nil, hcp.IsCode(err, hcp.CodeConflict):
		return err
	case isForced: // The job waits for the file storage, and checks again.
		return nil
	}
	return hcp.Errorf(hcp.CodeConflict, "contents_unknown", "the file storage does not answer, so the share may hold files").
		WithHint("try again later, or " + forceIt).WithCause(err)
}

// checkRemovable leaves the snapshots that the store knows to their references. Even force deletes no snapshot.
func checkRemovable(ctx context.Context, store persistence.Store, storage filestore.Storage, s *Share, isForced bool) error {
	unknown, err := adoptableSnapshots(ctx, store, storage, s)
	if len(unknown) > 0 {
		return hcp.Errorf(hcp.CodeConflict, "has_snapshots", "the share has snapshots unknown to HCP: %s", strings.Join(unknown, ", ")).
			WithHint("adopt each with hcpctl share-snapshot create --adopt, and delete it if it is not needed")
	}
	isEmpty := true
	if err == nil && !isForced {
		isEmpty, err = storage.IsEmpty(ctx, volumeName(s))
	}
	if err == nil && !isEmpty {
		return hcp.Errorf(hcp.CodeConflict, reasonNotEmpty, "the share holds files").WithHint("delete them first, or " + forceIt)
	}
	return err
}

// checkInJob is checkRemovable for a step of a delete.
func checkInJob(ctx context.Context, s *Share) (filestore.Storage, error) {
	st, loadErr := persistence.ResourcesOf(s.Job.Store).LoadResource(ctx, s.ID)
	storage, err := storageOf(ctx, s.Job.Services)
	if err := cmp.Or(loadErr, err); err != nil {
		return nil, err
	}
	if err := checkRemovable(ctx, s.Job.Store, storage, s, st.Resource.Forced); !filestore.IsLost(err) {
		return storage, err
	}
	return storage, nil // An earlier attempt may have removed it.
}

// closeIfEmpty shuts the clients out before it looks, so that the gateways stay if a file has arrived since the request.
func closeIfEmpty(ctx context.Context, s *Share) error {
	needsMembers, err := servicevms.NeedsMembers(ctx, s.Job)
	if err != nil || !ownsVolume(s) {
		return err
	}
	if needsMembers {
		view, err := pair().Change(ctx, s.Job, s.ID, func(to *desired) { to.Config.IsClosed = true })
		if err != nil {
			return err
		}
		if !view.IsAhead() && view.Leader().Name != "" { // Otherwise only removeVolume can be sure.
			if err := view.Await(s.Job); err != nil {
				return err
			}
		}
	}
	if _, err = checkInJob(ctx, s); hcp.IsCode(err, hcp.CodeConflict) {
		return cmp.Or(pair().Send(ctx, s.Job, s.ID, func(to *desired) { to.Config.IsClosed = false }), err)
	}
	return err
}

func removeVolume(ctx context.Context, s *Share) error {
	if !ownsVolume(s) {
		return nil
	}
	storage, err := endSessions(ctx, s)
	if err == nil {
		_, err = checkInJob(ctx, s)
	}
	if err == nil {
		err = removeLeftSnapshots(ctx, s.Job.Store, storage, volumeName(s))
	}
	if err != nil {
		return err
	}
	return storage.Remove(ctx, volumeName(s))
}

// endSessions follows the deletion of the gateways, whose sessions would block every look at the files for minutes.
func endSessions(ctx context.Context, s *Share) (filestore.Storage, error) {
	storage, err := storageOf(ctx, s.Job.Services)
	if err != nil {
		return nil, err
	}
	return storage, storage.Revoke(ctx, volumeName(s))
}

// removeIfEmpty undoes a create. A client may have written before that failed, and its files then wait for a retry or a forced delete.
func removeIfEmpty(ctx context.Context, s *Share) error {
	if s.Status.Private.Adopted != "" {
		return nil
	}
	if err := stopRestore(ctx, s); err != nil {
		return err
	}
	storage, err := endSessions(ctx, s)
	if err == nil {
		err = checkRemovable(ctx, s.Job.Store, storage, s, false)
	}
	if err == nil {
		return storage.Remove(ctx, s.ID)
	} else if hcp.IsCode(err, hcp.CodeConflict) {
		return nil
	}
	return err
}

// reopen also brings back the gateways, if the delete has got that far. Those that are ahead of a restored store keep their
// settings, because only a share that is active again accepts the update and the reapply that correct them.
func reopen() kind.Verb[Spec, Status] {
	publish := func(ctx context.Context, s *Share) error {
		if view, err := servicevms.Look(ctx, s.Job.Store, s.ID, s.Job.Now); err != nil || view.IsAhead() {
			return err
		}
		return pair().Publish().Do(ctx, s)
	}
	return kind.Verb[Spec, Status]{
		Name: "reopen", Summary: "Keep a share whose delete has failed, and serve it again", Revives: true,
		Check: func(s Share) error {
			if s.State == hcp.ResourceError && s.ObservedGeneration == 0 {
				return notCreated()
			}
			return nil
		},
		Steps: []step{{Name: "configure", Do: configure}, kind.ApplyParts[Spec, Status](), {Name: "publish", Do: publish}},
	}
}
