package controlplane

import (
	"context"
	"io"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/controlplane/snapshots"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// maxListedBackups keeps a report within its limit.
const maxListedBackups = 400

// archive is the last listing of a bucket.
type archive struct {
	bucket  string
	backups []k8s.Backup
}

func (r *role) repository(s *spec, where k8s.Repository) snapshots.Repository {
	return snapshots.Repository{Repository: where, Endpoint: "https://" + agent.ObjectStoreAddress, Client: s.group, Clock: r.clk}
}

// backUp decides from the bucket alone, so a new leader neither repeats nor skips a backup.
func (r *role) backUp(ctx context.Context, s *spec) error {
	if s.Backups == nil {
		return nil
	}
	repository, request := r.repository(s, s.Backups.Repository), s.Backups.Request
	if _, hasEnded := r.result(request); hasEnded {
		request = ""
	}
	backups, err := r.list(ctx, repository)
	isDue := err == nil && snapshots.IsDue(backups, request, r.clk.Now())
	if isDue {
		if err = s.save(ctx, repository, snapshots.Name(r.clk.Now(), s.version, request)); err == nil {
			_, err = r.list(ctx, repository)
		}
	}
	if request != "" && ctx.Err() == nil {
		r.finish(request, err)
	}
	if err != nil || !isDue {
		return err
	}
	return r.prune(ctx, repository, backups)
}

func (r *role) list(ctx context.Context, repository snapshots.Repository) ([]k8s.Backup, error) {
	backups, err := repository.List(ctx)
	if err == nil {
		r.update(func(st *state) { st.archive = archive{repository.Bucket, backups} })
	}
	return backups, err
}

func (s *spec) save(ctx context.Context, repository snapshots.Repository, name string) error {
	e, err := s.etcdStatus(ctx)
	if err != nil {
		return err
	}
	source := snapshots.Source{Version: s.version, PodCIDR: s.PodCIDR, ServiceCIDR: s.ServiceCIDR, Revision: e.Header.Revision}
	return repository.Save(ctx, name, homeDir+"/upload", source, func(w io.Writer) error { return s.writeSnapshot(ctx, w) })
}

// prune takes the backups from before one that has just been read back.
func (r *role) prune(ctx context.Context, repository snapshots.Repository, older []k8s.Backup) error {
	s := r.current().spec // The retention may have grown during the backup.
	if s.Backups == nil || s.Backups.Repository != repository.Repository {
		return nil
	}
	for _, name := range snapshots.Expired(older, s.Backups.RetentionDays, r.clk.Now()) {
		if r.current().spec.IsRestoring(name) {
			continue
		}
		if err := repository.Delete(ctx, name); err != nil {
			return fault("retention", "the expired backup %s cannot be deleted: %v", name, err)
		}
	}
	_, err := r.list(ctx, repository)
	return err
}

func overdue(backups []k8s.Backup, now time.Time) []protocol.Condition {
	if len(backups) == 0 || now.Sub(backups[len(backups)-1].TakenAt) < 2*snapshots.Interval {
		return nil
	}
	return []protocol.Condition{{Type: "backup_overdue", Reason: "no_recent_backup", Message: "the newest backup is over two hours old"}}
}
