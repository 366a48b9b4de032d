package cephfs

import (
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

// recoveryObject is where Ganesha lists the clients that may reclaim their locks.
const recoveryObject = "node0_recov"

type info struct {
	State     string `json:"state"`
	Path      string `json:"path"`
	Pool      string `json:"data_pool"`
	Namespace string `json:"pool_namespace"`
	Bytes     int64  `json:"bytes_used"`
	Limit     any    `json:"bytes_quota"` // a number, or "infinite"
}

func (s storage) info(ctx context.Context, volume string) (i info, err error) {
	err = s.subvolume(ctx, &i, "info", volume)
	if err == nil && i.State == "snapshot-retained" { // Someone has removed it with --retain-snapshots.
		return i, filestore.Lost()
	}
	return i, err
}

func (s storage) Create(ctx context.Context, volume string, owner hcp.ProjectID, limitBytes int64) error {
	_, err := s.info(ctx, volume)
	if filestore.IsLost(err) { // A second create would reset the mode and the limit.
		if err = s.ceph(ctx, nil, "fs", "subvolumegroup", "create", s.fileSystem, s.group); err == nil {
			err = s.subvolume(ctx, nil, "create", volume, "--size", fmt.Sprint(limitBytes), "--mode", "1777", "--namespace-isolated")
		}
	}
	if err != nil || owner == "" {
		return err
	}
	return s.subvolume(ctx, nil, "metadata set", volume, "project", string(owner))
}

func (s storage) Resize(ctx context.Context, volume string, limitBytes int64) error {
	// Writers can overshoot a limit, so a larger one may still be below the usage.
	u, err := s.Usage(ctx, volume)
	if err != nil {
		return err
	}
	args := []string{volume, fmt.Sprint(limitBytes)}
	if limitBytes < u.LimitBytes || u.LimitBytes == 0 {
		args = append(args, "--no_shrink")
	}
	if err = s.subvolume(ctx, nil, "resize", args...); says(err, "would be lesser than") {
		return filestore.BelowUsage()
	}
	return err
}

func (s storage) Remove(ctx context.Context, volume string) error {
	i, err := s.info(ctx, volume)
	if err != nil {
		return unless(err)
	}
	if err := s.Revoke(ctx, volume); err != nil {
		return err
	}
	for _, object := range []string{recoveryObject, nfs.LeaseObject} {
		// On a full pool, the removal would otherwise wait for the space that only this delete can free.
		err := s.run(ctx, nil, "rados", "--pool", i.Pool, "--namespace", i.Namespace, "rm", "--force-full", object)
		if err := unless(err, "No such file"); err != nil {
			return err
		}
	}
	err = s.subvolume(ctx, nil, "rm", volume)
	if says(err, "ENOTEMPTY") {
		return filestore.HasSnapshots()
	}
	return unless(err)
}

func userOf(volume string) string { return "hcp-" + volume }

func (s storage) Grant(ctx context.Context, volume string) (nfs.Backing, error) {
	i, err := s.info(ctx, volume)
	b := nfs.Backing{Monitors: s.monitors, FileSystem: s.fileSystem, Path: i.Path, Pool: i.Pool, Namespace: i.Namespace, User: userOf(volume)}
	if err != nil {
		return b, err
	}
	if i.Namespace == "" { // The key would open the objects of all shares. A manager that fails during the create leaves it so.
		return b, hcp.Errorf(hcp.CodeConflict, "volume_incomplete", "the file storage has not finished creating the share").
			WithHint("delete the share with --force, and create it again")
	}
	// Ceph forgets that it has created a user if it fails while it rewrites its record, as on a full pool.
	if err := s.subvolume(ctx, nil, "authorize", volume, b.User, "--allow_existing_id"); err != nil {
		return b, err
	}
	var user struct{ Key string }
	if err := s.ceph(ctx, &user, "auth", "get-key", "client."+b.User); err != nil { // Ceph 16 prints none for authorize.
		return b, err
	}
	b.Key = user.Key
	return b, b.Check()
}

// Revoke deletes the key itself if deauthorize has left it, which that does on a full pool and for a lost subvolume.
func (s storage) Revoke(ctx context.Context, volume string) error {
	user := userOf(volume)
	_ = s.subvolume(ctx, nil, "deauthorize", volume, user) // Only the key's absence counts.
	err := s.ceph(ctx, nil, "auth", "get-key", "client."+user)
	if err == nil {
		err = s.ceph(ctx, nil, "auth", "rm", "client."+user)
	}
	if err := unless(err, "ENOENT"); err != nil {
		return err
	}
	return unless(s.subvolume(ctx, nil, "evict", volume, user))
}

func (s storage) names(ctx context.Context, verb string, args ...string) (names []string, err error) {
	var entries []struct{ Name string }
	err = s.subvolume(ctx, &entries, verb, args...)
	for _, e := range entries {
		names = append(names, e.Name)
	}
	return names, err
}

func (s storage) Volumes(ctx context.Context) ([]string, error) {
	names, err := s.names(ctx, "ls")
	return names, unless(err) // The first share creates the group.
}

func (s storage) Owner(ctx context.Context, volume string) (hcp.ProjectID, error) {
	var metadata struct{ Project hcp.ProjectID }
	err := s.subvolume(ctx, &metadata, "metadata ls", volume)
	return metadata.Project, err
}

func (s storage) Usage(ctx context.Context, volume string) (filestore.Usage, error) {
	i, err := s.info(ctx, volume)
	limit, _ := i.Limit.(float64)
	return filestore.Usage{Bytes: i.Bytes, LimitBytes: int64(limit)}, err
}

func (s storage) Snapshot(ctx context.Context, volume, name string) (string, error) {
	inode, err := s.snapshotRoot(ctx, volume)
	if err != nil {
		return "", err
	}
	switch err := s.subvolume(ctx, nil, "snapshot create", volume, name); {
	case says(err, "EMLINK"):
		return "", hcp.Errorf(hcp.CodeConflict, "too_many_snapshots", "the share has as many snapshots as the file storage allows").
			WithHint("delete one first")
	case err != nil && !says(err, "EEXIST"):
		return "", err
	}
	return fmt.Sprintf(".snap/_%s_%d", name, inode), nil
}

func (s storage) Snapshots(ctx context.Context, volume string) ([]string, error) {
	return s.names(ctx, "snapshot ls", volume)
}

func (s storage) RemoveSnapshot(ctx context.Context, volume, name string) error {
	err := s.subvolume(ctx, nil, "snapshot rm", volume, name)
	if says(err, "failed to remove snapshot metadata") { // The pool is full. --force alone would also hide a missing file system.
		err = s.subvolume(ctx, nil, "snapshot rm", volume, name, "--force")
	}
	return unless(err, "ENOENT: snapshot '")
}
