package databases

import (
	"cmp"
	"context"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// ArchiveSpec is what users set.
type ArchiveSpec struct {
	Database string `json:"database" ref:"database" edge:"backs_up" kind:"immutable,column" doc:"The database that it backs up. An earlier archive of that keeps what it has, and gets nothing more"`
	QuotaGiB int64  `json:"quota_gib,omitempty" kind:"default=10" minimum:"0" maximum:"1048576" doc:"How much it can hold at least, in GiB. It grows with its database. Defaults to 10"`

	DeletionProtection bool `json:"deletion_protection,omitempty" kind:"protects" doc:"While true, delete requests are rejected, also with force"`
}

// ArchiveStatus is what HCP sets.
type ArchiveStatus struct {
	Engine          string   `json:"engine,omitempty" kind:"column" doc:"The engine of its database, which a restore must have too"`
	RestorableFrom  string   `json:"restorable_from,omitempty" kind:"column" doc:"The earliest time that it can restore"`
	RestorableUntil string   `json:"restorable_until,omitempty" kind:"column" doc:"The latest time that it is known to restore"`
	VerifiedAt      string   `json:"verified_at,omitempty" doc:"When a trial restore, or without space for one a check of its checksums, last succeeded"`
	Backups         []Backup `json:"backups,omitempty" doc:"Its base backups, oldest first"`
	GrownGiB        int64    `json:"grown_gib,omitempty" doc:"The size to which it has grown, in GiB. The larger of this and quota_gib applies"`
}

// Backup is a base backup.
type Backup struct {
	Label      string `json:"label" doc:"Its name in the archive"`
	FinishedAt string `json:"finished_at" doc:"When it finished"`
	Bytes      int64  `json:"bytes" doc:"Its size"`
}

// Archive is a resource of its kind.
type Archive = kind.Object[ArchiveSpec, ArchiveStatus]

const (
	// automaticLabel marks the archive that HCP has created with a database.
	automaticLabel = "created-with-database"
	// archiveLabel is the label of a group that has the ID of the archive in its documents.
	archiveLabel = "archive"
)

func archiveKind() kind.Kind {
	type steps = []kind.Step[ArchiveSpec, ArchiveStatus]
	applyParts := kind.ApplyParts[ArchiveSpec, ArchiveStatus]()
	return kind.Define(kind.Definition[ArchiveSpec, ArchiveStatus]{
		Name: KindArchive, Service: lrnService, CopyOf: []string{"database"}, ReservedLabel: automaticLabel,
		Summary: "A database archive has the backups of a database, and outlives it. HCP creates one with each database",
		Example: ArchiveSpec{Database: "orders"},
		Parts:   archiveParts, ForcesParts: true,
		Create:       steps{applyParts, {Name: "attach", Do: attach, Undo: detach}},
		Update:       steps{applyParts, {Name: "refresh", Do: refresh}},
		BeforeDelete: steps{{Name: "detach", Do: detach}},
		Verbs:        []kind.Verb[ArchiveSpec, ArchiveStatus]{growVerb()},
		Observe:      observeArchive, ObserveEvery: servicevms.ObserveEvery,
	})
}

func archiveParts(a Archive) []kind.Part {
	return servicevms.ArchiveParts(max(a.Spec.QuotaGiB, a.Status.GrownGiB))
}

// attach makes the archive that of its database. The first backup follows, and a condition stands until it has finished.
func attach(ctx context.Context, a *Archive) error {
	if a.Labels[automaticLabel] == "" { // The database's own create waits for this one.
		if err := servicevms.AwaitCreated(ctx, a.Job, KindDatabase, a.Spec.Database); err != nil {
			return err
		}
	}
	return point(ctx, a, true)
}

// refresh gives the members the present address of the object storage.
func refresh(ctx context.Context, a *Archive) error {
	if view, err := servicevms.Look(ctx, a.Job.Store, a.Spec.Database, a.Job.Now); err != nil || view.Labels[archiveLabel] != a.ID {
		return err
	}
	return point(ctx, a, false)
}

func point(ctx context.Context, a *Archive, takesOver bool) error {
	d, databaseErr := kind.Get[Spec, Status](ctx, a.Job.Store, a.Project, KindDatabase, a.Spec.Database)
	repository, store, err := repositoryOf(ctx, a.Job, *a, servicevms.SlotWriteKey)
	if err := cmp.Or(databaseErr, err); err != nil {
		return err
	}
	a.Status.Engine = d.Spec.Engine
	return role().Send(ctx, a.Job, d.ID, func(to *desired) {
		if takesOver || to.Labels[archiveLabel] == a.ID {
			to.Labels[archiveLabel], to.ObjectStore = a.ID, store
			to.Config.Backups = &contract.Backups{Repository: repository, RetentionDays: d.Spec.BackupRetentionDays}
		}
	})
}

func detach(ctx context.Context, a *Archive) error {
	return role().Send(ctx, a.Job, a.Spec.Database, func(to *desired) {
		if to.Labels[archiveLabel] == a.ID {
			delete(to.Labels, archiveLabel)
			to.Config.Backups, to.ObjectStore = nil, nil
		}
	})
}

// observeArchive keeps what the primary has reported, so that it is known when there is no primary any more.
func observeArchive(ctx context.Context, a *Archive, see kind.Sight) (found kind.Finding, _ error) {
	view, viewErr := servicevms.Look(ctx, see.Store, a.Spec.Database, see.Now)
	lost, err := netsync.LostSince(ctx, see.Store, buckets.RecordLost)
	if err := cmp.Or(viewErr, err); err != nil {
		return found, err
	}
	if leader := view.Leader(); view.Labels[archiveLabel] == a.ID && view.HasApplied(leader) {
		a.Status.describe(leader)
	}
	if _, isLost := lost[a.PartID(servicevms.SlotBucket)]; isLost {
		servicevms.Note(&found, "missing", "bucket_lost", "the object storage no longer has the backups; create a new archive")
		return found, nil
	}
	if len(a.Status.Backups) == 0 {
		servicevms.Note(&found, "not_restorable", "no_backup", "the first backup has not finished; see the database's conditions")
	}
	err = observeQuota(ctx, a, see, &found)
	return found, err
}

func (s *ArchiveStatus) describe(primary servicevms.Member) {
	reported := statusOf(primary)
	if len(reported.Backups) == 0 { // A new primary has yet to read the repository.
		return
	}
	s.Backups = nil
	for _, b := range reported.Backups {
		s.Backups = append(s.Backups, Backup{servicevms.Printable(b.Label), formatTime(b.FinishedAt), b.Bytes})
	}
	s.RestorableFrom = formatTime(reported.Backups[0].FinishedAt)
	s.RestorableUntil = max(s.RestorableUntil, restorableUntil(primary))
	s.VerifiedAt = max(s.VerifiedAt, formatTime(reported.VerifiedAt))
}

func restorableUntil(primary servicevms.Member) string {
	return formatTime(time.Unix(primary.Metrics[contract.MetricRestorableUntil], 0))
}
