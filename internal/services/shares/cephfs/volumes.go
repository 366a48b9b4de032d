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
	Path      string `json:"path"`
	Pool      string `json:"data_pool"`
	Namespace string `json:"pool_namespace"`
	Bytes     int64  `json:"bytes_used"`
	Limit     any    `json:"bytes_quota"` // a number, or "infinite"
}

func (s storage) info(ctx context.Context, volume string) (i info, err error) {
	err = s.subvolume(ctx, &i, "info", volume)
	return i, err
}

func (s storage) Create(ctx context.Context, volume string, owner hcp.ProjectID, limitBytes int64) error {
	_, err := s.info(ctx, volume)
	if filestore.IsLost(err) { // A second create would reset the mode and the limit.
		if err = s.ceph(ctx, nil, "fs", "subvolumegroup", "create", s.fileSystem, s.group); err == nil {
			err = s.subvolume(ctx, nil, "create", volume, "--size", fmt.Sprint(limitBytes), "--mode", "1777", "--namespace-isolated")
		}
	}
	if err != nil {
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
	err = s.run(ctx, nil, "rados", "--pool", i.Pool, "--namespace", i.Namespace, "rm", recoveryObject)
	if err := unless(err, "No such file"); err != nil {
		return err
	}
	return unless(s.subvolume(ctx, nil, "rm", volume))
}

func userOf(volume string) string { return "hcp-" + volume }

func (s storage) Grant(ctx context.Context, volume string) (nfs.Backing, error) {
	i, err := s.info(ctx, volume)
	b := nfs.Backing{Monitors: s.monitors, FileSystem: s.fileSystem, Path: i.Path, Pool: i.Pool, Namespace: i.Namespace, User: userOf(volume)}
	if err != nil {
		return b, err
	}
	if err := s.subvolume(ctx, nil, "authorize", volume, b.User); err != nil {
		return b, err
	}
	var user struct{ Key string }
	if err := s.ceph(ctx, &user, "auth", "get-key", "client."+b.User); err != nil { // Ceph 16 prints none for authorize.
		return b, err
	}
	b.Key = user.Key
	return b, b.Check() // Without a namespace, the key would open the objects of all shares.
}

func (s storage) Revoke(ctx context.Context, volume string) error {
	if err := unless(s.subvolume(ctx, nil, "deauthorize", volume, userOf(volume)), "doesn't exist"); err != nil {
		return err
	}
	return unless(s.subvolume(ctx, nil, "evict", volume, userOf(volume)))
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

// readRoot uses the bindings that come with the ceph command. That command reports only a sum of sizes, which lags.
const readRoot = `
import cephfs, json, os, sys
fs = cephfs.LibCephFS(auth_id=sys.argv[3])
fs.conf_set("client_permissions", "false")
parent, name = os.path.split(sys.argv[2].encode())
fs.mount(mount_root=parent, filesystem_name=sys.argv[1].encode())
root = fs.opendir(name)
entries = [fs.readdir(root) for _ in (".", "..", "another")]
is_empty = entries[-1] is None and fs.getxattr(name, "ceph.dir.entries") == b"0"  # readdir also returns None after an error.
print(json.dumps({"empty": is_empty, "parent": fs.stat("/").st_ino}))
fs.closedir(root)
fs.shutdown()
`

type root struct {
	IsEmpty bool `json:"empty"`
	// Parent is the inode of the directory in which Ceph takes the subvolume's snapshots.
	Parent uint64 `json:"parent"`
}

// root lets its program finish after the caller has given up. The MDS would hold up the share's writers for a minute to
// wait for a client that was killed.
func (s storage) root(ctx context.Context, volume string) (root, error) {
	i, err := s.info(ctx, volume)
	if err != nil {
		return root{}, err
	}
	var r root
	ended := make(chan error, 1)
	go func() {
		ended <- s.run(context.WithoutCancel(ctx), &r, "/usr/bin/python3", "-I", "-c", readRoot, s.fileSystem, i.Path, s.user)
	}()
	select {
	case err := <-ended:
		return r, err
	case <-ctx.Done():
		return root{}, unavailable(ctx.Err())
	}
}

func (s storage) IsEmpty(ctx context.Context, volume string) (bool, error) {
	r, err := s.root(ctx, volume)
	return r.IsEmpty, err
}

func (s storage) Snapshot(ctx context.Context, volume, name string) (string, error) {
	r, err := s.root(ctx, volume)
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
	return fmt.Sprintf(".snap/_%s_%d", name, r.Parent), nil
}

func (s storage) Snapshots(ctx context.Context, volume string) ([]string, error) {
	return s.names(ctx, "snapshot ls", volume)
}

func (s storage) RemoveSnapshot(ctx context.Context, volume, name string) error {
	return unless(s.subvolume(ctx, nil, "snapshot rm", volume, name), "ENOENT: snapshot '")
}
