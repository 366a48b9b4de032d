package kubernetes

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

func needsArchive(c Cluster) error {
	if c.Status.Archive == "" {
		return errNoArchive
	}
	return nil
}

var errNoArchive = hcp.Errorf(hcp.CodeConflict, "no_archive", "the cluster has no archive").WithHint("run hcpctl k8s-archive create")

func backUp(ctx context.Context, c *Cluster) error {
	view, err := role().Change(ctx, c.Job, c.ID, func(to *desired) {
		if to.Config.Backups != nil {
			to.Config.Backups.Request = string(c.Job.ID)
		}
	})
	switch {
	case err != nil:
		return err
	case view.Labels[archiveLabel] == "":
		return errNoArchive
	}
	return awaitResults(c.Job, view, "backup", string(c.Job.ID), 1)
}

// leaderGrace outlasts an election, and the members' reconnection after a restart of hcpd.
const leaderGrace = time.Minute

// requireBackup precedes a step that discards the cluster's objects. The error names the option that goes without it.
func requireBackup(ctx context.Context, c *Cluster, override string) error {
	view, err := group().Look(ctx, c)
	if err != nil {
		return err
	}
	cause := "the API server is down"
	if view.Leader().Name != "" {
		if err = backUp(ctx, c); !hcp.IsCode(err, hcp.CodeConflict) {
			return err
		}
		cause = hcp.AsError(err).Message
	} else if c.Job.Now.Sub(c.Job.Current().StartedAt) < leaderGrace {
		return view.Wait(c.Job, cause)
	}
	return hcp.Errorf(hcp.CodeConflict, "backup_failed", "the cluster's objects were kept, because they cannot be backed up: %s", cause).
		WithHint("remove the cause and try again, or use " + override + ", which discards the changes since the last backup")
}

// awaitResults returns nil once a number of members have reported the success of a task.
func awaitResults(job *kind.Job, view servicevms.View, task, key string, needed int) error {
	waiting := "no member has finished the " + task
	for _, m := range view.Members {
		switch failure, hasEnded := statusOf(m).Results[key]; {
		case failure != "":
			return hcp.Errorf(hcp.CodeConflict, task+"_failed", "member %s: %s", m.Name, servicevms.Printable(failure)).
				WithHint("read the cluster's conditions and logs")
		case hasEnded:
			needed--
		case !m.IsHeard():
			waiting = "member " + m.Name + " does not report"
		}
	}
	if needed <= 0 {
		return nil
	}
	return cmp.Or(view.Await(job), view.Wait(job, waiting))
}

const latest = "latest"

// RestoreArgs are the arguments of the verb restore.
type RestoreArgs struct {
	Backup  string `json:"backup" pattern:"^[A-Za-z0-9][A-Za-z0-9._-]*$" maxLength:"128" doc:"The name of a backup in the archive, or latest"`
	Archive string `json:"archive,omitempty" ref:"k8s-archive" doc:"The K8s archive that has the backup. Defaults to the cluster's own"`

	SkipBackup bool `json:"skip_backup,omitempty" doc:"Do not back up the present state first. The changes since the last backup are lost"`
}

// restoreLabel is the label of a group that has the ID of the restore in its documents, which is that of its job.
const restoreLabel = "restore"

// unfinishedRestore is stored from when a backup has been fetched until a restore or a reapply has succeeded.
type unfinishedRestore struct {
	Backup string `json:"backup"`
	// IsCommitted says that members may have replaced their data.
	IsCommitted bool `json:"committed,omitempty"`
}

func restoreSteps() []step {
	return []step{
		{Name: "fetch_backup", Do: fetchBackup, Undo: withdrawRestore},
		{Name: "back_up_present_state", Do: backUpPresentState},
		{Name: "replace_data", Do: replaceData, Irreversible: true, Overwrites: func(Cluster) bool { return true }},
		{Name: "end_restore", Do: withdrawRestore, Irreversible: true},
	}
}

func fetchBackup(ctx context.Context, c *Cluster) error {
	args := kind.ArgsOf[RestoreArgs](*c)
	if args.Archive = cmp.Or(args.Archive, c.Status.Archive); args.Archive == "" {
		return errNoArchive
	}
	view, viewErr := group().Look(ctx, c)
	a, err := kind.Get[ArchiveSpec, ArchiveStatus](ctx, c.Job.Store, c.Project, KindArchive, args.Archive)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		err = hcp.NotFound("K8s archive")
	}
	if err := cmp.Or(viewErr, err); err != nil {
		return err
	}
	isLatest := args.Backup == latest // The list may be outdated, so the members check that.
	if backups := backupsIn(a, view); isLatest && len(backups) > 0 {
		args.Backup = backups[len(backups)-1].Name
		if earlier := c.Status.Private.Restore.Backup; earlier != "" && earlier != args.Backup {
			return hcp.Errorf(hcp.CodeConflict, "ambiguous_backup", "the restore of %s has not finished, and the latest backup "+
				"may have the state that it was to replace", earlier).WithHint("name the backup; hcpctl k8s-archive describe lists them")
		}
	}
	repository, store, err := repositoryOf(ctx, c.Job, a, servicevms.SlotReadKey)
	if err != nil {
		return err
	}
	restore := k8s.Restore{ID: string(c.Job.ID), Repository: repository, Backup: args.Backup, IsLatest: isLatest, RequestedAt: c.Job.Now}
	view, err = role().Change(ctx, c.Job, c.ID, func(to *desired) {
		if r := to.Config.Restore; r == nil || r.ID != restore.ID { // The latest backup may be another by now.
			to.Config.Restore, to.ObjectStore, to.Labels[restoreLabel] = &restore, store, restore.ID
		}
		restore = *to.Config.Restore
	})
	if err == nil && a.Spec.Cluster != c.ID {
		err = holdBackup(ctx, c.Job, a.Spec.Cluster, restore.Backup)
	}
	if err := cmp.Or(err, awaitResults(c.Job, view, "restore", restore.Phase(), c.Spec.Members)); err != nil {
		return err
	}
	c.Status.Private.Restore.Backup = restore.Backup
	return nil
}

