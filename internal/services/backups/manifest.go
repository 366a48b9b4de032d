package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

// manifest describes a complete backup on its target. Its fields are a stored format.
type manifest struct {
	Name        string               `json:"name"`
	Description string               `json:"description,omitempty"`
	Labels      map[string]string    `json:"labels,omitempty"`
	Backup      catalog.StoredBackup `json:"backup"`
}

// record stores a backup's manifest on its target, and then its lock, so that only a complete backup has one.
func record(ctx context.Context, r backuptarget.Repository, b Backup) error {
	stored := b.Status.Private
	stored.Cluster, stored.Run, stored.WasUsable = "", "", false
	stored.Files.Dir, stored.Files.IsSaved = "", false
	content, err := json.Marshal(manifest{Name: b.Name, Description: b.Description, Labels: b.Labels, Backup: stored})
	if err == nil {
		err = r.Ledger().PutManifest(ctx, b.ID, content)
	}
	if until := b.Spec.lock(); err == nil && !until.IsZero() {
		err = r.Ledger().Lock(ctx, b.ID, until)
	}
	return err
}

// inventory is what a repository has.
type inventory struct {
	repository backuptarget.Repository
	snapshots  map[string][]backuptarget.Snapshot // by backup, the oldest first
	unloadable []backuptarget.Snapshot
	entries    map[string]backuptarget.Entry
	sizes      map[string]int64 // nil until a backup has no manifest
}

func takeInventory(ctx context.Context, r backuptarget.Repository) (*inventory, error) {
	all, err := r.Snapshots(ctx)
	if err != nil {
		return nil, err
	}
	v := &inventory{repository: r, snapshots: map[string][]backuptarget.Snapshot{}}
	slices.SortStableFunc(all, func(a, b backuptarget.Snapshot) int { return a.Time.Compare(b.Time) })
	for _, s := range all {
		if hcp.IsID(hcp.IDKindOf(KindBackup), s.Backup) {
			v.snapshots[s.Backup] = append(v.snapshots[s.Backup], s)
		} else if s.Time.IsZero() {
			v.unloadable = append(v.unloadable, s)
		}
	}
	v.entries, err = r.Ledger().Entries(ctx)
	return v, err
}

// lacking returns the snapshots of a backup that the repository does not have.
func (v *inventory) lacking(b hcp.Backup) (ids []string) {
	for _, disk := range b.Disks {
		isMeant := func(s backuptarget.Snapshot) bool { return s.IsNamed(disk.Snapshot) }
		if !slices.ContainsFunc(v.snapshots[b.ID], isMeant) && !slices.ContainsFunc(v.unloadable, isMeant) {
			ids = append(ids, disk.Snapshot)
		}
	}
	return ids
}

// latest returns one snapshot for each disk of a backup, because a retry stores a disk again. It returns none if the
// tags show that disks are missing.
func (v *inventory) latest(id string) (disks []backuptarget.Snapshot) {
	for _, s := range v.snapshots[id] {
		if i := slices.IndexFunc(disks, func(d backuptarget.Snapshot) bool { return d.Disk == s.Disk }); i >= 0 {
			disks[i] = s
		} else {
			disks = append(disks, s)
		}
	}
	if len(disks) == 0 || disks[0].Disk == "" || len(disks) < disks[0].Disks {
		return nil
	}
	return disks
}

// mayBeWhole reports whether an import of the backup is worth trying.
func (v *inventory) mayBeWhole(id string) bool {
	return v.entries[id].HasManifest || v.latest(id) != nil
}

// manifest reads a backup's manifest, or derives one from its tags.
func (v *inventory) manifest(ctx context.Context, id string) (m manifest, isDerived bool, err error) {
	content, err := v.repository.Ledger().Manifest(ctx, id)
	if err != nil {
		return m, false, err
	}
	if content != nil {
		if err = json.Unmarshal(content, &m); err == nil && (len(m.Backup.Disks) == 0 || len(v.lacking(m.Backup.Backup)) > 0) {
			err = incomplete()
		}
		return m, false, err
	}
	disks := v.latest(id)
	sizes, err := v.sizesOf(ctx, disks)
	if err == nil {
		m, err = deriveManifest(disks, sizes)
	}
	return m, true, err
}

// sizesOf asks for all sizes at once, because each call is slow. Damage in one snapshot makes that fail.
func (v *inventory) sizesOf(ctx context.Context, disks []backuptarget.Snapshot) (map[string]int64, error) {
	if len(disks) > 0 && disks[0].Share != "" { // Its tags have the size.
		return map[string]int64{}, nil
	}
	if len(disks) > 0 && v.sizes == nil {
		sizes, err := v.repository.Sizes(ctx)
		if err != nil && !backuptarget.HasReason(err, backuptarget.ReasonDamaged) {
			return nil, err
		}
		v.sizes = sizes
	}
	if len(disks) == 0 || v.sizes[disks[0].ID] > 0 {
		return v.sizes, nil
	}
	var ids []string
	for _, s := range disks {
		ids = append(ids, s.ID)
	}
	return v.repository.Sizes(ctx, ids...)
}

func incomplete() error {
	return hcp.Errorf(hcp.CodeConflict, "backup_incomplete", "the target lacks some of the backup's disks")
}

// deriveManifest describes a backup that has only tags. A VM gets 2 vCPUs and 4 GiB of memory unless its restore
// names a flavor.
func deriveManifest(snapshots []backuptarget.Snapshot, sizes map[string]int64) (m manifest, err error) {
	if len(snapshots) == 0 {
		return m, incomplete()
	}
	first := snapshots[0] // The disks are stored in their order.
	b := hcp.Backup{ID: first.Backup, Source: first.Source, TakenAt: first.Time.UTC()}
	m.Name = strings.TrimSpace(cmp.Or(first.Source, "backup")) + b.TakenAt.Format("-20060102-1504")
	if first.Share != "" {
		b.Disks = []hcp.BackupDisk{{Share: first.Share, Name: first.Disk, SizeGiB: max(first.SizeGiB, 1), Snapshot: first.ID}}
		m.Backup.Backup = b
		return m, nil
	}
	isOfVolume := len(snapshots) == 1 && first.Disk != "boot"
	for i, s := range snapshots {
		disk := hcp.BackupDisk{Name: s.Disk, SizeGiB: int(sizes[s.ID] >> 30), Key: s.Key, Wrapped: s.Wrapped, Snapshot: s.ID}
		if i > 0 || isOfVolume { // The volume's ID is lost, so it gets one that no volume has.
			disk.Volume = hcp.VolumeID(string(hcp.KindVolume) + "_" + s.ID[:32])
		}
		if disk.SizeGiB == 0 || i == 0 && !isOfVolume && s.Disk != "boot" {
			return m, incomplete()
		}
		b.Disks = append(b.Disks, disk)
	}
	m.Backup.Backup = b
	if !isOfVolume {
		m.Backup.VM = &hcp.VM{}
		m.Backup.VM.Flavor.VCPUs, m.Backup.VM.Flavor.MemoryMiB, m.Backup.VM.Flavor.DiskGiB = 2, 4096, b.Disks[0].SizeGiB
	}
	return m, nil
}
