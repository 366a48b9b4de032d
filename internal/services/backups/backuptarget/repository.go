package backuptarget

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/services/backups/restic"
)

// storage is where a target keeps its repositories. Names are relative to its root, and have slashes.
type storage interface {
	// list returns some of the files below a folder, and config if that is one of them.
	list(ctx context.Context, folder string) ([]string, error)
	// remove does nothing if the file does not exist.
	remove(ctx context.Context, name string) error
	// size is 0 for a file that does not exist.
	size(ctx context.Context, name string) (int64, error)
	// children returns the base names of all files and folders in a folder, which need not exist.
	children(ctx context.Context, folder string) ([]string, error)
	// sizes is children with the size of each file.
	sizes(ctx context.Context, folder string) (map[string]int64, error)
	// get returns nil for a file that does not exist.
	get(ctx context.Context, name string) ([]byte, error)
	// getRange fills p. For a file that is missing or too short, its error is fs.ErrNotExist.
	getRange(ctx context.Context, name string, p []byte, offset int64) error
	put(ctx context.Context, name string, content []byte) error
	// publish is put for a file that must not exist unless it is whole.
	publish(ctx context.Context, name string, content []byte) error
	// checkMounted fails if a missing repository may be a missing mount.
	checkMounted(ctx context.Context) error
	// checkNotLost is checkMounted for a storage that may still be new.
	checkNotLost(ctx context.Context) error
	// open locates the repository in a folder.
	open(folder string) restic.Repository
}

// maxListed is how many files storage.list returns.
const maxListed = 20

// The names of the only file in each snapshot.
const (
	diskFile  = "disk.raw"
	shareFile = "files.tar"
)

func fileOf(disk hcp.BackupDisk) string {
	if disk.Share != "" {
		return shareFile
	}
	return diskFile
}

// sizeOf returns the size of a disk's file. It is 0 for that of a share whose manifest was lost.
func sizeOf(disk hcp.BackupDisk) int64 {
	if disk.Share != "" {
		return disk.ReadBytes
	}
	return hcp.StoredBytes(disk.SizeGiB, disk.Key != "")
}

// resticRepository is a folder of a storage that is named after the project.
type resticRepository struct {
	restic  restic.Repository
	storage storage
	folder  string
}

func repositoryIn(s storage, project hcp.ProjectID, key string) Repository {
	r := resticRepository{s.open(string(project)), s, string(project)}
	r.restic.Password = key
	return r
}

// Format is raw, whose unchanged parts restic recognizes and every tool can read.
func (resticRepository) Format() hcp.ImageFormat { return hcp.FormatRaw }

func (r resticRepository) Exists(ctx context.Context) (bool, error) {
	names, err := r.storage.list(ctx, r.folder)
	exists := slices.Contains(names, path.Join(r.folder, "config"))
	if err == nil && !exists {
		err = r.storage.checkNotLost(ctx)
	}
	return exists, classify(err)
}

func (r resticRepository) Ledger() Ledger { return ledgerOf(r.storage, r.folder, r.restic.Password) }

func (r resticRepository) Check(ctx context.Context) error {
	if err := r.mustExist(ctx); err != nil {
		return err
	}
	return classify(r.restic.Check(ctx))
}

// Create first removes the key that an interrupted call has left, which restic would use for the new repository.
func (r resticRepository) Create(ctx context.Context) error {
	if exists, err := r.Exists(ctx); err != nil || exists {
		return err
	}
	names, err := r.storage.list(ctx, r.folder)
	switch {
	case err != nil:
		return classify(err)
	case slices.ContainsFunc(names, func(name string) bool { return !r.isOfInit(name) }):
		return Damaged(fmt.Errorf("the folder %s has files but no config", r.folder))
	}
	for _, name := range names {
		if err := r.storage.remove(ctx, name); err != nil {
			return classify(err)
		}
	}
	return classify(r.restic.Init(ctx))
}

func (r resticRepository) isOfInit(name string) bool {
	return path.Dir(name) == path.Join(r.folder, "keys") || strings.HasPrefix(path.Base(name), "config-tmp-")
}

func (r resticRepository) Save(ctx context.Context, b hcp.Backup, disk hcp.BackupDisk, content diskcopy.Stream) (hcp.BackupDisk, error) {
	if err := r.mustExist(ctx); err != nil { // The reserve would make a mount point look like the target.
		return disk, err
	}
	keepReserve(ctx, r.storage)
	tags := []string{tag("backup", b.ID), tag("source", b.Source), tag("disk", disk.Name), tag("disks", strconv.Itoa(len(b.Disks)))}
	if disk.Key != "" {
		tags = append(tags, tag("key", disk.Key), tag("wrapped", disk.Wrapped))
	}
	if disk.Share != "" {
		tags = append(tags, tag("share", disk.Share), tag("gib", strconv.Itoa(disk.SizeGiB)))
	}
	if disk.Point != "" {
		tags = append(tags, tag("point", disk.Point))
	}
	saved, err := r.store(ctx, disk, content, tags)
	if _, isOfContent := errors.AsType[*hcp.Error](err); isOfContent {
		return disk, err
	}
	disk.Snapshot, disk.AddedBytes, disk.ReadBytes = saved.Snapshot, saved.AddedBytes, saved.ReadBytes
	return disk, classify(err)
}

