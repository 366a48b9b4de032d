package shares

import (
	"cmp"
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

func volumeName(s *Share) string { return cmp.Or(s.Status.Private.Adopted, s.ID) }

// ownsVolume is false until an adoption has succeeded, because the volume that it names may be anyone's.
func ownsVolume(s *Share) bool { return s.Status.Private.Adopted == "" || s.ObservedGeneration > 0 }

func createVolume(ctx context.Context, s *Share) error {
	storage, err := storageOf(ctx, s.Job.Services)
	if err != nil {
		return err
	}
	s.Status.Private.SizeGiB = s.Spec.SizeGiB
	if isRestoring(*s) {
		return restoreVolume(ctx, s, storage)
	}
	adopted := s.Status.Private.Adopted
	if adopted == "" {
		return storage.Create(ctx, s.ID, s.Project, s.Spec.sizeBytes())
	}
	if owner, err := storage.Owner(ctx, adopted); err != nil && !filestore.IsLost(err) {
		return err
	} else if owner != s.Project {
		return hcp.Errorf(hcp.CodeConflict, reasonNoOrphan, "the file storage has no share of this project with the ID in adopt").
			WithHint("ask the operator for the IDs that hcpctl system status lists")
	}
	if err := storage.Resize(ctx, adopted, s.Spec.sizeBytes()); err != nil {
		return err
	}
	return storage.Revoke(ctx, adopted) // Its former gateways may still run.
}

func grant(ctx context.Context, s *Share) (nfs.Backing, error) {
	storage, err := storageOf(ctx, s.Job.Services)
	if err != nil {
		return nfs.Backing{}, err
	}
	return storage.Grant(ctx, volumeName(s))
}

// resizeIfChanged keeps another update from applying the older size of a restored store.
func resizeIfChanged(ctx context.Context, s *Share) error {
	if s.Status.Private.SizeGiB == s.Spec.SizeGiB {
		return nil
	}
	return resize(ctx, s)
}

func resize(ctx context.Context, s *Share) error {
	storage, err := storageOf(ctx, s.Job.Services)
	if err != nil {
		return err
	}
	s.Status.Private.SizeGiB = 0 // A call that fails may have taken effect.
	if err = storage.Resize(ctx, volumeName(s), s.Spec.sizeBytes()); err == nil {
		s.Status.Private.SizeGiB = s.Spec.SizeGiB
	}
	return err
}

func hasVolume(ctx context.Context, s *Share) (bool, error) {
	storage, err := storageOf(ctx, s.Job.Services)
	if err == nil {
		_, err = storage.Usage(ctx, volumeName(s))
	}
	if filestore.IsLost(err) {
		return false, nil
	}
	return true, err
}

// Usage is the result of the read of that name.
type Usage struct {
	UsedBytes        int64    `json:"used_bytes" doc:"The size of its files, without snapshots. It lags by some seconds"`
	LimitBytes       int64    `json:"limit_bytes" doc:"The size that the file storage enforces"`
	UnknownSnapshots []string `json:"unknown_snapshots,omitempty" doc:"The IDs of snapshots that HCP's database lacks after a restore. A new share snapshot can adopt each"`
}

func readUsage(ctx context.Context, s Share, see kind.Sight) (Usage, error) {
	if s.ObservedGeneration == 0 {
		return Usage{}, notCreated()
	}
	storage, err := storageOf(ctx, see.Services)
	if err != nil {
		return Usage{}, err
	}
	u, err := storage.Usage(ctx, volumeName(&s))
	if err != nil {
		return Usage{}, err
	}
	unknown, err := adoptableSnapshots(ctx, see.Store, storage, &s)
	return Usage{UsedBytes: u.Bytes, LimitBytes: u.LimitBytes, UnknownSnapshots: unknown}, err
}

func notCreated() error {
	return hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the share has not been created").WithHint("wait for its job, or retry that")
}
