package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// RecordRepository is the kind of the records that hold a Repository. Their parent is the target.
const RecordRepository persistence.RecordKind = "backup-repository"

// Repository is what HCP knows about a backup repository. Without a record, nothing is wrong with it.
type Repository struct {
	Target string        `json:"target"` // the provider's ID
	Name   hcp.ProjectID `json:"name"`   // the ID of the project that created it
	// ImportedInto is the project that has its backups, if an operator has imported them.
	ImportedInto hcp.ProjectID `json:"imported_into,omitempty"`

	// DamagedAt is when a read last found new damage. Backups share data, so it stays until the repository passes a check.
	DamagedAt time.Time `json:"damaged_at,omitzero"`
	// Unreadable has the snapshots that are damaged, and Gone those that the repository lacks.
	Unreadable []string `json:"unreadable,omitempty"`
	Gone       []string `json:"gone,omitempty"`
	// Differing has the time of each full read that, with the changes tracked since, has differed from a later one.
	Differing []time.Time `json:"differing,omitempty"`

	// IsMissing is set while a working target lacks the repository of usable backups, or their key does not open it.
	IsMissing bool `json:"is_missing,omitempty"`
	// UnscannedSince is when the first of the scans that have failed in a row ended, and ScanError is the last one's cause.
	UnscannedSince time.Time `json:"unscanned_since,omitzero"`
	ScanError      string    `json:"scan_error,omitempty"`

	// Unknown is how many of its backups the store lacked in the last scan. They cannot be counted if it NeedsKey.
	Unknown  int  `json:"unknown,omitempty"`
	NeedsKey bool `json:"needs_key,omitempty"`
	// UnknownKeys has the IDs of the vault keys that the encrypted disks of those backups need.
	UnknownKeys []string `json:"unknown_keys,omitempty"`
}

// ID identifies the repository among those of all targets.
func (r Repository) ID() string { return r.Target + "/" + string(r.Name) }

// Project is the project whose backups it holds.
func (r Repository) Project() hcp.ProjectID { return cmp.Or(r.ImportedInto, r.Name) }

// IsDamaged reports whether a backup that has not been read since may be damaged too.
func (r Repository) IsDamaged() bool { return !r.DamagedAt.IsZero() }

// AddUnknown counts a backup that the store lacks, given the keys of its disks.
func (r *Repository) AddUnknown(keys []string) {
	r.Unknown++
	all := slices.DeleteFunc(slices.Concat(r.UnknownKeys, keys), func(id string) bool { return id == "" })
	if len(all) > 0 {
		slices.Sort(all)
		r.UnknownKeys = slices.Compact(all)
	}
}

// CannotRestore reports whether one of a backup's disks is known to be unreadable.
func (r Repository) CannotRestore(b hcp.Backup) bool {
	return slices.ContainsFunc(b.Disks, func(d hcp.BackupDisk) bool {
		return slices.Contains(r.Unreadable, d.Snapshot) || slices.Contains(r.Gone, d.Snapshot)
	})
}

// MayLackChanges reports whether a backup consists of changes that a later full read has put in doubt.
func (r Repository) MayLackChanges(b hcp.Backup) bool {
	return slices.ContainsFunc(b.Disks, func(d hcp.BackupDisk) bool { return slices.ContainsFunc(r.Differing, d.WholeAt.Equal) })
}

// NoteDifferences records the disks of a backup whose comparison has failed.
func NoteDifferences(ctx context.Context, store persistence.Store, b hcp.Backup) error {
	return UpdateRepository(ctx, store, b.Target, b.Project, func(r *Repository) {
		for _, d := range b.Disks {
			if d.Comparison == hcp.BackupDiffered && !slices.ContainsFunc(r.Differing, d.Parent.WholeAt.Equal) {
				r.Differing = append(r.Differing, d.Parent.WholeAt)
			}
		}
	})
}

// ReadRepository returns a repository and the version of its record, which is 0 if it has none.
func ReadRepository(ctx context.Context, store persistence.Catalogue, target string, name hcp.ProjectID) (Repository, int64, error) {
	r := Repository{Target: target, Name: name}
	record, err := store.GetRecord(ctx, RecordRepository, r.ID())
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return r, 0, nil
	} else if err == nil {
		err = json.Unmarshal(record.Body, &r)
	}
	return r, record.Version, err
}

// Change returns the change that stores the repository over a version of its record.
func (r Repository) Change(version int64) persistence.RecordChange {
	body, _ := json.Marshal(r) // Strings, numbers and times always encode.
	record := persistence.Record{Kind: RecordRepository, ID: r.ID(), Parent: r.Target, Version: version, Body: body}
	return persistence.RecordChange{Record: record}
}

// UpdateRepository applies edit to the stored repository, and starts over if another node was faster.
func UpdateRepository(ctx context.Context, store persistence.Store, target string, name hcp.ProjectID, edit func(*Repository)) error {
	for {
		before, version, err := ReadRepository(ctx, store, target, name)
		if err != nil {
			return err
		}
		after := before
		after.Unreadable, after.Gone = slices.Clone(before.Unreadable), slices.Clone(before.Gone)
		after.Differing = slices.Clone(before.Differing)
		if edit(&after); reflect.DeepEqual(before, after) {
			return nil
		}
		err = store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{after.Change(version)}})
		if refusal, isRefused := persistence.RefusalOf(err); !isRefused || refusal.Kind != persistence.RefusedVersion {
			return err
		}
	}
}

// WithSnapshot adds a snapshot to a list, unless that has it.
func WithSnapshot(snapshots []string, id string) []string {
	if id == "" || slices.Contains(snapshots, id) {
		return snapshots
	}
	return append(snapshots, id)
}
