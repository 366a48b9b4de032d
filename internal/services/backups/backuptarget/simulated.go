package backuptarget

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups/restic"
)

// SimulatedDriver returns the driver sim-backup. It needs no restic, and keeps each disk as an unencrypted qcow2 file
// below dir, so that the simulator's large and empty disks take no time.
func SimulatedDriver(dir string) backend.Driver {
	return backend.Driver{Service: Service, Open: func(c backend.Config) (backend.Backend, error) {
		return simulatedTarget{root: folder{root: dir}, isDown: c.Options["down"] == "true"}, checkOptions(c, []string{"down"}, nil)
	}}
}

type simulatedTarget struct {
	stateless
	root   folder
	isDown bool // It fails its check, as the other simulated providers do with the option down.
}

func (t simulatedTarget) Check(context.Context) (string, []string, error) {
	if t.isDown {
		return "", nil, hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the provider is unreachable")
	}
	return "simulated", nil, nil
}

func (t simulatedTarget) repository(project hcp.ProjectID, key string) Repository {
	return simulated{dir: filepath.Join(t.root.root, string(project)), ledger: ledgerOf(t.root, string(project), key)}
}

func (t simulatedTarget) children(ctx context.Context, name string) ([]string, error) {
	names, err := t.root.children(ctx, name)
	if errors.Is(err, fs.ErrNotExist) { // The first backup creates it.
		err = nil
	}
	return names, err
}

// simulated is a repository with a folder for each backup.
type simulated struct {
	dir    string
	ledger Ledger
}

// keyExt ends the name of the file that stands for a snapshot's tag with its key's ID.
const keyExt = ".key"

func (s simulated) Ledger() Ledger { return s.ledger }

// Snapshots finds a wrong password by the manifests, because nothing else is encrypted.
func (s simulated) Snapshots(ctx context.Context) (all []Snapshot, err error) {
	files, err := fs.Glob(os.DirFS(s.dir), "*/*.qcow2")
	archives, _ := fs.Glob(os.DirFS(s.dir), "*/"+shareFile) // Only a bad pattern fails.
	for _, file := range append(files, archives...) {
		key, _ := os.ReadFile(filepath.Join(s.dir, file+keyExt)) // Only an encrypted disk has one.
		all = append(all, Snapshot{ID: file, Backup: filepath.Dir(file), Key: string(key)})
	}
	entries, entriesErr := s.ledger.Entries(ctx)
	delete(entries, DamageEntry)
	for backup := range entries {
		if manifest, _ := s.ledger.Manifest(ctx, backup); manifest != nil {
			return all, classify(err)
		}
	}
	if len(entries) > 0 && len(all) > 0 {
		err = restic.ErrWrongKey
	}
	return all, cmp.Or(classify(err), entriesErr)
}

func (simulated) Sizes(context.Context, ...string) (map[string]int64, error) { return nil, nil }

func (simulated) Holes(context.Context, hcp.BackupDisk) []drivers.DiskRange { return nil }

// Check finds the files that are not qcow2 images.
func (s simulated) Check(ctx context.Context) error {
	all, err := s.Snapshots(ctx)
	for _, snapshot := range all {
		if filepath.Base(snapshot.ID) == shareFile {
			continue
		}
		if content, err := os.ReadFile(filepath.Join(s.dir, snapshot.ID)); err == nil && !bytes.HasPrefix(content, []byte("QFI\xfb")) {
			return Damaged(errors.New(snapshot.ID + " is not a qcow2 image"))
		}
	}
	return err
}

func (simulated) Format() hcp.ImageFormat { return hcp.FormatQCOW2 }

func (s simulated) Exists(context.Context) (bool, error) {
	_, err := os.Stat(s.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, classify(err)
}

func (s simulated) Create(context.Context) error { return classify(os.MkdirAll(s.dir, 0o700)) }

func (s simulated) Save(_ context.Context, b hcp.Backup, disk hcp.BackupDisk, content diskcopy.Stream) (hcp.BackupDisk, error) {
	disk.Snapshot = filepath.Join(b.ID, url.QueryEscape(disk.Name)+".qcow2")
	if disk.Share != "" {
		disk.Snapshot = filepath.Join(b.ID, shareFile)
	}
	if err := os.MkdirAll(filepath.Join(s.dir, b.ID), 0o700); err != nil {
		return disk, classify(err)
	}
	to, err := os.Create(filepath.Join(s.dir, disk.Snapshot))
	if err == nil {
		disk.ReadBytes = hcp.StoredBytes(disk.SizeGiB, disk.Key != "")
		disk.AddedBytes, err = content.Size, errors.Join(content.Send(to), to.Close())
	}
	if _, isOfContent := errors.AsType[*hcp.Error](err); isOfContent && disk.Share != "" {
		return disk, err
	}
	if err == nil && disk.Share != "" {
		disk.ReadBytes, err = copyFile(io.Discard, to.Name())
		disk.AddedBytes = disk.ReadBytes
	}
	if err == nil && disk.Key != "" {
		err = os.WriteFile(filepath.Join(s.dir, disk.Snapshot+keyExt), []byte(disk.Key), 0o600)
	}
	return disk, classify(err)
}

func (s simulated) Load(_ context.Context, disk hcp.BackupDisk, to io.Writer) error {
	n, err := copyFile(to, filepath.Join(s.dir, disk.Snapshot))
	if errors.Is(err, fs.ErrNotExist) || err == nil && n != disk.AddedBytes {
		return Damaged(err)
	}
	return classify(err)
}

func (s simulated) Forget(ctx context.Context, backup string) error {
	if err := os.RemoveAll(filepath.Join(s.dir, backup)); err != nil {
		return classify(err)
	}
	return s.ledger.forget(ctx, backup)
}

func copyFile(to io.Writer, path string) (int64, error) {
	from, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer func() { _ = from.Close() }()
	return io.Copy(to, from)
}
