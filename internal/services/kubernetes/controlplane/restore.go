package controlplane

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/controlplane/snapshots"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

// A restore builds a whole successor of currentDir, with the record that it has happened, and commits it with a rename.
const (
	stagingDir  = homeDir + "/staging"
	previousDir = homeDir + "/previous"
)

func (s *spec) stagedDir() string { return stagingDir + "/" + digest(s.Restore.ID) }

func (s *spec) isRestoreDue() bool {
	return s.Restore != nil && s.Restore.IsCommitted && !isAbsent(s.stagedDir())
}

// followRestore fetches a snapshot, and reports the phases that have ended.
func (r *role) followRestore(ctx context.Context, s *spec, isServing bool) error {
	if s.Restore == nil {
		return os.RemoveAll(stagingDir)
	}
	restores, err := readHistory(currentDir)
	if err != nil {
		return err
	}
	phase := s.Restore.Phase()
	switch failure, _ := r.result(phase); {
	case restores[s.Restore.ID] != 0:
		if isServing || !s.Restore.IsCommitted {
			r.finish(phase, nil)
		}
		return os.RemoveAll(stagingDir)
	case s.Restore.IsCommitted:
		// The others may have taken writes since, so this member can only get the data from them.
		return fault("snapshot_missing", "the member no longer has the snapshot that it fetched; restore the backup again")
	case failure == "":
		r.finish(phase, r.fetch(ctx, s, restores))
	}
	return nil
}

func (r *role) fetch(ctx context.Context, s *spec, restores history) error {
	if !isAbsent(s.stagedDir()) {
		return nil
	}
	const draft, snapshot = stagingDir + "/draft", stagingDir + "/draft/snapshot"
	if err := cmp.Or(os.RemoveAll(stagingDir), os.MkdirAll(draft, 0o755)); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(draft) }()
	revision, err := r.download(ctx, s, snapshot)
	if err != nil {
		return fmt.Errorf("backup %s: %w", s.Restore.Backup, err)
	}
	// The new token keeps members that have committed apart from those that have not.
	err = run(ctx, "etcdctl", "snapshot", "restore", snapshot, "--skip-hash-check", "--data-dir="+draft+"/etcd",
		"--name="+s.Member, "--initial-advertise-peer-urls="+peerURL(s.Member),
		"--initial-cluster="+s.initialCluster(), "--initial-cluster-token="+digest(s.Group+s.Restore.ID))
	restores[s.Restore.ID] = revision
	if err := cmp.Or(err, os.Remove(snapshot), restores.write(draft), flush(ctx)); err != nil {
		return err
	}
	return cmp.Or(os.Rename(draft, s.stagedDir()), flush(ctx))
}

// download gives the snapshot a revision above all that the cluster has had, so that every watcher has to list again.
// The members agree on it without talking, and no cluster has a write every microsecond.
func (r *role) download(ctx context.Context, s *spec, path string) (revision int64, _ error) {
	repository := r.repository(s, s.Restore.Repository)
	if err := checkLatest(ctx, repository, *s.Restore); err != nil {
		return 0, err
	}
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return 0, err
	}
	defer func() { _ = file.Close() }()
	source, err := repository.Load(ctx, s.Restore.Backup, file)
	if err := cmp.Or(err, s.checkSource(source)); err != nil {
		return 0, err
	}
	revision = max(s.Restore.RequestedAt.UnixMicro(), source.Revision+1e6)
	return revision, snapshots.SetRevision(file, revision)
}

// checkLatest does not choose the later backup itself, because the members might not all choose the same.
func checkLatest(ctx context.Context, repository snapshots.Repository, restore k8s.Restore) error {
	if !restore.IsLatest {
		return nil
	}
	backups, err := repository.List(ctx)
	if later := snapshots.LatestAfter(backups, restore.Backup, restore.RequestedAt); later != "" {
		return fmt.Errorf("the archive has the later backup %s, which HCP does not list; restore either by its name", later)
	}
	return err
}

func (s *spec) checkSource(source snapshots.Source) error {
	switch {
	case cmp.Or(len(source.Version)-len(s.version), strings.Compare(source.Version, s.version)) > 0:
		return fmt.Errorf("it is from Kubernetes %s, which is newer than the cluster's %s", source.Version, s.version)
	case source.PodCIDR != s.PodCIDR || source.ServiceCIDR != s.ServiceCIDR:
		return fmt.Errorf("it needs a cluster with the pod CIDR %s and the service CIDR %s", source.PodCIDR, source.ServiceCIDR)
	}
	return nil
}

func (r *role) commitRestore(ctx context.Context, s *spec) error {
	if !s.isRestoreDue() {
		return nil
	}
	if restores, err := readHistory(currentDir); err != nil || restores[s.Restore.ID] != 0 {
		return err
	}
	r.leaderMu.Lock() // Observe has the member resign.
	defer r.leaderMu.Unlock()
	if err := r.stop(ctx, scheduler, controllerManager, apiServer, etcd); err != nil {
		return err
	}
	if err := setAside(); err != nil {
		return err
	}
	return cmp.Or(os.Rename(s.stagedDir(), currentDir), flush(ctx))
}

// setAside keeps the member's data for an operator, until the next time.
func setAside() error {
	if isAbsent(currentDir) {
		return nil
	}
	return cmp.Or(os.RemoveAll(previousDir), os.Rename(currentDir, previousDir))
}

func flush(ctx context.Context) error { return run(ctx, "sync", "--file-system", homeDir) }