// holdLabel, followed by the ID of a job, is the label of a group whose documents hold a backup for that job.
const holdLabel = "held-by-"

// holdBackup keeps another cluster from expiring one of its backups, until releaseBackups finds that the job has ended.
func holdBackup(ctx context.Context, job *kind.Job, cluster, backup string) error {
	return role().Send(ctx, job, cluster, func(to *desired) {
		if to.Config.HeldBackups == nil {
			to.Config.HeldBackups = map[string]string{}
		}
		to.Config.HeldBackups[string(job.ID)], to.Labels[holdLabel+string(job.ID)] = backup, backup
	})
}

// releaseBackups ends the holds of the jobs that have ended, in whatever way.
func (p *Provisioner) releaseBackups(ctx context.Context, cluster string, view servicevms.View) error {
	for label := range view.Labels {
		id, isHold := strings.CutPrefix(label, holdLabel)
		if !isHold {
			continue
		}
		err := p.editAfterJob(ctx, cluster, id, func(to *desired) {
			delete(to.Config.HeldBackups, id)
			delete(to.Labels, label)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// backUpPresentState lets a restore be reverted.
func backUpPresentState(ctx context.Context, c *Cluster) error {
	if kind.ArgsOf[RestoreArgs](*c).SkipBackup {
		return nil
	}
	return requireBackup(ctx, c, "skip_backup")
}

// replaceData withdraws a restore that has failed on all members. One that returned later would discard the writes since.
func replaceData(ctx context.Context, c *Cluster) error {
	if r := &c.Status.Private.Restore; !r.IsCommitted { // It is stored first, because an abandoned call saves no status.
		r.IsCommitted = true
		return kind.Pending{After: time.Millisecond}
	}
	var phase string
	view, err := role().Change(ctx, c.Job, c.ID, func(to *desired) {
		if r := to.Config.Restore; r != nil {
			r.IsCommitted = true
			phase = r.Phase()
		}
	})
	if err == nil && phase == "" {
		return hcp.Errorf(hcp.CodeConflict, "restore_failed", "no member has finished the restore").WithHint("restore the backup again")
	}
	err = cmp.Or(err, awaitResults(c.Job, view, "restore", phase, c.Spec.Members), view.AwaitOthers(c.Job, ""))
	switch {
	case err == nil:
		c.Status.Private.Restore = unfinishedRestore{}
	case hcp.IsCode(err, hcp.CodeConflict) && countRestored(view) == 0:
		return cmp.Or(withdrawRestore(ctx, c), err)
	}
	return err
}

// countRestored returns how many members serve the restored data, which takes a quorum of them.
func countRestored(view servicevms.View) (n int) {
	phase := k8s.Restore{ID: view.Labels[restoreLabel], IsCommitted: true}.Phase()
	for _, m := range view.Members {
		if failure, hasEnded := statusOf(m).Results[phase]; hasEnded && failure == "" {
			n++
		}
	}
	return n
}

func withdrawRestore(ctx context.Context, c *Cluster) error {
	return role().Send(ctx, c.Job, c.ID, func(to *desired) { dropRestore(to, string(c.Job.ID)) })
}

func dropRestore(to *desired, id string) {
	if r := to.Config.Restore; r != nil && r.ID == id {
		to.Config.Restore = nil
		delete(to.Labels, restoreLabel)
	}
}

// dropAbandonedRestore withdraws one whose job has ended without doing so. It stays while a member needs it to rejoin the others.
func (p *Provisioner) dropAbandonedRestore(ctx context.Context, cluster string, view servicevms.View) error {
	id := view.Labels[restoreLabel]
	if restored := countRestored(view); id == "" || 0 < restored && restored < len(view.Members) {
		return nil
	}
	return p.editAfterJob(ctx, cluster, id, func(to *desired) { dropRestore(to, id) })
}

// editAfterJob edits a cluster's documents if a job has ended.
func (p *Provisioner) editAfterJob(ctx context.Context, cluster, id string, edit func(*desired)) error {
	if isObserving, err := p.IsObserving(ctx); err != nil || isObserving {
		return err
	}
	job, err := p.Store.GetJob(ctx, "", hcp.JobID(id))
	if job.State.Final() || hcp.IsCode(err, hcp.CodeNotFound) {
		_, err = role().Edit(ctx, p.Hub, cluster, edit)
	}
	return err
}