func (r resticRepository) store(ctx context.Context, disk hcp.BackupDisk, content diskcopy.Stream, tags []string) (restic.Summary, error) {
	if content.Changes != nil {
		return r.storeChanges(ctx, disk.Parent, content, tags)
	}
	return r.restic.Backup(ctx, restic.File{Name: fileOf(disk), Size: content.Size, Send: content.Send, TempDir: content.TempDir}, tags)
}

func tag(name, value string) string { return name + "=" + url.QueryEscape(value) }

func (r resticRepository) Load(ctx context.Context, disk hcp.BackupDisk, to io.Writer) error {
	if err := r.mustExist(ctx); err != nil {
		return err
	}
	n, err := r.restic.Dump(ctx, disk.Snapshot, fileOf(disk), to)
	if size := sizeOf(disk); err == nil && size > 0 && n != size {
		return Damaged(fmt.Errorf("the snapshot %s has %d bytes instead of %d", disk.Snapshot, n, size))
	}
	if errors.Is(err, restic.ErrDamaged) { // The storage may have gone away during the read.
		return cmp.Or(r.mustExist(ctx), classify(err))
	}
	return classify(err)
}

// mustExist reports a repository that is missing from a working storage as damage.
func (r resticRepository) mustExist(ctx context.Context) error {
	if exists, err := r.Exists(ctx); err != nil || exists {
		return err
	}
	if err := r.storage.checkMounted(ctx); err != nil {
		return unavailable(err)
	}
	return Damaged(errors.New("the target has no repository for the project"))
}

func (r resticRepository) Forget(ctx context.Context, backup string) error {
	err := r.restic.Forget(ctx, tag("backup", backup))
	if errors.Is(err, restic.ErrFull) && r.storage.remove(ctx, reserveFile) == nil {
		err = r.restic.ForgetInPlace(ctx, tag("backup", backup))
		keepReserve(ctx, r.storage)
	}
	if err == nil || isUnpruned(err) {
		return cmp.Or(r.Ledger().forget(ctx, backup), classify(err))
	}
	return classify(err)
}

func isUnpruned(err error) bool { return errors.Is(err, restic.ErrNotPruned) }

// The reserve is a file in the root of a target. restic has to write in order to delete, so a delete on a full
// target removes the reserve first.
const (
	reserveFile  = "hcp-reserve"
	reserveBytes = 32 << 20
)

// keepReserve ignores errors, because a backup works without the reserve.
func keepReserve(ctx context.Context, s storage) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if size, err := s.size(ctx, reserveFile); err == nil && size < reserveBytes {
		content := make([]byte, reserveBytes)
		_, _ = rand.Read(content) // A storage may compress zeros. Read never fails.
		_ = s.put(ctx, reserveFile, content)
	}
}

// ReasonDamaged is the reason of the error for a backup that cannot be read back.
const ReasonDamaged = "backup_damaged"

// ReasonWrongKey is the reason of the error for a repository that has another password.
const ReasonWrongKey = "backup_key_mismatch"

// Damaged returns the error with ReasonDamaged.
func Damaged(cause error) *hcp.Error {
	return hcp.Errorf(hcp.CodeVerificationFailed, ReasonDamaged, "the backup's data is damaged or missing on its target").
		WithHint("use another backup, and ask the operator to check the project's repository").WithCause(cause)
}

func unavailable(cause error) *hcp.Error {
	return hcp.Errorf(hcp.CodeProviderUnavailable, "backup_target_unavailable", "the backup target cannot be used").
		WithHint("try again later, or ask the operator").WithCause(cause)
}

func classify(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, restic.ErrNotInstalled):
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "tool_missing", "backups require restic 0.14 or later, which is not installed").
			WithHint("an operator can install it on every HCP node").WithCause(err)
	case errors.Is(err, restic.ErrFull), errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return hcp.Errorf(hcp.CodeNoCapacity, "backup_target_full", "the backup target is full").
			WithHint("delete old backups, or ask the operator for more space").WithCause(err)
	case errors.Is(err, restic.ErrWrongKey):
		return hcp.Errorf(hcp.CodeConflict, ReasonWrongKey, "the project's key does not open its backup repository").
			WithHint("ask the operator to check the repository").WithCause(err)
	case errors.Is(err, restic.ErrDamaged):
		return Damaged(err)
	}
	return unavailable(err)
}

// check is Backend.Check, given the result of a look at the storage and the remedy for its failure.
func check(ctx context.Context, reached error, hint string) (version string, warnings []string, err error) {
	if version, err = restic.Version(ctx); err == nil && reached != nil {
		return "", nil, unavailable(reached).WithHint(hint)
	}
	return version, nil, classify(err)
}
