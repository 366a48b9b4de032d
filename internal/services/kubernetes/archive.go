package kubernetes

import (
	"cmp"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// ArchiveSpec is what users set.
type ArchiveSpec struct {
	Cluster  string `json:"cluster" ref:"k8s-cluster" edge:"backs_up" kind:"immutable,column" doc:"The cluster that it backs up. An earlier archive of that keeps what it has, and gets nothing more"`
	QuotaGiB int64  `json:"quota_gib,omitempty" kind:"default=10" minimum:"0" maximum:"1048576" doc:"How much it can hold, in GiB. Defaults to 10"`

	DeletionProtection bool `json:"deletion_protection,omitempty" kind:"protects" doc:"While true, delete requests are rejected, also with force"`
}

// ArchiveStatus is what HCP sets.
type ArchiveStatus struct {
	Backups []Backup `json:"backups,omitempty" doc:"Its backups, oldest first"`
}

// Backup is a snapshot of etcd.
type Backup struct {
	Name    string `json:"name" doc:"Its name in a restore"`
	Version string `json:"version" doc:"The version of Kubernetes that wrote it"`
	TakenAt string `json:"taken_at" doc:"When it was taken"`
	Bytes   int64  `json:"bytes" doc:"Its size"`
}

// Archive is a resource of its kind.
type Archive = kind.Object[ArchiveSpec, ArchiveStatus]

const (
	// automaticLabel marks the archive that HCP has created with a cluster.
	automaticLabel = "created-with-k8s-cluster"
	// archiveLabel is the label of a group that has the ID of the archive in its documents.
	archiveLabel = "archive"
)

func archiveKind() kind.Kind {
	type steps = []kind.Step[ArchiveSpec, ArchiveStatus]
	applyParts := kind.ApplyParts[ArchiveSpec, ArchiveStatus]()
	return kind.Define(kind.Definition[ArchiveSpec, ArchiveStatus]{
		Name: KindArchive, Noun: "K8s archive", Service: lrnService, CopyOf: []string{"cluster"}, ReservedLabel: automaticLabel,
		Summary: "A K8s archive has the etcd backups of a cluster, and outlives it. HCP creates one with each cluster",
		Example: ArchiveSpec{Cluster: "prod"},
		Parts:   func(a Archive) []kind.Part { return servicevms.ArchiveParts(a.Spec.QuotaGiB) }, ForcesParts: true,

		Create:       steps{applyParts, {Name: "attach", Do: attach, Undo: detach}},
		Update:       steps{applyParts, {Name: "refresh", Do: attach}},
		BeforeDelete: steps{{Name: "detach", Do: detach}},
		Observe:      observeArchive, ObserveEvery: servicevms.ObserveEvery,
	})
}

// firstArchive is independent, so that it outlives the cluster.
func firstArchive(c Cluster) []kind.Child {
	if c.Spec.NoBackups {
		return nil
	}
	body := kind.Body{"cluster": c.ID, "labels": map[string]string{automaticLabel: c.ID}}
	return c.Status.Private.Group.FirstArchive(KindArchive, c.Name, body)
}

// attach makes a new archive that of its cluster. An update only passes on the present address of the object storage.
func attach(ctx context.Context, a *Archive) error {
	isNew := a.ObservedGeneration == 0
	c, err := awaitCluster(ctx, a.Job, a.Spec.Cluster)
	switch {
	case !isNew && hcp.IsCode(err, hcp.CodeNotFound):
		return nil
	case c.State == hcp.ResourceCreating && a.Labels[automaticLabel] != "": // The cluster's create waits for this one.
	case err != nil:
		return err
	}
	repository, store, err := repositoryOf(ctx, a.Job, *a, servicevms.SlotWriteKey)
	if err != nil {
		return err
	}
	return role().Send(ctx, a.Job, c.ID, func(to *desired) {
		if isNew || to.Labels[archiveLabel] == a.ID {
			to.Labels[archiveLabel], to.ObjectStore = a.ID, store
			to.Config.Backups = &k8s.Backups{Repository: repository, RetentionDays: c.Spec.BackupRetentionDays}
		}
	})
}

func detach(ctx context.Context, a *Archive) error {
	return role().Send(ctx, a.Job, a.Spec.Cluster, func(to *desired) {
		if to.Labels[archiveLabel] == a.ID {
			delete(to.Labels, archiveLabel)
			to.Config.Backups = nil
		}
	})
}

func repositoryOf(ctx context.Context, job *kind.Job, a Archive, key kind.Slot) (k8s.Repository, *protocol.ObjectStore, error) {
	r, store, err := servicevms.RepositoryOf(ctx, kind.Instance[Service](job.Services).Providers, a, key)
	return k8s.Repository(r), store, err
}

func observeArchive(ctx context.Context, a *Archive, see kind.Sight) (found kind.Finding, _ error) {
	view, viewErr := servicevms.Look(ctx, see.Store, a.Spec.Cluster, see.Now)
	lost, err := netsync.LostSince(ctx, see.Store, buckets.RecordLost)
	a.Status.Backups = backupsIn(*a, view)
	if _, isLost := lost[a.PartID(servicevms.SlotBucket)]; isLost {
		servicevms.Note(&found, "missing", "bucket_lost", "the object storage no longer has the backups; create a new archive")
	} else if len(a.Status.Backups) == 0 {
		servicevms.Note(&found, "not_restorable", "no_backup", "the first backup has not finished; see the cluster's conditions")
	}
	return found, cmp.Or(viewErr, err)
}

// backupsIn returns what the leader reports of an archive, or else what it has reported last.
func backupsIn(a Archive, view servicevms.View) (backups []Backup) {
	reported := statusOf(view.Leader()).Backups
	if view.Labels[archiveLabel] != a.ID || !view.HasApplied(view.Leader()) || len(reported) == 0 {
		return a.Status.Backups
	}
	for _, b := range reported {
		backups = append(backups, Backup{servicevms.Printable(b.Name), servicevms.Printable(b.Version), formatTime(b.TakenAt), b.Bytes})
	}
	return backups
}

// lastBackup gives the archive what a cluster has at its delete, unless that is forced.
func lastBackup(ctx context.Context, c *Cluster) error {
	view, lookErr := servicevms.Look(ctx, c.Job.Store, c.ID, c.Job.Now)
	isNeeded, err := servicevms.NeedsMembers(ctx, c.Job)
	if err := cmp.Or(lookErr, err); err != nil || !isNeeded {
		return err
	}
	isFinal := c.Status.Private.IsArchived && view.IsShutDown() // One that has survived an earlier delete may have taken writes.
	if err := view.CheckDelete(ctx, c.Job.Store); err != nil || isFinal || view.Labels[archiveLabel] == "" {
		return err
	}
	if err := requireBackup(ctx, c, "force"); err != nil {
		return err
	}
	view, lookErr = servicevms.Look(ctx, c.Job.Store, c.ID, c.Job.Now)
	a, err := kind.Get[ArchiveSpec, ArchiveStatus](ctx, c.Job.Store, c.Project, KindArchive, view.Labels[archiveLabel])
	if err == nil && !slices.Equal(a.Status.Backups, backupsIn(a, view)) {
		return kind.Pending{} // The list goes with the members, so the archive's observer must have it first.
	}
	c.Status.Private.IsArchived = true
	return lookErr
}
