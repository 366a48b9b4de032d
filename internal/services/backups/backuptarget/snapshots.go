package backuptarget

import (
	"context"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/backups/restic"
)

// Snapshot is one disk in a repository, as its tags describe it. One that cannot be loaded has only its ID.
type Snapshot struct {
	ID     string
	Time   time.Time
	Backup string // the ID
	Source string
	Disk   string
	// Key and Wrapped are as in hcp.BackupDisk.
	Key, Wrapped string
	// Share and SizeGiB are as in hcp.BackupDisk. Only the snapshot of a share has them.
	Share   string
	SizeGiB int
	// Disks is how many disks the whole backup has. Release 48b4a5ad did not record it.
	Disks int
}

func (r resticRepository) Snapshots(ctx context.Context) ([]Snapshot, error) {
	files, err := r.storage.children(ctx, path.Join(r.folder, "snapshots"))
	if err != nil {
		return nil, classify(err)
	}
	all, err := r.restic.List(ctx)
	var snapshots []Snapshot
	for _, id := range files {
		if len(id) == 64 && !slices.ContainsFunc(all, func(s restic.Snapshot) bool { return s.ID == id }) {
			snapshots = append(snapshots, Snapshot{ID: id})
		}
	}
	for _, s := range all {
		tags, _ := url.ParseQuery(strings.Join(s.Tags, "&")) // Other programs' tags need not be valid.
		disks, _ := strconv.Atoi(tags.Get("disks"))
		gib, _ := strconv.Atoi(tags.Get("gib"))
		snapshots = append(snapshots, Snapshot{
			ID: s.ID, Time: s.Time, Backup: tags.Get("backup"), Source: tags.Get("source"), Disk: tags.Get("disk"), Disks: disks,
			Key: tags.Get("key"), Wrapped: tags.Get("wrapped"), Share: tags.Get("share"), SizeGiB: gib,
		})
	}
	return snapshots, classify(err)
}

func (r resticRepository) Sizes(ctx context.Context, snapshots ...string) (map[string]int64, error) {
	sizes, err := r.restic.Sizes(ctx, diskFile, snapshots...)
	return sizes, classify(err)
}

// IsNamed reports whether a backup's record means this snapshot. Before version 0.15, restic reports short IDs.
func (s Snapshot) IsNamed(id string) bool { return id != "" && strings.HasPrefix(s.ID, id) }
